/** What the broker gets of a request that errors strike, and what its client gets. Frames have their length. */
import { unsupportedApiVersions } from "../../../broker/server/api/18-api-versions.js";
import { errorResponse } from "../../../broker/server/error-answers.js";
import { errorCode, type ErrorName } from "../../../protocol/wire/errors.js";
import { ApiVersionsResponse } from "../../../protocol/wire/messages/18-api-versions.js";
import { hasShareSession, levelsOf } from "./layouts.js";
import { type Request, withoutLength } from "./request.js";
import { withError, without } from "./targets.js";
import type { ErrorStrike, Ruled } from "./verdict.js";

type Errors = readonly ErrorStrike<Ruled>[];

/** Null: nothing. */
export function requestDespite(errors: Errors, request: Request, frame: Buffer): Buffer | null {
  const { api, version, body } = request;
  const unhandled = errors.filter(({ fault }) => !fault.rule.isHandled);
  if (errors.length === 0 || body === null) return frame;
  if (unhandled.some(({ depth }) => depth === 0)) return null;
  // The broker's fetch session has to see all that the client's has. It sends the same records again, since the client does not move on.
  // An error ends the wait for records.
  if (api === "Fetch") return request.withBody({ ...body, maxWaitMs: 0 });
  if (unhandled.length === 0) return frame;
  const rest = without(
    body,
    levelsOf(api, version),
    unhandled.flatMap(({ targets }) => targets),
  );
  // The broker's share session counts requests, so it gets each one, also without partitions.
  if (hasShareSession(api)) return request.withBody({ ...(rest ?? { ...body, topics: [] }), maxWaitMs: 0 });
  return rest === null ? null : request.withBody(rest);
}

/** @param response the broker's; null if it was not asked */
export function responseWith(errors: Errors, request: Request, response: Buffer | null): Buffer | null {
  const whole = errors.find(({ depth }) => depth === 0);
  const frame = whole === undefined ? response : refusal(request, whole.error);
  const partial = errors.filter(({ depth }) => depth > 0);
  if (partial.length === 0) return frame;
  let body = (frame === null ? null : request.readResponse(withoutLength(frame))) ?? {};
  for (const { error, depth, targets } of partial) {
    const levels = levelsOf(request.api, request.version).slice(0, depth);
    const code = errorCode(error);
    const fields = {
      errorCode: code,
      partitionErrorCode: code,
      acknowledgeErrorCode: code,
      errorMessage: messageOf(error),
    };
    for (const target of targets) body = withError(body, levels, target, fields);
  }
  return request.respond(body);
}

function refusal(request: Request, error: ErrorName): Buffer | null {
  const code = errorCode(error);
  if (request.api === "Fetch") return request.respond({ errorCode: code, sessionId: 0 });
  if (request.api === "ApiVersions" && error === "UNSUPPORTED_VERSION")
    return request.respondWith(ApiVersionsResponse.encode(unsupportedApiVersions(), 0)); // KIP-511
  const why = messageOf(error);
  const body = errorResponse(request.header.apiKey, request.version, request.bodyBytes, {
    errorCode: code,
    why,
    meaning: why,
  });
  return body === null ? null : request.respondWith(body);
}

function messageOf(error: ErrorName): string {
  return `${error}, injected by a test`;
}
