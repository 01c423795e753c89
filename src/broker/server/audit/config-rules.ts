/** Audit rules for settings. A value is logged only if it is valid for a known setting that is not a secret. */
import { brokerSetting } from "../../../controller/metadata/broker-settings.js";
import { clientMetricsSetting } from "../../../controller/metadata/client-metrics-settings.js";
import { groupSetting } from "../../../controller/metadata/group-settings.js";
import type { ConfigType } from "../../../controller/metadata/image-interfaces.js";
import { invalidReason } from "../../../controller/metadata/parse-setting-value.js";
import { topicSetting } from "../../../controller/metadata/topic-settings.js";
import { configTypeOf } from "../config-codes.js";
import { AUDIT_LIMITS, resultOf, type Change, type Values } from "./audit-trail.js";
import type { ResponseOf, RuleInput } from "./rule-types.js";

export const HIDDEN = "[hidden]";
const DEFINITIONS = {
  topic: topicSetting,
  broker: brokerSetting,
  group: groupSetting,
  "client-metrics": clientMetricsSetting,
};
const DELETE = 1;
const PREFIXES: readonly string[] = ["", "", "append ", "subtract "];

interface Setting {
  readonly name: string;
  readonly value: string | null;
  readonly configOperation?: number;
}

interface ConfigRequest {
  readonly validateOnly: boolean;
  readonly resources: readonly {
    readonly resourceType: number;
    readonly resourceName: string;
    readonly configs: readonly Setting[];
  }[];
}

export function settingValues(type: ConfigType | null, settings: readonly Setting[]): Values {
  return Object.fromEntries(settings.map((one) => [one.name, loggedValue(type, one)]));
}

function loggedValue(type: ConfigType | null, { name, value, configOperation = 0 }: Setting): string | null {
  if (value === null || configOperation === DELETE) return null;
  const definition = type === null ? null : DEFINITIONS[type](name);
  // Denied requests get here too, so validate only the part that is logged, without an incomplete list item.
  const head = value.slice(0, AUDIT_LIMITS.characters);
  const shown = head === value ? value : head.replace(/,[^,]*$/, "");
  if (definition === null || definition.type === "password" || invalidReason(definition, shown) !== null) return HIDDEN;
  const mayHaveCredentials = value.includes("://") && /[@?]/.test(value);
  return mayHaveCredentials ? HIDDEN : `${PREFIXES[configOperation] ?? ""}${shown}${shown === value ? "" : "…"}`;
}

/** @param mode "replace" also removes the settings that the request omits */
export const alterConfigs =
  (mode: "replace" | "incremental") =>
  ({ resources, validateOnly }: ConfigRequest, { image }: RuleInput) => {
    if (validateOnly) return null;
    return function* ({ responses }: ResponseOf<"AlterConfigs">): Iterable<Change> {
      for (const [i, { resourceType, resourceName, configs }] of resources.entries()) {
        const type = configTypeOf(resourceType);
        const old = type === null ? new Map<string, string>() : image.config(type, resourceName);
        const removed = mode === "replace" ? Array.from(old.keys(), (name) => ({ name, value: null })) : [];
        const changed = [...removed, ...configs];
        yield {
          resource: `${type ?? resourceType}:${resourceName}`,
          ...resultOf(responses?.[i]?.errorCode),
          before: settingValues(
            type,
            changed.map(({ name }) => ({ name, value: old.get(name) ?? null })),
          ),
          after: settingValues(type, changed),
        };
      }
    };
  };
