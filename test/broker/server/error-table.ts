/** `GroupApi` and `WireClient` check every response against the errors that its API may return. */
import { ourErrors } from "../../../src/protocol/wire/allowed-errors-per-api.js";
import { APIS, type ApiName } from "../../../src/protocol/wire/supported-apis.js";
import { errorName, type ErrorName } from "../../../src/protocol/wire/errors.js";

/** These APIs have their own tests. */
const UNCHECKED: readonly ApiName[] = [
  "Produce",
  "InitProducerId",
  "AddPartitionsToTxn",
  "AddOffsetsToTxn",
  "EndTxn",
  "WriteTxnMarkers",
  "TxnOffsetCommit",
  "DescribeTransactions",
  "ListTransactions",
];

/** @throws if the response has an error that clients of this API and version do not expect */
export function expectKnownErrors(key: number, version: number, answer: unknown): void {
  const name = APIS.find((api) => api.request.key === key)?.name;
  if (name === undefined || UNCHECKED.includes(name)) return;
  for (const error of errorsIn(answer))
    if (!ourErrors(name, version).includes(error))
      throw new Error(`${name} version ${version} answers ${error}, which no client expects there`);
}

/** Omits NONE and UNKNOWN_SERVER_ERROR, which clients accept from every API. */
function errorsIn(value: unknown): readonly ErrorName[] {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return [];
  return Object.entries(value).flatMap(([name, member]) => {
    if (!/errorCode$/i.test(name)) return errorsIn(member);
    const error = errorName(Number(member));
    return error === "NONE" || error === "UNKNOWN_SERVER_ERROR" ? [] : [error];
  });
}
