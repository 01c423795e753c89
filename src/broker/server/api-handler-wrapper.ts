/** Joins the messages of an API with the function that handles it: decode, handle, encode. */
import type { Eventually } from "../../platform/base/sync-promise.js";
import { messagesOf, type ApiName, type OwnApiName } from "../../protocol/wire/supported-apis.js";
import { encodeResponse } from "../../protocol/wire/frame.js";
import { Reader } from "../../protocol/wire/reader.js";
import type { Input } from "../../protocol/wire/message.js";
import { COORDINATOR_WAITS } from "./wait-for-coordinator-load.js";
import { PARTITION_WAITS } from "./wait-for-partitions.js";
import type { RequestContext } from "./request-context.js";
import type { BrokerServices } from "./api-handler-dependencies.js";
import type { HandlerResult, Reply } from "./reply.js";
import { audited, type Handle } from "./audit/audited-api-table.js";

/** A type-erased API handler. The result of `handle` must be passed to the same handler's `reply`. */
export interface Handler {
  readonly key: number;
  /** The label for this API in event loop stall reports. */
  readonly work: string;
  speaks(version: number): boolean;
  /** @throws ProtocolError from decoding */
  handle(services: BrokerServices, body: Uint8Array, context: RequestContext): Eventually<HandlerResult<unknown>>;
  /** @throws ProtocolError if this version cannot encode the response */
  reply(result: HandlerResult<unknown>, context: RequestContext, correlationId: number): Reply;
}

export function handler<Name extends ApiName | OwnApiName>(api: Name, unaudited: Handle<Name>): Handler {
  const { request, response } = messagesOf(api);
  const handle = audited(api, unaudited);
  const waitFor = COORDINATOR_WAITS[api] ?? PARTITION_WAITS[api];
  return {
    key: request.key,
    work: `${api} requests`,
    speaks: (version) => request.speaks(version),
    handle(services, body, context) {
      const { held } = context;
      const reader = new Reader(body, held?.elementsMax);
      const decoded = request.read(reader, context.version);
      held?.onDecoded(reader.elements);
      const wait = waitFor?.(services, decoded, context) ?? null;
      return wait === null ? handle(services, decoded, context) : wait.then(() => handle(services, decoded, context));
    },
    reply(result, { version, throttleMs }, correlationId) {
      const release = result.release ?? null;
      if (result.drop === true) return { parts: [], release, drop: true, throttleMs: 0 };
      if (result.body === null) return { parts: [], release, drop: false, throttleMs };
      const fields = result.body as Input<typeof response>; // made by `handle` above
      const body = throttleMs > 0 ? { ...fields, throttleTimeMs: throttleMs } : fields;
      const parts = encodeResponse(response, version, correlationId, body);
      return { parts, release, drop: result.isLast === true, throttleMs };
    },
  };
}
