/**
 * DescribeTier, versions 0 and 1: sizes, upload lag and problems of tiered storage. It never waits for the bucket.
 *
 * Topics are omitted without DESCRIBE on them. The broker's own problems and all error texts, which contain addresses,
 * require DESCRIBE on the cluster.
 */
import { totalSizes } from "../../../platform/base/tier-report.js";
import { handler } from "../api-handler-wrapper.js";

/** Per code, so that an outage does not hide a lost object. */
const PROBLEMS_MAX = 1_000;
const HIDDEN = "details require Describe on the topic and the cluster";

export const describeTier = handler("DescribeTier", async (services, request, context) => {
  const { tier, replicas, coordination, world } = services;
  const { image } = coordination;
  const seesCluster = context.could("describe", "cluster");
  const asked = request.topics && new Set(request.topics);
  const slice = world.slices.task("DescribeTier");
  const topics = [];
  const problems = [];
  const counts = new Map<string, number>();
  for (const { id, name, partitionCount } of image.topics()) {
    if (slice.isOver(1)) await slice.next();
    if (asked?.has(name) === false || image.tiers.topics.get(id) === undefined) continue;
    const seesTopic = context.could("describe", "topic", name);
    // Otherwise, naming a topic would reveal that it exists.
    if (!seesTopic && (!seesCluster || asked !== null)) continue;
    const led = [];
    for (let partition = 0; partition < partitionCount; partition++) {
      if (slice.isOver(10)) await slice.next();
      const replica = replicas.replica(id, partition);
      const status = replica && tier.status(replica);
      if (replica?.tier == null || status == null) continue;
      if (replica.role.name === "leader")
        led.push({ ...status, partition, localStart: replica.log.start, remoteEnd: replica.tier.row.end });
      if (status.lasting === null) continue;
      const { code, detail } = status.lasting;
      const count = counts.get(code) ?? 0;
      if (count === PROBLEMS_MAX) continue;
      counts.set(code, count + 1);
      const problem = seesTopic && { ...status.lasting, topic: name, partition };
      problems.push({ ...problem, code, detail: seesTopic && seesCluster ? detail : HIDDEN });
    }
    const total = totalSizes(led);
    const pending = { pendingBytes: total.pendingBytes ?? -1, pendingMs: total.pendingMs ?? -1 };
    if (seesTopic) topics.push({ name, ...total, ...pending, partitions: asked === null ? [] : led });
  }
  return { body: { topics, problems: [...(seesCluster ? tier.problems() : []), ...problems] } };
});
