/** The request type for route handlers, and shared helpers that read its parameters and body. */
import type { TimeSlices } from "../../../platform/world/time-slices.js";
import type { RegistryResponse } from "../../../protocol/schemas/registry-request-types.js";
import { isInContext } from "../../../protocol/schemas/unsupported-confluent-features.js";
import { HIGHEST_NUMBER, REGISTRY_LIMITS } from "../limits.js";
import type { SchemaParser } from "../parsing/schema-parser.js";
import type { PendingCall } from "../registry-request-queue.js";
import { rejectCall } from "../errors.js";
import type { CallAudit, RegistryAction, Rights } from "../registry-interfaces.js";
import { type JsonObject, parseObject } from "../state/schema-content-and-hash.js";
import type { RegistryRecord } from "../state/records.js";
import type { RegistryState, Version } from "../state/registry-state.js";

export interface Decision {
  readonly records: readonly RegistryRecord[];
  /** Sent after the records are committed. */
  readonly response: RegistryResponse;
}

export interface ApiRequest extends PendingCall {
  readonly state: RegistryState;
  /** New schemas get ids above this number. */
  readonly idFloor: number;
  readonly parser: SchemaParser;
  readonly may: Rights;
  readonly audit: CallAudit;
  readonly slices: TimeSlices;
  /** Runs one listing of all subjects at a time. */
  readonly list: (work: () => Promise<RegistryResponse>) => Promise<RegistryResponse>;
  readonly query: URLSearchParams;
  readonly body: string;
  /** Runs `decide` when no other write is in progress, and reruns it if another writer has appended in the meantime. */
  write(decide: () => Decision | Promise<Decision>): Promise<RegistryResponse>;
}

export type RouteResult = RegistryResponse | Promise<RegistryResponse>;

export function ok(value: unknown): RegistryResponse {
  const body = JSON.stringify(value);
  checkResponseSize(Buffer.byteLength(body));
  return { status: 200, body };
}

export function checkResponseSize(bytes: number): void {
  const { responseBytes } = REGISTRY_LIMITS;
  if (bytes > responseBytes)
    rejectCall(
      "tooLarge",
      `The response exceeds ${responseBytes} bytes. Paginate with the offset and limit parameters.`,
    );
}

export function demand({ may }: ApiRequest, action: RegistryAction, subject: string | null): void {
  if (may(action, subject)) return;
  rejectCall(
    "denied",
    `User is denied operation ${action} on ${subject === null ? "the registry" : `subject '${subject}'`}`,
  );
}

export function flag({ query }: ApiRequest, name: string): boolean {
  return query.get(name)?.toLowerCase() === "true";
}

export function bodyOf({ body }: ApiRequest): JsonObject {
  const { bodyValues } = REGISTRY_LIMITS;
  if (body.length > bodyValues && hasMoreValues(body, bodyValues))
    rejectCall("bodyTooLarge", `The request has more than ${bodyValues} JSON values.`);
  return parseObject(body) ?? rejectCall("badRequest", "The request's body is not a JSON object");
}

/**
 * Counts commas, brackets and braces, one of which precedes every nested value. Regular expressions skip over the
 * schema string faster than a loop.
 */
function hasMoreValues(json: string, max: number): boolean {
  const [mark, stringEnd] = [/[",[{]/g, /(?<!\\)(?:\\\\)*"/g];
  let [values, strings] = [0, 0];
  for (let found = mark.exec(json); found !== null; found = mark.exec(json)) {
    if (found[0] !== '"') values++;
    else {
      strings++;
      stringEnd.lastIndex = mark.lastIndex;
      if (!stringEnd.test(json)) return false;
      mark.lastIndex = stringEnd.lastIndex;
    }
    if (values > max || strings > 2 * max) return true;
  }
  return false;
}

/** Applies the `offset` and `limit` parameters. A limit of 0 or less means no limit. */
export function page<Item>({ query }: ApiRequest, items: readonly Item[]): readonly Item[] {
  const [offset = 0, limit = -1] = ["offset", "limit"].map((name) => {
    const text = query.get(name) ?? "";
    if (text === "") return undefined;
    return /^-?\d+$/.test(text)
      ? Number(text)
      : rejectCall("badRequest", `The parameter ${name} is not a whole number`);
  });
  const start = Math.max(0, offset);
  return items.slice(start, limit <= 0 ? undefined : start + limit);
}

/** Confluent's Python client sends the second spelling. */
export const wantsDeletedOnly = (request: ApiRequest): boolean =>
  flag(request, "deletedOnly") || flag(request, "deleted_only");

/** Returns a filter for the `deleted` and `deletedOnly` parameters. */
export function deletionFilter(request: ApiRequest): (version: Version) => boolean {
  if (wantsDeletedOnly(request)) return ({ deleted }) => deleted;
  return flag(request, "deleted") ? () => true : ({ deleted }) => !deleted;
}

/** Strips the prefix of the default context, which is the only supported context. */
export function plainSubject(subject: string): string {
  const plain = subject.replace(/^:[.*]:|^:\.$/, "");
  if (isInContext(plain))
    rejectCall(
      "invalidSubject",
      `The subject '${plain}' specifies a context. This registry does not support contexts.`,
    );
  return plain;
}

/** Applies only to writes. A subject that another registry wrote is readable regardless of its name. */
export function checkSubjectName(subject: string): void {
  const { subjectChars } = REGISTRY_LIMITS;
  if (subject === "" || subject.length > subjectChars || /\p{Cc}/u.test(subject))
    rejectCall("invalidSubject", `A subject name must have 1 to ${subjectChars} characters and no control characters.`);
  if (subject === "__GLOBAL" || subject === "__EMPTY")
    rejectCall("invalidSubject", `The subject '${subject}' is reserved.`);
}

export function versionNumber(text: string): number | "latest" {
  if (text.toLowerCase() === "latest" || text === "-1") return "latest";
  if (/^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= HIGHEST_NUMBER) return Number(text);
  rejectCall(
    "invalidVersion",
    `The specified version '${text}' is not a valid version id. Allowed values are between [1, 2^31-1] and the string "latest"`,
  );
}

export function throwSubjectNotFound(subject: string): never {
  rejectCall("noSubject", `Subject '${subject}' not found.`);
}

export function throwVersionNotFound(version: number | "latest"): never {
  rejectCall("noVersion", `Version ${version} not found.`);
}
