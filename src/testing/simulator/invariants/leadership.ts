/** Invariants of partition leader elections and epochs. */
import { registeredBroker } from "../../../controller/metadata/image-interfaces.js";
import { conditionOf } from "../../../controller/metadata/replica-disk-condition.js";
import type { NodeId, Uuid } from "../../../platform/base/branded-id-types.js";
import { partitionsOf } from "../find-active-controller.js";
import { isUncleanEnabled } from "../cluster-health-checks.js";
import { getOrInsert } from "../map-helpers.js";
import { giveUpStepOf } from "../probes/given-up.js";
import { ReportedEnds } from "../probes/reported-ends.js";
import type { Invariant } from "./invariant.js";

export const partitionEpochs: Invariant = {
  name: "partition-epochs",
  source: "KIP-101; KIP-497",
  says: "A partition's epoch increases by one with each change. Its leader epoch never decreases, and increases with each change of leader.",
  watch(_, { metadata }, violate) {
    metadata.onRow.on(({ topic, before, change, position }) => {
      const at = `${topic}-${before.index} at ${position}`;
      if (change.partitionEpoch !== before.partitionEpoch + 1)
        violate(`the partition epoch of ${at} goes from ${before.partitionEpoch} to ${change.partitionEpoch}`);
      if (change.leaderEpoch < before.leaderEpoch)
        violate(`the leader epoch of ${at} decreases from ${before.leaderEpoch} to ${change.leaderEpoch}`);
      if (change.leader !== before.leader && change.leaderEpoch <= before.leaderEpoch)
        violate(
          `the leader of ${at} goes from ${before.leader ?? "none"} to ${change.leader ?? "none"} within leader epoch ${change.leaderEpoch}`,
        );
    });
  },
};

/** The first node that writes a batch must be the leader of the batch's epoch. */
export const oneLeaderPerEpoch: Invariant = {
  name: "one-leader-per-epoch",
  source: "KIP-101",
  says: "In each leader epoch, only one process of one broker appends to a partition as its leader.",
  watch(run, { metadata, logs }, violate) {
    const leaders = new Map<string, number>();
    const writers = new Map<string, string>();
    const note = (topicId: string, topic: string, partition: number, epoch: number, leader: number | null) => {
      if (leader === null) return;
      const known = getOrInsert(leaders, `${topicId}/${partition}/${epoch}`, () => leader);
      if (known !== leader)
        violate(`${known} and ${leader} are both leaders of ${topic}-${partition} in epoch ${epoch}`);
    };
    metadata.onRecord.on(({ record, image }) => {
      if (record.kind === "partitions-made")
        record.rows.forEach((row, i) =>
          note(
            record.topicId,
            image.topicById(record.topicId)?.name ?? record.topicId,
            record.first + i,
            row.leaderEpoch,
            row.leader,
          ),
        );
    });
    metadata.onRow.on(({ topic, before, change }) =>
      note(before.topicId, topic, before.index, change.leaderEpoch, change.leader),
    );
    logs.onFirstWritten.on(({ replica, fact }) => {
      const { facts, node } = replica;
      if (run.isCorrupt(node)) return;
      const leader = metadata.leaderOf(facts.topicId, facts.partition, fact.epoch);
      // A corrupt leader's log is readable only up to the corruption, so followers appear to write later batches first.
      if (typeof leader === "number" && run.isCorrupt(leader)) return;
      // The same holds for a leader that buffers appends to a shortened file.
      const damage = typeof leader === "number" ? logs.damaged.of(leader, facts.topicId, facts.partition) : null;
      if (leader !== node && fact.base >= (damage?.tailFrom ?? Infinity)) return;
      if (leader !== node)
        return violate(
          `node ${node} appends offset ${fact.base} of ${facts.name} in epoch ${fact.epoch}, whose leader is ${leader ?? "unknown"}`,
        );
      const process = run.cluster.node(node).current?.process.name ?? "";
      const writer = getOrInsert(writers, `${facts.topicId}/${facts.partition}/${fact.epoch}`, () => process);
      if (writer !== process)
        violate(
          `${process} appends offset ${fact.base} of ${facts.name} in epoch ${fact.epoch}, in which ${writer} was leader`,
        );
    });
  },
};

/** A leader is in the ISR, and a new one is registered and not fenced. */
export const leaderInIsrOrElr: Invariant = {
  name: "leader-in-isr-or-elr",
  source: "KIP-966",
  says: "A leader is elected from the ISR or the eligible leader replicas (ELR), or wins a comparison of logs after a crash. If both are empty, no running eligible replica has a longer log. Any other election is unclean, and has to be enabled or requested.",
  watch(run, { metadata, controllers }, violate) {
    const ends = new ReportedEnds(controllers);
    metadata.onRow.on((row) => {
      const { topic, before, change, members, position, image } = row;
      const report = (text: string) => violate(`${topic}-${before.index} at ${position}: ${text}`);
      const { leader } = change;
      if (leader === null) return;
      if (!change.isr.includes(leader)) return report(`leader ${leader} is not in the ISR ${change.isr.join(", ")}`);
      if (leader === before.leader) return;
      const sets = `ISR ${before.isr.join(", ") || "empty"}, ELR ${before.elr.join(", ") || "empty"}`;
      const broker = image.broker(leader);
      if (broker === null || broker.fenced)
        return report(`broker ${leader} is elected but is ${broker === null ? "not registered" : "fenced"}`);
      // At the end of a reassignment the leader has requested the remaining ISR, which isr-by-compare-and-set checks.
      // After a crash, any replica may win the comparison of logs: see committed-kept.
      const eligible =
        [...before.isr, ...before.elr, ...before.lastKnownElr].includes(leader) ||
        (before.leader === null && before.unchecked !== undefined) ||
        members.removing.length < before.removing.length;
      if (!eligible && !change.unclean) return report(`broker ${leader} is elected, but was in neither: ${sets}`);
      if (change.unclean && (isUncleanEnabled(run.plan, image, topic) || controllers.uncleanAsked)) return;
      if (before.isr.length + before.elr.length > 0) {
        if (change.unclean) report(`broker ${leader} is elected uncleanly, which was not enabled: ${sets}`);
        return;
      }
      // The operator chooses which log to keep.
      const longer = giveUpStepOf(run, row) === "election" ? undefined : ends.longerThan(leader, before, image);
      if (longer !== undefined)
        report(`the ISR and the ELR were empty, and broker ${leader} is elected, but ${longer} reported a longer log`);
    });
  },
};

/**
 * Each change of the replica set must also increase the leader epoch, or the leader would keep counting the old
 * replicas.
 */
export const replicasLeaveLast: Invariant = {
  name: "replicas-leave-last",
  source: "KIP-455",
  says: "A reassignment removes old replicas only after all new replicas are in sync.",
  watch(run, { metadata }, violate) {
    metadata.onRow.on((row) => {
      const { topic, before, change, position, image } = row;
      const { replicas } = row.members;
      if (replicas === before.replicas) return;
      const report = (text: string) => violate(`${topic}-${before.index} at ${position}: ${text}`);
      const old = before.replicas.filter((id) => !before.adding.includes(id));
      const left = old.filter((id) => !replicas.includes(id));
      const late = replicas.filter((id) => !old.includes(id) && !change.isr.includes(id));
      // The operator's new assignment replaces only replicas that have no log left.
      const isGivenUp = (id: NodeId) =>
        (registeredBroker(image, id) === null || conditionOf(before, id) === "offline") &&
        giveUpStepOf(run, row) === "assignment";
      if (late.length > 0 && !left.every(isGivenUp))
        report(`${left.join(", ")} are removed, but ${late.join(", ")} are not in sync yet`);
      if (change.leaderEpoch <= before.leaderEpoch)
        report(
          `replicas go from ${before.replicas.join(", ")} to ${replicas.join(", ")} within leader epoch ${before.leaderEpoch}`,
        );
    });
  },
};

/** A replica that has lost its log may lack committed records. */
export const lostLogLeavesIsr: Invariant = {
  name: "place-lost",
  source: "KIP-966",
  says: "A broker that registers with a new disk is removed from every ISR and ELR. A broker that reports lost records is removed from the ISR and ELR of the affected partitions.",
  watch(_, { controllers, metadata }, violate) {
    /**
     * Incarnation → the partitions that it reported as lost in every registration. A broker registers again when it
     * discovers more losses.
     */
    const lost = new Map<Uuid, ReadonlySet<string>>();
    controllers.onRegister.on(({ ask }) => {
      const reported = ask.lost.map(({ topicId, partition }) => `${topicId}/${partition}`);
      const before = lost.get(ask.incarnation);
      lost.set(ask.incarnation, new Set(before === undefined ? reported : reported.filter((key) => before.has(key))));
    });
    /** Directories that were registered together. One that returns while the other has failed is not a new disk. */
    const together = new Set<string>();
    const pairs = (a: readonly Uuid[], b: readonly Uuid[]) => a.flatMap((one) => b.map((other) => `${one}/${other}`));
    metadata.onRecord.on(({ record, position, image }) => {
      if (record.kind !== "broker-registered") return;
      const { id } = record;
      const old = image.broker(id);
      for (const pair of pairs(old?.directories ?? [], old?.directories ?? [])) together.add(pair);
      const renewed = old !== null && !pairs(old.directories, record.directories).some((pair) => together.has(pair));
      const reported = lost.get(record.incarnation);
      if (!renewed && (reported?.size ?? 0) === 0) return;
      for (const [{ topicId, index, isr, elr }, topic] of partitionsOf(image)) {
        const stays = isr.includes(id) || elr.includes(id);
        if (stays && (renewed || reported?.has(`${topicId}/${index}`) === true))
          return violate(
            `broker ${id} registers at ${position} ${renewed ? "with a new disk" : "with lost records"}, but stays in the ${isr.includes(id) ? "ISR" : "ELR"} of ${topic}-${index}`,
          );
      }
    });
  },
};
