/** All kinds of faults, by their names in plans. */
import * as degraded from "./degraded-faults.js";
import * as disks from "./disk-faults.js";
import * as ensemble from "./ensemble-faults.js";
import type { FaultInjector } from "./fault-injector.js";
import * as folders from "./folder-faults.js";
import * as links from "./link-faults.js";
import * as nodes from "./node-faults.js";
import * as room from "./room-faults.js";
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
  ["disk-full", room.diskFull],
  ["disk-filled", room.diskFilled],
  ["disk-small", room.diskSmall],
  ["writes-fail", disks.writesFail],
  ["sync-fails", disks.syncFails],
  ["one-sync-fails", disks.oneSyncFails],
  ["reads-fail", disks.readsFail],
  ["bit-flip", disks.bitFlip],
  ["disk-wiped", disks.diskWiped],
  ["folder-fails", folders.folderFails],
  ["folder-lost", folders.folderLost],
  ["kill-while-moving", folders.killWhileMoving],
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
  ["refused-dials", links.refusedDials],
  [NAMES_SILENT, links.namesSilent],
  ["lying-disk", disks.lyingDisk],
  ["zookeeper-killed", ensemble.killed],
  ["zookeeper-frozen", ensemble.frozen],
  ["zookeeper-without-power", ensemble.withoutPower],
  ["zookeeper-isolated", ensemble.isolated],
  ["cut-from-zookeeper", links.ensembleCut],
]);

/** Only for clusters on ZooKeeper. */
export const ZOOKEEPER_KINDS: readonly string[] = [...FAULT_INJECTORS.keys()].filter((name) =>
  name.includes("zookeeper"),
);

/** Drawn with the topics that retention under pressure may delete of. */
export const ROOM_KINDS: readonly string[] = ["disk-filled", "disk-small"];
/** Drawn with several folders in `log.dirs`. */
export const FOLDER_KINDS: readonly string[] = ["folder-fails", "folder-lost", "kill-while-moving"];
/** Drawn in addition to the other faults of a plan. */
export const STALL_KINDS: readonly string[] = ["directory-stalled", "suspend", "late-heartbeat"];
/** They last longer than other faults, and only narrow plans draw them. */
export const DEGRADED_KINDS: readonly string[] = ["disk-degraded", "port-blocked"];
/** They take room or a volume away, and leave the rest of the node alone. */
export const VOLUME_KINDS: ReadonlySet<string> = new Set(["disk-full", ...ROOM_KINDS, "folder-fails", "folder-lost"]);

/** Kinds for swarms: all except the negative control and those of ZooKeeper. */
export const SWARM_KINDS: readonly string[] = [...FAULT_INJECTORS.keys()].filter(
  (name) =>
    name !== "lying-disk" &&
    ![...ZOOKEEPER_KINDS, ...ROOM_KINDS, ...FOLDER_KINDS, ...STALL_KINDS, ...DEGRADED_KINDS].includes(name),
);
