/** Summarizes a topic's retention in one line. */
import { amountText } from "../../platform/format/setting-values-with-units.js";
import { commaList } from "../../platform/format/lists.js";
import { type Config, valuesOf } from "../../client/admin/configs.js";

/** The effective retention settings. A limit is null if it is unlimited or the cleanup policy ignores it. */
export interface Retention {
  readonly policy: readonly string[];
  readonly ms: number | null;
  readonly bytes: number | null;
}

/** Returns null if the settings are unknown. */
export function retentionOf(configs: readonly Config[]): Retention | null {
  const valueOf = (name: string) => configs.find((config) => config.name === name)?.value ?? null;
  const given = valueOf("cleanup.policy");
  if (given === null) return null;
  const policy = commaList(given);
  const limit = (name: string) => {
    const value = Number(valueOf(name) ?? -1);
    return policy.includes("delete") && value >= 0 && Number.isSafeInteger(value) ? value : null;
  };
  return { policy, ms: limit("retention.ms"), bytes: limit("retention.bytes") };
}

export function retentionText({ policy, ms, bytes }: Retention, configs: readonly Config[]): string {
  const from = (name: string) =>
    configs.some((config) => config.name === name && config.source === "topic") ? name : `${name}, broker default`;
  const amount = (name: string, value: number, unit: string) => {
    const text = amountText(name, String(value));
    return text === String(value) ? `${text} ${unit}` : text;
  };
  const limits = [
    ...(ms === null ? [] : [`for ${amount("retention.ms", ms, "ms")} (${from("retention.ms")})`]),
    ...(bytes === null
      ? []
      : [`up to ${amount("retention.bytes", bytes, "bytes")} per partition (${from("retention.bytes")})`]),
  ];
  const what = policy.includes("compact") ? "the last record of each key" : "records";
  const total = `keeps ${what} ${limits.join(" and ") || "forever"}`;
  const values = valuesOf(configs);
  if (values.get("remote.storage.enable") !== "true") return total;
  const local = (["ms", "bytes"] as const).flatMap((unit) => {
    const name = `local.retention.${unit}`;
    const value = Number(values.get(name) ?? -1);
    const text = amount(name, value, unit);
    return value < 0 ? [] : `${unit === "ms" ? `for ${text}` : `up to ${text} per partition`} (${from(name)})`;
  });
  return `${total}; uploaded records also stay on the disks ${local.join(" and ") || "until space is low"}`;
}
