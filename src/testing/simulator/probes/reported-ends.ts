/** The log ends that brokers have reported for partitions without a leader. */
import type { MetadataImage, PartitionImage } from "../../../controller/metadata/image-interfaces.js";
import { conditionOf, lacksAwaitedDirectory } from "../../../controller/metadata/replica-disk-condition.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { getOrInsert } from "../map-helpers.js";
import type { ControllerProbe, EndReport } from "./controller-probe.js";

export class ReportedEnds {
  /** By `topicId/index/leaderEpoch`: the distinct reports. A broker that restarts may send a different one. */
  readonly #reports = new Map<string, Map<string, EndReport>>();

  constructor(controllers: ControllerProbe) {
    controllers.onLeaderlessEnd.on((report) => {
      const key = `${report.topicId}/${report.partition}/${report.leaderEpoch}`;
      getOrInsert(this.#reports, key, () => new Map<string, EndReport>()).set(JSON.stringify(report), report);
    });
  }

  /**
   * Finds a running, eligible replica with a longer log than the winner's, in a partition whose ISR and ELR are empty.
   * The probe cannot tell which of a broker's reports the controller has used, so this must hold for all of them.
   */
  longerThan(winner: NodeId, p: PartitionImage, image: MetadataImage): NodeId | undefined {
    const all = [...(this.#reports.get(`${p.topicId}/${p.index}/${p.leaderEpoch}`)?.values() ?? [])];
    const reportsOf = (id: NodeId) => all.filter(({ from }) => from === id);
    const marked = [...p.lastKnownElr, ...(p.unchecked?.replicas ?? [])];
    const runs = (id: NodeId) =>
      image.broker(id)?.fenced === false &&
      image.broker(id)?.stopping === false &&
      conditionOf(p, id) !== "offline" &&
      !lacksAwaitedDirectory(image, p, id);
    const isLonger = (other: EndReport) =>
      reportsOf(winner).every((own) => endBefore(own, marked.includes(winner) ? [other] : []) < intactEnd(other, all));
    return (marked.length > 0 ? marked : p.replicas).find(
      (id) => id !== winner && runs(id) && reportsOf(id).length > 0 && reportsOf(id).every(isLonger),
    );
  }
}

/** The end of a log, without the records that a later leader has replaced in one of the other logs. */
function endBefore({ end, lastEpoch }: EndReport, others: readonly EndReport[]): number {
  const replacedFrom = others.flatMap(
    (other) => other.epochs?.find(({ epoch, start }) => epoch > lastEpoch && start < other.end)?.start ?? [],
  );
  return lastEpoch < 0 ? end : Math.min(end, ...replacedFrom);
}

/** Like `endBefore`, and also without a corrupt range at the end. */
function intactEnd(log: EndReport, others: readonly EndReport[]): number {
  const end = endBefore(log, others);
  return log.lastCorrupt !== undefined && log.lastCorrupt.next >= end ? Math.min(end, log.lastCorrupt.base) : end;
}
