/** Converts views and errors to HTTP responses. */
import { gzipSync } from "node:zlib";
import {
  AccessRejected,
  isDenied,
  Retriable,
  UnknownTopic,
  UsageError,
  UserError,
} from "../../client/cluster/errors.js";
import { type ApiResponse, failure } from "../../node/console/worker-message-types.js";
import { UnknownGroup } from "../../tools/groups/read-group-state.js";
import { NotFound } from "./route-types.js";

const RESPONSE_MAX_BYTES = 32 * 1024 * 1024;
/** Smaller responses fit in one packet without compression. */
const COMPRESS_FROM_BYTES = 1024;

/** An error with an explicit HTTP status. */
export class HttpError extends UserError {
  constructor(
    readonly status: number,
    message: string,
    readonly retryAfterMs: number | null = null,
  ) {
    super(message);
  }
}

/** @throws `HttpError` if the response is too large */
export function viewResponse(view: object, { acceptsGzip }: { readonly acceptsGzip: boolean }): ApiResponse {
  const body = JSON.stringify(view);
  const bytes = Buffer.byteLength(body);
  if (bytes > RESPONSE_MAX_BYTES)
    throw new HttpError(422, `the response would exceed ${RESPONSE_MAX_BYTES >> 20} MiB: request less data`);
  if (!acceptsGzip || bytes < COMPRESS_FROM_BYTES) return { status: 200, body };
  return { status: 200, body: gzipSync(body, { level: 1 }), isGzipped: true };
}

export function errorResponse(error: UserError): ApiResponse {
  const response = failure(statusOf(error), error.message);
  const retryAfterMs = error instanceof HttpError ? error.retryAfterMs : null;
  return retryAfterMs === null ? response : { ...response, retryAfterMs };
}

function statusOf(error: UserError): number {
  if (error instanceof HttpError) return error.status;
  if (error instanceof UsageError) return 400;
  if (error instanceof NotFound || error instanceof UnknownTopic || error instanceof UnknownGroup) return 404;
  if (error instanceof Retriable || error instanceof AccessRejected) return 503;
  return isDenied(error) ? 403 : 422;
}
