/** Handles one request: decodes the header, calls the API's handler, and encodes its response. */
import { SyncPromise, type Eventually } from "../../platform/base/sync-promise.js";
import { isPromise } from "../../platform/base/cross-realm-type-checks.js";
import { APIS, type ApiName } from "../../protocol/wire/supported-apis.js";
import { errorCode } from "../../protocol/wire/errors.js";
import {
  decodeRequestHeader,
  encodeResponseFrame,
  ProtocolError,
  type RequestHeader,
} from "../../protocol/wire/frame.js";
import { AppendCopiedRequest } from "../../protocol/wire/internal/append-mirrored-batches-api.js";
import { DescribeMetricsRequest } from "../../protocol/wire/internal/describe-metrics.js";
import { DescribeCoordinationRequest } from "../../protocol/wire/internal/describe-raft-zookeeper-api.js";
import { DescribeEventsRequest } from "../../protocol/wire/internal/describe-events.js";
import { ProduceRequest } from "../../protocol/wire/messages/00-produce.js";
import { SaslHandshakeRequest } from "../../protocol/wire/messages/17-sasl-handshake.js";
import { ApiVersionsRequest, ApiVersionsResponse } from "../../protocol/wire/messages/18-api-versions.js";
import { SaslAuthenticateRequest } from "../../protocol/wire/messages/36-sasl-authenticate.js";
import { DescribeQuorumRequest } from "../../protocol/wire/messages/55-describe-quorum.js";
import { REPLICA_SOFTWARE } from "../replication/follower/replica-handshake.js";
import { NODE } from "../../protocol/security/principal.js";
import { unsupportedApiVersions } from "./api/18-api-versions.js";
import { CLUSTER } from "./authorizer.js";
import { errorResponse, type WholeError } from "./error-responses.js";
import { clientSettings } from "./wrong-protocol-detection.js";
import type { Handler } from "./api-handler-wrapper.js";
import { short } from "./quotas/quota-accounts.js";
import type { RejectionLog } from "./rejection-log.js";
import type { HandlerResult, Reply } from "./reply.js";
import { RequestContext, type RequestParts } from "./request-context.js";
import type { AuthenticationGate } from "./sasl/authentication-gate.js";
import type { BrokerServices } from "./api-handler-dependencies.js";
import { HANDLERS } from "./handler-table.js";

/** The parts of a connection that the handling of a request uses. */
export interface Arrival extends Pick<RequestParts, "connection" | "admit" | "held"> {
  readonly rejectionLog: RejectionLog;
  /** Logs why the connection is closed. */
  logRejection(facts: RejectionFacts, message: string): void;
}

export interface RejectionFacts {
  readonly api: number | undefined;
  readonly version: number | undefined;
  readonly clientId?: string;
  readonly detail?: string;
}

/** A reply that is either available immediately or pending. */
export type Dispatched = Reply | SyncPromise<Reply> | { readonly api: number; readonly reply: Promise<Reply> };

/** The largest request that is decoded before authentication; the response may be ten times as long. */
const INTERRUPTION_MAX_BYTES = 64 * 1024;

const DIAGNOSTIC_APIS: ReadonlySet<number> = new Set([
  DescribeQuorumRequest.key,
  DescribeEventsRequest.key,
  DescribeCoordinationRequest.key,
  DescribeMetricsRequest.key,
]);

const DROP: Reply = { parts: [], release: null, drop: true, throttleMs: 0 };

/** An invalid or unsupported request closes the connection. */
export function dispatch(services: BrokerServices, frame: Uint8Array, arrival: Arrival): Dispatched {
  const { gate } = arrival.connection;
  if (gate?.takesTokens === true) return { api: SaslAuthenticateRequest.key, reply: bareToken(gate, frame) };
  let header: RequestHeader | null = null;
  try {
    header = decodeRequestHeader(frame);
    if (gate?.isInterruptedBy(header.apiKey) === true) return interrupted(gate, header, frame);
    const rejection = gate === null ? null : gate.checkRequest(header.apiKey);
    if (rejection !== null) {
      arrival.logRejection(
        { api: header.apiKey, version: header.apiVersion, detail: rejection },
        "connection closed: request before authentication",
      );
      return DROP;
    }
    if (header.apiKey === SaslHandshakeRequest.key) logUnexpectedSasl(header, arrival);
    const handler = HANDLERS.get(header.apiKey);
    if (handler === undefined || !handler.speaks(header.apiVersion)) return unsupported(services, header, arrival);
    return handle(services, handler, header, frame, arrival);
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    const facts = { api: header?.apiKey, version: header?.apiVersion, detail: error.message };
    arrival.logRejection(facts, "connection closed: invalid request");
    return DROP;
  }
}

function handle(
  services: BrokerServices,
  handler: Handler,
  { apiKey, apiVersion, clientId, correlationId, bytes }: RequestHeader,
  frame: Uint8Array,
  { connection, admit, held, logRejection }: Arrival,
): Dispatched {
  const { admission, authorizer, memory, quotas, times, tracing, world } = services;
  // No closure may capture `body`, because a Produce request frees its frame before the response is sent.
  const body = frame.subarray(bytes);
  const bodyBytes = body.length;
  const context = new RequestContext({ authorizer, connection, version: apiVersion, clientId, admit, held });
  connection.clientId ??= clientId === null ? null : short(clientId);
  const isReplica = connection.softwareName === REPLICA_SOFTWARE;
  if (tracing.recorder !== null && !isReplica)
    context.trace = tracing.recorder.begin(apiKey, frame, { clientId, host: connection.remoteHost });
  const latency = times.of(apiKey, isReplica);
  const beganMs = world.clock.nowMs();
  const dropped = (error: unknown, release: Reply["release"]): Reply => {
    if (!(error instanceof ProtocolError)) throw error;
    const facts = { api: apiKey, version: apiVersion, detail: error.message };
    // An encoding error closes only this connection. The node keeps running.
    world.logger.error(facts, "connection closed: response could not be encoded");
    return { ...DROP, release };
  };
  let spentMs = 0;
  const encode = (result: HandlerResult<unknown>): Reply => {
    const readyMs = world.clock.nowMs();
    latency.record(readyMs - beganMs);
    if (context.denied !== null || context.allowed !== null) authorizer.audit?.note(apiKey, context);
    if (quotas.inForce) {
      const producedBytes = apiKey === ProduceRequest.key || apiKey === AppendCopiedRequest.key ? bodyBytes : 0;
      quotas.settle(context, { producedBytes, spentMs, hasResponse: result.body !== null });
    }
    try {
      const reply = handler.reply(result, context, correlationId);
      memory.pacer.record(handler.work, world.clock.nowMs() - readyMs);
      return context.trace === null ? reply : context.trace.onResponse(reply);
    } catch (error) {
      return dropped(error, result.release ?? null);
    }
  };
  const result =
    admission.isOpen || isAlwaysServed(apiKey, context)
      ? handler.handle(services, body, context)
      : handleWhenReady(services, handler, body, context, logRejection);
  spentMs = world.clock.nowMs() - beganMs;
  memory.pacer.record(handler.work, spentMs);
  context.trace?.handled();
  if (result instanceof SyncPromise) return result.map(encode);
  if (!isPromise(result)) return encode(result);
  return { api: apiKey, reply: result.then(encode, (error: unknown) => dropped(error, null)) };
}

function handleWhenReady(
  services: BrokerServices,
  handler: Handler,
  body: Uint8Array,
  context: RequestContext,
  logRejection: Arrival["logRejection"],
): Promise<HandlerResult<unknown>> {
  return services.admission.wait().then((isOpen): Eventually<HandlerResult<unknown>> => {
    if (isOpen) return handler.handle(services, body, context);
    const detail = services.coordination.awaits ?? "all brokers of this cluster are fenced";
    logRejection({ api: handler.key, version: context.version, detail }, "connection closed: this broker is not ready");
    return { body: null, drop: true };
  });
}

/**
 * Whether a request is served before the broker is ready, to help diagnose the startup. At that stage, only super users
 * and other nodes can be authorized.
 */
function isAlwaysServed(apiKey: number, { parts: { authorizer, connection } }: RequestContext): boolean {
  if (apiKey === ApiVersionsRequest.key) return true;
  if (apiKey === DescribeEventsRequest.key && connection.principal === NODE) return true;
  return DIAGNOSTIC_APIS.has(apiKey) && authorizer.allows(connection, "describe", "cluster", CLUSTER);
}

/** Logs which client settings to change, because the ILLEGAL_SASL_STATE response does not explain that. */
function logUnexpectedSasl(
  { apiKey: api, apiVersion: version }: RequestHeader,
  { connection, logRejection }: Arrival,
): void {
  const { protocol } = connection;
  if (protocol.startsWith("SASL_")) return;
  const detail = `this listener does not use SASL: set ${clientSettings({ protocol, mechanisms: [] })}`;
  logRejection({ api, version, detail }, "SASL handshake rejected");
}

/** After version 0 of SaslHandshake, tokens are sent without headers, and a failure only closes the connection. */
async function bareToken(gate: AuthenticationGate, token: Uint8Array): Promise<Reply> {
  const result = await gate.authenticate(token);
  if (result === null || result.error !== "NONE") return DROP;
  const length = Buffer.alloc(4);
  length.writeInt32BE(result.token.length);
  return { parts: [length, result.token], release: null, drop: false, throttleMs: 0 };
}

/** A request in place of a SASL token gets an error response, and the connection is closed. @throws ProtocolError */
function interrupted(gate: AuthenticationGate, header: RequestHeader, frame: Uint8Array): Dispatched {
  const { apiKey, apiVersion, correlationId, bytes } = header;
  const name = APIS.find(({ request }) => request.key === apiKey && request.speaks(apiVersion))?.name;
  const isRead = name !== undefined && frame.length <= INTERRUPTION_MAX_BYTES;
  const body = isRead ? errorResponse(apiKey, apiVersion, frame.subarray(bytes), illegalSaslState(name)) : null;
  const parts = body === null ? [] : encodeResponseFrame(apiKey, apiVersion, correlationId, body);
  return { api: apiKey, reply: gate.interrupt(name ?? `API ${apiKey}`).then(() => ({ ...DROP, parts })) };
}

/** Builds the same error message as Kafka, which writes API names in upper case. */
function illegalSaslState(api: ApiName): WholeError {
  const name = api.replaceAll(/(?<!^)[A-Z]/g, "_$&").toUpperCase();
  return {
    errorCode: errorCode("ILLEGAL_SASL_STATE"),
    why: `Unexpected Kafka request of type ${name} during SASL authentication.`,
    meaning: "Request is not valid given the current SASL state.",
  };
}

/** An unsupported version of ApiVersions gets a response (KIP-511). Any other API closes the connection. */
function unsupported(services: BrokerServices, header: RequestHeader, arrival: Arrival): Reply {
  const { apiKey, correlationId } = header;
  if (apiKey !== ApiVersionsRequest.key) {
    reportUnsupported(services, header, arrival);
    return DROP;
  }
  const body = ApiVersionsResponse.encode(unsupportedApiVersions(), 0);
  return { parts: encodeResponseFrame(apiKey, 0, correlationId, body), release: null, drop: false, throttleMs: 0 };
}

/**
 * Logs the cause, since the client sees only a closed connection. Unknown APIs get no warning, because newer Kontiki
 * versions probe for their own APIs.
 */
function reportUnsupported({ world }: BrokerServices, header: RequestHeader, arrival: Arrival): void {
  const { apiKey: api, apiVersion: version } = header;
  const known = APIS.find(({ request }) => request.key === api);
  const clientId = short(header.clientId ?? "");
  if (known === undefined)
    return arrival.logRejection({ api, version, clientId }, "connection closed: unsupported API or version");
  const { listener, remoteHost: client } = arrival.connection;
  const [request, supported] = [known.name, known.request.versions];
  world.events.noteLatest({
    kind: "unsupported-version",
    clientId,
    clientHost: client,
    api: request,
    version,
    supported,
  });
  if (!arrival.rejectionLog.isDue(client, `unsupported ${request}`)) return;
  const detail = `this broker supports ${request} versions ${supported.join(" to ")}: upgrade the client, or change the Kafka version in its configuration`;
  world.logger.warn(
    { event: "unsupported-version", client, clientId, listener, api, request, version, detail },
    "connection closed: unsupported API version",
  );
}
