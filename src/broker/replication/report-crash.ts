/** Tells the controller, with the broker's registration, that its logs have been recovered from a crash. */
import type { BrokerRegistration, CrashReport } from "../../controller/coordination/broker-facing-interface.js";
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

/** Lets the controller recognize an older copy of a disk. */
export function cleanShutdowns({
  online,
}: Pick<LogDirectories, "online">): NonNullable<BrokerRegistration["cleanShutdowns"]> {
  return online.flatMap(({ directoryId: directory, previousBrokerEpoch: epoch }) =>
    epoch < 0n ? [] : { directory, epoch },
  );
}

/** Call this once the broker is unfenced: by then, the metadata has committed the report. */
export function forgetCrash(directories: LogDirectories): Promise<void> {
  return directories.each(({ crash }) => crash.clear());
}
