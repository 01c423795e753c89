/**
 * Removing a dynamic connection limit requires a connection, and the stored value overrides the node's file. These
 * rules ensure that an operator can always reach a broker again.
 */
import type { SettingValue } from "../../../controller/metadata/setting-layers.js";
import type { BrokerSettings } from "../broker-settings.js";
import type { BrokerTextName } from "../../../controller/metadata/broker-settings.js";
import type { LimitParts } from "./connection-limits.js";

export const IGNORE_DYNAMIC = "kontiki.ignore.dynamic.connection.limits";
/** The controller rejects 0 for these, but versions up to 0.4.0 stored it. */
const NEVER_ZERO: ReadonlySet<string> = new Set(["max.connections", "max.connection.creation.rate"]);

/** The settings as the connection limits apply them. DescribeConfigs still shows every stored value. */
export function recoverableLimits(settings: BrokerSettings): LimitParts["settings"] {
  const ignoresAll = settings.flag(IGNORE_DYNAMIC);
  const applies = ({ name, value, source }: SettingValue) =>
    source === "static" || source === "default" || !(ignoresAll || (value === "0" && NEVER_ZERO.has(name)));
  const text = (name: BrokerTextName) => {
    const cached = settings.text(name);
    return ignoresAll || cached === "0" ? (settings.layers(name).find(applies)?.value ?? null) : cached;
  };
  return { text, number: (name) => Number(text(name)) };
}
