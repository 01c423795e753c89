/**
 * Finds all settings that the cluster does not recognize. A cluster reports only the first invalid setting of a change,
 * so each setting name that this build does not know is validated in a separate request.
 */
import { groupBy } from "../../platform/base/group-by.js";
import type { Result } from "../../client/admin/results.js";
import { UNKNOWN_SETTING } from "../../platform/base/stable-error-message-phrases.js";
import type { ClusterFile, Problem } from "../cluster-file/cluster-file.js";
import type { Change } from "../cluster-file/plan-cluster-changes.js";
import type { Scope } from "../cluster-file/parse-settings.js";
import { unknownIn, unknownProblem, type UnknownSetting } from "../cluster-file/unknown-settings.js";

/**
 * The maximum number of settings validated separately. Further settings are validated with the rest of their change.
 */
const ASKED_MAX = 1_000;

const SCOPES: { readonly [kind in Change["kind"]]?: Scope } = {
  "create-topic": "topic",
  "configure-topic": "topic",
  "configure-group": "group",
  "configure-cluster": "broker",
};

/**
 * @param check validates changes against the cluster
 * @returns a problem for each rejected setting, and the changes with those settings removed
 */
export async function rejectedSettings(
  file: ClusterFile,
  changes: readonly Change[],
  check: (batch: readonly Change[]) => Promise<ReadonlyMap<Change, Result>>,
): Promise<{ readonly unknown: readonly Problem[]; readonly rest: readonly Change[] }> {
  const configuring = new Map(
    changes.flatMap((one) => ("config" in one ? [[`${SCOPES[one.kind]} ${one.name}`, one] as const] : [])),
  );
  const changeOf = ({ scope, owner }: UnknownSetting) => configuring.get(`${scope} ${owner}`);
  const suspects = unknownIn(file).filter((one) => changeOf(one)?.config.some(({ name }) => name === one.name));
  const alike = [...groupBy(suspects, ({ scope, name }) => `${scope} ${name}`).values()];
  const unknown: Problem[] = [];
  const rejected = new Set<string>();
  for (const same of alike.slice(0, ASKED_MAX)) {
    const [first] = same;
    const change = first && changeOf(first);
    if (first === undefined || change === undefined) continue;
    const [result] = (
      await check([{ ...change, config: [{ name: first.name, from: null, to: first.value }] }])
    ).values();
    if (result?.error !== "INVALID_CONFIG" || !isAbout(first.name, result.message ?? "")) continue;
    for (const one of same) {
      unknown.push(unknownProblem(one));
      rejected.add(`${one.scope} ${one.owner} ${one.name}`);
    }
  }
  const rest = changes.flatMap((one): readonly Change[] => {
    if (!("config" in one)) return [one];
    const config = one.config.filter(({ name }) => !rejected.has(`${SCOPES[one.kind]} ${one.name} ${name}`));
    return config.length === 0 && one.kind !== "create-topic" ? [] : [{ ...one, config }];
  });
  return { unknown, rest };
}

/**
 * Whether the error says that the setting's name is unknown. Other errors depend on the value or on other settings, so
 * they are left to the validation of the whole change.
 */
const isAbout = (name: string, rejection: string): boolean =>
  rejection.includes(name) && UNKNOWN_SETTING.test(rejection);
