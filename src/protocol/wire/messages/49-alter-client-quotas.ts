/**
 * AlterClientQuotas, Kafka protocol key 49. Sets and removes quotas of users, client ids and addresses (KIP-546).
 *
 *   v1  flexible
 */
import { array, bool, float64, int16, int32, nullable, request, response, string, struct, type Infer } from "../message.js";

const entity = array(struct({
  entityType: string(), // user, client-id or ip
  entityName: nullable(string()), // null: the default
}));

export const AlterClientQuotasRequest = request({ key: 49, versions: [0, 1], flexibleSince: 1 }, {
  entries: array(struct({
    entity,
    ops: array(struct({
      key: string(),
      value: float64(),
      remove: bool(),
    })),
  })),
  validateOnly: bool(),
});
export type AlterClientQuotasRequest = Infer<typeof AlterClientQuotasRequest>;

export const AlterClientQuotasResponse = response({ key: 49, versions: [0, 1], flexibleSince: 1 }, {
  throttleTimeMs: int32(),
  entries: array(struct({
    errorCode: int16(),
    errorMessage: nullable(string()),
    entity,
  })),
});
