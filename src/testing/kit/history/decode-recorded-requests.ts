/** Decodes recorded requests and responses, and classifies their outcomes. */
import { messagesOf, type ApiName, type Messages, type OwnApiName } from "../../../protocol/wire/supported-apis.js";
import { errorName } from "../../../protocol/wire/errors.js";
import { decodeRequestHeader, decodeResponse } from "../../../protocol/wire/frame.js";
import type { Infer } from "../../../protocol/wire/message.js";
import type { Completion } from "../../simulator/oracle/client-operation-types.js";
import { outcomeOf, type Subject } from "../../simulator/oracle/error-outcomes.js";
import type { Evidence } from "../recorded-traffic-types.js";
import { apiKeyOf } from "../wire/lazy-request.js";

export interface Call {
  readonly client: string;
  /** The broker's id and incarnation number, as text. */
  readonly broker: string;
  readonly version: number;
  readonly sentMs: number;
  /** Infinity if the call was still pending when the logs were read. */
  readonly endedMs: number;
  readonly isForwarded: boolean;
  readonly isInjected: boolean;
}

export interface CallOf<Name extends ApiName | OwnApiName> extends Call {
  readonly request: Infer<Messages<Name>["request"]>;
  readonly response: Infer<Messages<Name>["response"]> | null;
}

export interface Result {
  readonly outcome: Completion;
  readonly why: string;
}

/** Returns one API's calls in request order. Skips undecodable requests, for which the broker closed the connection. */
export function callsOf<Name extends ApiName | OwnApiName>({ exchanges, nowMs }: Evidence, name: Name): CallOf<Name>[] {
  const messages = messagesOf(name);
  const calls: CallOf<Name>[] = [];
  for (const {
    request: frame,
    response: responseFrame,
    broker,
    sentMs,
    endedMs,
    isForwarded,
    isInjected,
  } of exchanges) {
    if (apiKeyOf(frame) !== messages.request.key) continue;
    const header = decoded(() => decodeRequestHeader(frame));
    if (header === null || !messages.request.speaks(header.apiVersion)) continue;
    const version = header.apiVersion;
    const request = decoded(() => messages.request.decode(frame.subarray(header.bytes), version));
    if (request === null) continue;
    const hasEnded = endedMs <= nowMs; // writes acknowledged later may be missing from the logs that were read
    const response =
      hasEnded && responseFrame !== null
        ? decoded(() => decodeResponse(messages.response, version, responseFrame).body)
        : null;
    calls.push({
      client: header.clientId === null || header.clientId === "" ? "(no client id)" : header.clientId,
      broker: `broker ${broker.id} (start ${broker.start})`,
      version,
      sentMs,
      endedMs: hasEnded ? endedMs : Infinity,
      isForwarded,
      isInjected,
      request,
      response,
    } as CallOf<Name>); // decoded with the message definitions for `name`
  }
  return calls;
}

/** Returns the response, or null if a fault created or modified it. */
export function brokersResponse<Response>(call: Call & { readonly response: Response | null }): Response | null {
  return call.isInjected ? null : call.response;
}

/**
 * Classifies one attempt as successful, failed or indeterminate ("info").
 * @param errorCode the item's error code in the response, or undefined without a response
 */
export function resultOf(subject: Subject, call: Call, errorCode: number | undefined): Result {
  const error = errorCode === undefined ? "no response" : errorName(errorCode);
  if (!call.isForwarded && call.endedMs < Infinity) return { outcome: "fail", why: `${error}, injected by a fault` };
  if (errorCode === undefined) return { outcome: "info", why: error };
  if (errorCode === 0) return { outcome: "ok", why: "" };
  if (call.isInjected) return { outcome: "info", why: `${error}, injected by a fault` };
  return { outcome: outcomeOf(subject, errorCode), why: error };
}

export function decoded<T>(decode: () => T): T | null {
  try {
    return decode();
  } catch {
    return null;
  }
}
