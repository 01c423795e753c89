import { type Invariant } from "./invariant.js";

/** A leader is in the ISR, and a new one is registered and not fenced. */
export const leaderInIsrOrElr: Invariant = {
  name: "leader-in-isr-or-elr",
  source: "KIP-966",
  says: "A leader is elected from the ISR or the eligible leader replicas (ELR). If both are empty, the replica with the longest log is elected. Any other election is unclean, and has to be enabled or requested.",
  watch(run, { metadata, controllers }, violate) {
    /** Partition and broker → the end of its log that it last reported. */
    const ends = new Map<string, { readonly lastEpoch: number; readonly end: number }>();
    controllers.onHeartbeat.on((beat) => {
      for (const { topicId, partition, lastEpoch, end } of beat.ends)
        ends.set(`${topicId}/${partition}/${beat.from}`, { lastEpoch, end });
    });
    metadata.onRow.on(({ topic, before, change, members, position, image }) => {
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
      const eligible =
        before.isr.includes(leader) || before.elr.includes(leader) || members.removing.length < before.removing.length;
      if (!eligible && !change.unclean) return report(`broker ${leader} is elected, but was in neither: ${sets}`);
      const allowed =
        image.config("topic", topic).get("unclean.leader.election.enable") ??
        image.config("broker", "").get("unclean.leader.election.enable") ??
        run.plan.settings["unclean.leader.election.enable"];
      if (!change.unclean || allowed === "true" || controllers.uncleanAsked) return;
      if (before.isr.length + before.elr.length > 0)
        return report(`broker ${leader} is elected uncleanly, which was not enabled: ${sets}`);
      const endOf = (id: number) => ends.get(`${before.topicId}/${before.index}/${id}`) ?? { lastEpoch: -1, end: -1 };
      const own = endOf(leader);
      const longer = before.replicas
        .map(endOf)
        .find(({ lastEpoch, end }) => lastEpoch > own.lastEpoch || (lastEpoch === own.lastEpoch && end > own.end));
      if (longer !== undefined)
        report(
          `no replica was eligible, and broker ${leader} is elected with a log up to ${own.end} in epoch ${own.lastEpoch}; another one has ${longer.end} in epoch ${longer.lastEpoch}`,
        );
    });
  },
};
