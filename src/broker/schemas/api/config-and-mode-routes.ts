/** The /config and /mode routes. A null subject means the global setting. */
import { rejectCall } from "../errors.js";
import { LEVELS } from "../../../protocol/schemas/compatibility-levels.js";
import { isOff, UNSUPPORTED_SETTINGS } from "../../../protocol/schemas/unsupported-confluent-features.js";
import type { JsonObject } from "../state/schema-content-and-hash.js";
import {
  checkWritable,
  configInForce,
  modeInForce,
  MODES,
  unsupportedInForce,
} from "../state/effective-compatibility-and-mode.js";
import {
  type RouteResult,
  type ApiRequest,
  bodyOf,
  checkSubjectName,
  demand,
  flag,
  ok,
  throwSubjectNotFound,
} from "./request.js";

const FLAGS = ["normalize", "validateNewSchemas"] as const;
const CONFIG_FIELDS: readonly string[] = ["subject", "compatibility", "compatibilityLevel", ...FLAGS];

export function getConfig(request: ApiRequest, subject: string | null = null): RouteResult {
  demand(request, "read", subject);
  if (!hasSetting(request, "CONFIG", subject) && !flag(request, "defaultToGlobal"))
    rejectCall("noLevel", `Subject '${subject}' does not have subject-level compatibility configured`);
  return ok({ ...configInForce(request.state, subject), ...unsupportedInForce(request.state, subject) });
}

export function putConfig(request: ApiRequest, subject: string | null = null): RouteResult {
  const { state, may } = request;
  const isProducer = subject !== null && !may("configure", subject) && may("register", subject);
  if (!isProducer) demand(request, "configure", subject);
  if (subject !== null) checkSubjectName(subject);
  const body = bodyOf(request);
  const level = oneOf(LEVELS, body["compatibility"]);
  const current = configInForce(state, subject).compatibilityLevel;
  if (isProducer && level !== current) demand(request, "configure", subject);
  const others = otherChanges(body, unsupportedInForce(state, subject));
  const hasOthers = Object.keys(others).length > 0;
  // GET calls the level "compatibilityLevel". Clients may send that back, but it sets nothing.
  const isEcho = hasOthers && body["compatibilityLevel"] === current;
  if (level === undefined && (body["compatibility"] != null || (body["compatibilityLevel"] != null && !isEcho)))
    rejectCall("invalidLevel", `Invalid compatibility level. Valid values of "compatibility" are ${LEVELS.join(", ")}`);
  const response = ok({ compatibility: level, ...others });

  if (isProducer) {
    // kafkajs sets the level after a subject's first version. The level is not stored, because the subject would then
    // stop following the global level.
    if (!hasOthers) return response;
    demand(request, "configure", subject);
  }
  if (level === undefined && !hasOthers) return response;
  return request.write(() => {
    checkWritable(state, subject);
    const old = state.setting("CONFIG", subject);
    const value = {
      ...old,
      compatibilityLevel: level ?? old?.["compatibilityLevel"],
      ...others,
    };
    return { records: [{ type: "CONFIG", subject, value }], response };
  });
}

/** Reads the settings other than the level. An unsupported setting can only be turned off. */
function otherChanges(body: JsonObject, unsupported: JsonObject): JsonObject {
  const unknown = Object.keys(body).find((name) => !CONFIG_FIELDS.includes(name) && !isOff(body[name]));
  if (unknown !== undefined) {
    const advice = /(RuleSet|Metadata)$/.test(unknown)
      ? ' Register each schema with its "ruleSet" and "metadata".'
      : "";
    rejectCall(
      "notPermitted",
      `This registry does not implement the setting ${unknown.slice(0, 100)}. Nothing was changed.${advice}`,
    );
  }
  const changes: { [name: string]: unknown } = {};
  for (const name of FLAGS.filter((one) => body[one] != null)) {
    if (typeof body[name] !== "boolean") rejectCall("badRequest", `The field "${name}" must be true or false`);
    changes[name] = body[name];
  }
  for (const name of Object.keys(unsupported)) if (body[name] != null) changes[name] = UNSUPPORTED_SETTINGS[name];
  return changes;
}

export function deleteConfig(request: ApiRequest, subject: string | null = null): RouteResult {
  demand(request, "configure", subject);
  return request.write(() => {
    if (subject !== null && !hasSetting(request, "CONFIG", subject)) throwSubjectNotFound(subject);
    checkWritable(request.state, subject);
    return { records: [{ type: "CONFIG", subject, value: null }], response: ok(configInForce(request.state, subject)) };
  });
}

export function getMode(request: ApiRequest, subject: string | null = null): RouteResult {
  demand(request, "read", subject);
  if (!hasSetting(request, "MODE", subject) && !flag(request, "defaultToGlobal"))
    rejectCall("noMode", `Subject '${subject}' does not have subject-level mode configured`);
  return ok({ mode: modeInForce(request.state, subject) });
}

export function putMode(request: ApiRequest, subject: string | null = null): RouteResult {
  demand(request, "configure", subject);
  if (subject !== null) checkSubjectName(subject);
  const { state } = request;
  const mode =
    oneOf(MODES, bodyOf(request)["mode"]) ??
    rejectCall("invalidMode", `Invalid mode. Valid values are ${MODES.join(", ")}`);
  // Ids are global: an import could reuse a deleted schema's id, or exhaust the ids by using the maximum.
  if (mode === "IMPORT") demand(request, "configure", null);
  return request.write(() => {
    if (mode === "IMPORT" && modeInForce(state, subject) !== mode && !flag(request, "force")) {
      const subjects = subject === null ? state.subjects() : [subject];
      if (subjects.some((name) => state.latest(name) !== undefined))
        rejectCall("notPermitted", "Cannot import since found existing subjects. Set force=true to import anyway.");
    }
    return {
      records: [{ type: "MODE", subject, value: { ...state.setting("MODE", subject), mode } }],
      response: ok({ mode }),
    };
  });
}

export function deleteMode(request: ApiRequest, subject: string | null = null): RouteResult {
  demand(request, "configure", subject);
  return request.write(() => {
    if (subject !== null && !hasSetting(request, "MODE", subject)) throwSubjectNotFound(subject);
    return {
      records: [{ type: "MODE", subject, value: null }],
      response: ok({ mode: modeInForce(request.state, subject) }),
    };
  });
}

/** A global setting always exists, because it has a default. */
function hasSetting({ state }: ApiRequest, type: "CONFIG" | "MODE", subject: string | null): boolean {
  return subject === null || state.setting(type, subject) !== undefined;
}

function oneOf<Name extends string>(names: readonly Name[], given: unknown): Name | undefined {
  return names.find((name) => typeof given === "string" && name === given.toUpperCase());
}
