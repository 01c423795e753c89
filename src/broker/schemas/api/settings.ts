/** The routes of /config and /mode. A subject of null stands for the whole registry. */
import { refuse } from "../refusal.js";
import { LEVELS } from "../../../protocol/schemas/levels.js";
import { checkWritable, configInForce, modeInForce, MODES } from "../state/settings.js";
import { type Answer, type ApiRequest, bodyOf, checkSubjectName, demand, flag, ok, refuseSubject } from "./request.js";

export function getConfig(request: ApiRequest, subject: string | null = null): Answer {
  demand(request, "read", subject);
  if (!hasSetting(request, "CONFIG", subject) && !flag(request, "defaultToGlobal"))
    refuse("noLevel", `Subject '${subject}' does not have subject-level compatibility configured`);
  return ok(configInForce(request.state, subject));
}

export function putConfig(request: ApiRequest, subject: string | null = null): Answer {
  const { state, may } = request;
  const isProducer = subject !== null && !may("configure", subject) && may("register", subject);
  if (!isProducer) demand(request, "configure", subject);
  if (subject !== null) checkSubjectName(subject);
  const body = bodyOf(request);
  const [given, normalize] = [body["compatibility"] ?? undefined, body["normalize"] ?? undefined];
  const level = oneOf(LEVELS, given);
  if (normalize !== undefined && typeof normalize !== "boolean")
    refuse("badRequest", 'The field "normalize" is not true or false');
  if (level === undefined && (given !== undefined || normalize === undefined))
    refuse("invalidLevel", `Invalid compatibility level. Valid values of "compatibility" are ${LEVELS.join(", ")}`);
  const response = ok({ compatibility: level, normalize });

  if (isProducer) {
    // kafkajs sets the level after a subject's first version. Nothing is written: the subject would keep that level
    // when the registry's changes.
    if (normalize === undefined && level === configInForce(state, subject).compatibilityLevel) return response;
    demand(request, "configure", subject);
  }
  return request.write(() => {
    checkWritable(state, subject);
    const old = state.setting("CONFIG", subject);
    const value = {
      ...old,
      compatibilityLevel: level ?? old?.["compatibilityLevel"],
      normalize: normalize ?? old?.["normalize"],
    };
    return { records: [{ type: "CONFIG", subject, value }], response };
  });
}

export function deleteConfig(request: ApiRequest, subject: string | null = null): Answer {
  demand(request, "configure", subject);
  return request.write(() => {
    if (subject !== null && !hasSetting(request, "CONFIG", subject)) refuseSubject(subject);
    checkWritable(request.state, subject);
    return { records: [{ type: "CONFIG", subject, value: null }], response: ok(configInForce(request.state, subject)) };
  });
}

export function getMode(request: ApiRequest, subject: string | null = null): Answer {
  demand(request, "read", subject);
  if (!hasSetting(request, "MODE", subject) && !flag(request, "defaultToGlobal"))
    refuse("noMode", `Subject '${subject}' does not have subject-level mode configured`);
  return ok({ mode: modeInForce(request.state, subject) });
}

export function putMode(request: ApiRequest, subject: string | null = null): Answer {
  demand(request, "configure", subject);
  if (subject !== null) checkSubjectName(subject);
  const { state } = request;
  const mode =
    oneOf(MODES, bodyOf(request)["mode"]) ??
    refuse("invalidMode", `Invalid mode. Valid values are ${MODES.join(", ")}`);
  // Ids belong to all subjects: an import may take that of a deleted schema, or the last one that there is.
  if (mode === "IMPORT") demand(request, "configure", null);
  return request.write(() => {
    if (mode === "IMPORT" && modeInForce(state, subject) !== mode && !flag(request, "force")) {
      const subjects = subject === null ? state.subjects() : [subject];
      if (subjects.some((name) => state.latest(name) !== undefined))
        refuse("notPermitted", "Cannot import since found existing subjects. Set force=true to import beside them.");
    }
    return {
      records: [{ type: "MODE", subject, value: { ...state.setting("MODE", subject), mode } }],
      response: ok({ mode }),
    };
  });
}

export function deleteMode(request: ApiRequest, subject: string | null = null): Answer {
  demand(request, "configure", subject);
  return request.write(() => {
    if (subject !== null && !hasSetting(request, "MODE", subject)) refuseSubject(subject);
    return {
      records: [{ type: "MODE", subject, value: null }],
      response: ok({ mode: modeInForce(request.state, subject) }),
    };
  });
}

/** The whole registry always has one, by default. */
function hasSetting({ state }: ApiRequest, type: "CONFIG" | "MODE", subject: string | null): boolean {
  return subject === null || state.setting(type, subject) !== undefined;
}

function oneOf<Name extends string>(names: readonly Name[], given: unknown): Name | undefined {
  return names.find((name) => typeof given === "string" && name === given.toUpperCase());
}
