/** All kinds of faults, by their names in plans. */
import { BUCKET_FAULTS } from "./bucket-faults.js";
import * as degraded from "./degraded-broker-faults.js";
import * as disks from "./disk-faults.js";
import * as ensemble from "./zookeeper-faults.js";
import { FILE_DAMAGE_FAULTS } from "./file-damage-faults.js";
import type { FaultInjector } from "./fault-context.js";
import * as logDirs from "./log-dir-faults.js";
import * as links from "./network-faults.js";
import * as nodes from "./node-faults.js";
import { OUTAGE_FAULTS } from "./outage-faults.js";
import * as diskSpace from "./disk-space-faults.js";
import * as stalls from "./stall-faults.js";

export const NAMES_SILENT = "names-silent";

export const FAULT_INJECTORS: ReadonlyMap<string, FaultInjector> = new Map<string, FaultInjector>([
  ["kill", nodes.kill],
  ["kill-at-call", nodes.killAtCall],
  ["power-loss", nodes.powerLoss],
  ["freeze", nodes.freeze],
  ["busy", nodes.busy],
  ["clock-jump", nodes.clockJump],
  ["clock-drift", nodes.clockDrift],
  ["controlled-stop", nodes.controlledStop],
  ["rolling-restart", nodes.rollingRestart],
  ["disk-slow", disks.diskSlow],
  ["disk-calls-slow", disks.diskCallsSlow],
  ["disk-stalled", disks.diskStalled],
  ["disk-full", diskSpace.diskFull],
  ["disk-filled", diskSpace.diskFilled],
  ["disk-small", diskSpace.diskSmall],
  ["writes-fail", disks.writesFail],
  ["sync-fails", disks.syncFails],
  ["one-sync-fails", disks.oneSyncFails],
  ["reads-fail", disks.readsFail],
  ["bit-flip", disks.bitFlip],
  ["disk-wiped", disks.diskWiped],
  ["folder-fails", logDirs.logDirFails],
  ["folder-lost", logDirs.logDirLost],
  ["kill-while-moving", logDirs.killWhileMoving],
  ["directory-stalled", stalls.directoryStalled],
  ["suspend", stalls.suspend],
  ["late-heartbeat", stalls.lateHeartbeat],
  ["disk-degraded", degraded.diskDegraded],
  ["port-blocked", degraded.portBlocked],
  ["isolate", links.isolate],
  ["halves", links.halves],
  ["bridge", links.bridge],
  ["ring", links.ring],
  ["one-way", links.oneWay],
  ["flapping", links.flapping],
  ["link-slow", links.linkSlow],
  ["late-messages", links.lateMessages],
  ["resets", links.resets],
  ["half-open", links.halfOpen],
  ["refused-dials", links.refusedConnections],
  [NAMES_SILENT, links.namesSilent],
  ["lying-disk", disks.lyingDisk],
  ["zookeeper-killed", ensemble.killed],
  ["zookeeper-frozen", ensemble.frozen],
  ["zookeeper-without-power", ensemble.withoutPower],
  ["zookeeper-isolated", ensemble.isolated],
  ["cut-from-zookeeper", links.ensembleCut],
  ...Object.entries(BUCKET_FAULTS),
  ...Object.entries(FILE_DAMAGE_FAULTS),
  ...Object.entries(OUTAGE_FAULTS),
]);

/** Only for clusters on ZooKeeper. */
export const ZOOKEEPER_KINDS: readonly string[] = [...FAULT_INJECTORS.keys()].filter((name) =>
  name.includes("zookeeper"),
);

/** Disk space faults. Plans with these faults also get topics that allow early deletion when space is low. */
export const DISK_SPACE_KINDS: readonly string[] = ["disk-filled", "disk-small"];
/** Log directory faults. Plans with these faults get several directories in `log.dirs`. */
export const LOG_DIR_KINDS: readonly string[] = ["folder-fails", "folder-lost", "kill-while-moving"];
/** Stall faults, which are generated in addition to the other faults of a plan. */
export const STALL_KINDS: readonly string[] = ["directory-stalled", "suspend", "late-heartbeat"];
/** Long-lasting faults, which only the focused plans of narrow-fault-profiles.ts include. */
export const DEGRADED_KINDS: readonly string[] = ["disk-degraded", "port-blocked"];
/** Plans with these faults also get tiered topics. */
export const BUCKET_KINDS: readonly string[] = Object.keys(BUCKET_FAULTS);
/** Damage to single files. Plans with these faults also get small segments and a frequent scrub. */
export const FILE_DAMAGE_KINDS: readonly string[] = Object.keys(FILE_DAMAGE_FAULTS);
/** Outages from which a node returns with less than it had, or not at all. They are added to the other faults. */
export const OUTAGE_KINDS: readonly string[] = Object.keys(OUTAGE_FAULTS);
/** Faults that fill or disable a volume, and do not affect the rest of the node. */
export const VOLUME_KINDS: ReadonlySet<string> = new Set([
  "disk-full",
  ...DISK_SPACE_KINDS,
  "folder-fails",
  "folder-lost",
]);

/**
 * The kinds from which random plans choose by default. This excludes the negative control and the groups that are
 * selected separately.
 */
export const SWARM_KINDS: readonly string[] = [...FAULT_INJECTORS.keys()].filter(
  (name) =>
    name !== "lying-disk" &&
    ![...BUCKET_KINDS, ...FILE_DAMAGE_KINDS, ...OUTAGE_KINDS].includes(name) &&
    ![...ZOOKEEPER_KINDS, ...DISK_SPACE_KINDS, ...LOG_DIR_KINDS, ...STALL_KINDS, ...DEGRADED_KINDS].includes(name),
);
