/** Checks a schema against a subject's versions, according to the subject's compatibility level. */
import type { RegistryResponse } from "../../../protocol/schemas/registry-request-types.js";
import type { Incompatibility } from "../../../protocol/schemas/schema-format-interface.js";
import { configInForce } from "../state/effective-compatibility-and-mode.js";
import type { Version } from "../state/registry-state.js";
import { checkValid, findText, type Posted, readPosted } from "./posted-schema.js";
import { type ApiRequest, demand, flag, ok, throwVersionNotFound, versionNumber } from "./request.js";

/** Without a version number, performs the same check as a registration. */
export async function checkCompatibility(
  request: ApiRequest,
  subject: string,
  number?: string,
): Promise<RegistryResponse> {
  demand(request, "read", subject);
  const versions = versionsToCheck(request, subject, number);
  const posted = readPosted(request, subject);
  await checkValid(request, posted);
  const messages = await incompatibilities(request, posted, versions);
  return ok({ is_compatible: messages.length === 0, messages: flag(request, "verbose") ? messages : undefined });
}

/**
 * Returns the incompatibilities with the newest incompatible version, worded as in Confluent's registry.
 *
 * @param versions in ascending order; only the last is checked unless the compatibility level is transitive
 */
export async function incompatibilities(
  request: ApiRequest,
  posted: Posted,
  versions: readonly Version[],
): Promise<readonly string[]> {
  const level = configInForce(request.state, posted.subject).compatibilityLevel;
  if (level === "NONE") return [];
  const directions = { backward: !level.startsWith("FORWARD"), forward: !level.startsWith("BACKWARD") };
  for (const old of versions.slice(level.endsWith("_TRANSITIVE") ? 0 : -1).reverse()) {
    const { content, version } = old;
    const reasons: string[] = [];
    if (content.type === posted.content.type) {
      const result = await request.parser.compare(request, posted, content, directions);
      if ("invalid" in result)
        reasons.push(reason("SCHEMA_NOT_COMPARABLE", `The schemas cannot be compared: ${result.invalid}`));
      else {
        reasons.push(...result.value.backward.map((found) => worded(found, { reader: "new", writer: "old" })));
        reasons.push(...result.value.forward.map((found) => worded(found, { reader: "old", writer: "new" })));
      }
    } else
      reasons.push(
        reason(
          "SCHEMA_TYPE_CHANGED",
          `The new schema is ${posted.content.type}, but the old schema is ${content.type}`,
        ),
      );
    // A schema is compatible with itself even if schema resolution fails, as when an Avro alias names another field.
    if (reasons.length > 0 && (await findText(request, posted, [old])) === undefined)
      return [...reasons, `{oldSchemaVersion: ${version}}`, `{compatibility: '${level}'}`];
  }
  return [];
}

function versionsToCheck({ state }: ApiRequest, subject: string, text: string | undefined): readonly Version[] {
  if (text === undefined) return state.liveVersions(subject);
  const number = versionNumber(text);
  if (number === "latest") return state.liveVersions(subject).slice(-1);
  const version = state.version(subject, number);
  return version === undefined || version.deleted ? throwVersionNotFound(number) : [version];
}

function worded(
  { kind, path, message }: Incompatibility,
  ages: { readonly reader: string; readonly writer: string },
): string {
  const description = message
    .replaceAll("reader's schema", `${ages.reader} schema`)
    .replaceAll("writer's schema", `${ages.writer} schema`);
  return reason(kind, description, path);
}

function reason(kind: string, description: string, path = ""): string {
  return `{errorType:'${kind}', description:'${description}', additionalInfo:'${path}'}`;
}
