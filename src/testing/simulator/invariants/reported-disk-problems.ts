/** Other invariants take the nodes' reports about their own disks into account. This one verifies those reports. */
import type { Invariant } from "./invariant.js";

export const reportsExplained: Invariant = {
  name: "reports-explained",
  source: "the record of the fault injector",
  says: "A broker reports lost records, a new disk, an offline log directory, a hanging disk or a shutdown only if an injected fault explains it.",
  watch(run, { controllers, metadata, injected }, violate) {
    const unexplained = (node: number, what: string) =>
      violate(`broker ${node} reports ${what}, which no injected fault explains`);
    controllers.onRegister.on(({ from, ask }) => {
      if (controllers.renewed.has(from) && !injected.explainsOfflineDirectory(from)) unexplained(from, "a new disk");
      for (const { topicId, partition } of ask.lost) {
        const topic = metadata.image.topicById(topicId)?.name;
        if (topic === undefined) continue; // the topic was deleted
        if (!injected.explainsLoss(from, topic, { topicId, index: partition }))
          unexplained(from, `lost records of ${topic}-${partition}`);
      }
    });
    controllers.onHeartbeat.on(({ from, yields }) => {
      if (yields === true && run.cluster.node(from).current?.stopping !== true && !injected.explainsHangingDisk(from))
        unexplained(from, "a hanging disk or a shutdown");
    });
    return {
      scan() {
        for (const { id, offlineLogDirs } of run.cluster.nodes)
          if (offlineLogDirs.length > 0 && !injected.explainsOfflineDirectory(id))
            unexplained(id, `that ${offlineLogDirs.join(", ")} is offline`);
      },
    };
  },
};
