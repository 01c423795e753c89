/** Rewrites requests and responses to inject errors. All frames include the length prefix. */
import { unsupportedApiVersions } from "../../../broker/server/api/18-api-versions.js";
import { errorResponse } from "../../../broker/server/error-responses.js";
import { errorCode, type ErrorName } from "../../../protocol/wire/errors.js";
import { ApiVersionsResponse } from "../../../protocol/wire/messages/18-api-versions.js";
import { hasShareSession, levelsOf } from "./resource-field-paths.js";
import { type LazyRequest, withoutLength } from "./lazy-request.js";
import { withError, without } from "./find-and-edit-resources.js";
import type { ErrorStrike, Ruled } from "./fault-matching.js";

type Errors = readonly ErrorStrike<Ruled>[];

/** Returns the frame to forward to the broker, without the items that should fail, or null to forward nothing. */
export function requestDespite(errors: Errors, request: LazyRequest, frame: Buffer): Buffer | null {
  const { api, version, body } = request;
  const unhandled = errors.filter(({ fault }) => !fault.rule.isHandled);
  if (errors.length === 0 || body === null) return frame;
  if (unhandled.some(({ depth }) => depth === 0)) return null;
  // All partitions are forwarded to keep the broker's and client's fetch sessions in sync. The client's offset does not
  // advance, so it later receives the same records again. `maxWaitMs` is 0, because errors return immediately.
  if (api === "Fetch") return request.withBody({ ...body, maxWaitMs: 0 });
  if (unhandled.length === 0) return frame;
  const rest = without(
    body,
    levelsOf(api, version),
    unhandled.flatMap(({ targets }) => targets),
  );
  // The share session epoch advances with every request, so the request is forwarded even if no partitions remain.
  if (hasShareSession(api)) return request.withBody({ ...(rest ?? { ...body, topics: [] }), maxWaitMs: 0 });
  return rest === null ? null : request.withBody(rest);
}

/**
 * Returns the response with the errors injected.
 * @param response the broker's response, or null if the request was not forwarded
 */
export function responseWith(errors: Errors, request: LazyRequest, response: Buffer | null): Buffer | null {
  const whole = errors.find(({ depth }) => depth === 0);
  const frame = whole === undefined ? response : wholeRequestError(request, whole.error);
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

function wholeRequestError(request: LazyRequest, error: ErrorName): Buffer | null {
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
