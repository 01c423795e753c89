/**
 * ListTransactions, Kafka protocol key 66. The transactional ids that a broker coordinates (KIP-664).
 *
 *   v1  filter by duration (KIP-994)
 *   v2  filter by a regular expression for ids (KIP-1152)
 */
import { array, defaults, int16, int32, int64, nullable, request, response, since, string, struct } from "../message.js";

export const ListTransactionsRequest = request({ key: 66, versions: [0, 2], flexibleSince: 0 }, {
  stateFilters: array(string()),
  producerIdFilters: array(int64()),
  durationFilter: since(1, defaults(-1n, int64())),
  transactionalIdPattern: since(2, defaults(null, nullable(string()))),
});

export const ListTransactionsResponse = response({ key: 66, versions: [0, 2], flexibleSince: 0 }, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  unknownStateFilters: array(string()),
  transactionStates: array(struct({
    transactionalId: string(),
    producerId: int64(),
    transactionState: string(),
  })),
});
