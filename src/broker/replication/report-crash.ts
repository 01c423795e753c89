/** Tells the controller, with the broker's registration, that its logs have been recovered from a crash. */
import type { CrashReport } from "../../controller/coordination/broker-facing-interface.js";
import type { LogDirectories } from "./log-directories.js";

/** A registration is one message, so it names no more partitions than this. */
const DISCARDED_MAX = 1_000;

/** Returns null if there is no crash to report. */
export function crashReport({ online }: Pick<LogDirectories, "online">): CrashReport | null {
  const lists = online.flatMap(({ crash }) => (crash.exists ? [crash.discarded] : []));
  if (lists.length === 0) return null;
  const discarded = lists.flatMap((list) => (list === "all" ? [] : list));
  return { discarded: lists.includes("all") || discarded.length > DISCARDED_MAX ? "all" : discarded };
}

/** The oldest broker epoch that a clean shutdown recorded, because one of several disks may be an older copy. */
export function previousBrokerEpoch({ online }: Pick<LogDirectories, "online">): bigint {
  const epochs = online.map((directory) => directory.previousBrokerEpoch).filter((epoch) => epoch >= 0n);
  return epochs.reduce((a, b) => (b < a ? b : a), epochs[0] ?? -1n);
}

/** Call this once the broker is unfenced: by then, the metadata has committed the report. */
export function forgetCrash(directories: LogDirectories): Promise<void> {
  return directories.each(({ crash }) => crash.clear());
}
