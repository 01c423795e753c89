/** Alters evidence so that it looks like that of a faulty cluster. */
import { messagesOf, type ApiName } from "../../../../src/protocol/wire/supported-apis.js";
import { decodeRequestHeader, decodeResponse, encodeResponseFrame } from "../../../../src/protocol/wire/frame.js";
import { readBatchHeader, stampBase } from "../../../../src/protocol/records/batch.js";
import type { Evidence, PartitionLog } from "../../../../src/testing/kit/recorded-traffic-types.js";
import type { CallOf } from "../../../../src/testing/kit/history/decode-recorded-requests.js";
import { verifyHistory } from "../../../../src/testing/kit/history/build-and-verify.js";
import type { Violation } from "../../../../src/testing/kit/history/format-invariant-violation.js";

type Mutable<T> = T extends Uint8Array | string ? T : { -readonly [key in keyof T]: Mutable<T[key]> };

/** Lets `change` edit each response of an API, in order. */
export function withResponses<Name extends ApiName>(
  evidence: Evidence,
  name: Name,
  change: (
    response: Mutable<NonNullable<CallOf<Name>["response"]>>,
    request: CallOf<Name>["request"],
    client: string,
  ) => void,
): Evidence {
  const messages = messagesOf(name);
  const exchanges = evidence.exchanges.map((exchange) => {
    const { apiKey, apiVersion, correlationId, clientId, bytes } = decodeRequestHeader(exchange.request);
    if (apiKey !== messages.request.key || exchange.response === null) return exchange;
    const { body } = decodeResponse(messages.response, apiVersion, Buffer.from(exchange.response));
    change(body as never, messages.request.decode(exchange.request.subarray(bytes), apiVersion), clientId ?? "");
    const parts = encodeResponseFrame(
      apiKey,
      apiVersion,
      correlationId,
      messages.response.encode(body as never, apiVersion),
    );
    return { ...exchange, response: Buffer.concat(parts).subarray(4) };
  });
  return { ...evidence, exchanges };
}

export function withLog(
  evidence: Evidence,
  topic: string,
  change: (log: PartitionLog) => Partial<PartitionLog>,
): Evidence {
  const after = evidence.after.map((log) =>
    log.topic === topic && log.partition === 0 ? { ...log, ...change(log) } : log,
  );
  return { ...evidence, after };
}

/** A log of these batches, at consecutive offsets. */
export function logOf(batches: readonly (Uint8Array | undefined)[]): Partial<PartitionLog> {
  let end = 0;
  const stamped = batches.map((batch = new Uint8Array()) => {
    const copy = Buffer.from(batch);
    stampBase(copy, 0, { offset: end, epoch: readBatchHeader(copy).leaderEpoch });
    end = readBatchHeader(copy).lastOffset + 1;
    return copy;
  });
  return { batches: stamped, end, lastStable: end };
}

export function violationsOf(evidence: Evidence): { [rule: string]: string } {
  try {
    verifyHistory(evidence);
    return {};
  } catch (error) {
    const { violations } = error as { violations?: readonly Violation[] };
    if (violations === undefined) throw error;
    return Object.fromEntries(violations.map(({ rule, text }) => [rule, text]));
  }
}
