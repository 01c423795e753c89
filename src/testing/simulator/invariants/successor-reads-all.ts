import { type Invariant } from "./invariant.js";

/** Whether a write with a lost response took effect is determined from what the next controller reads. */
export const successorReadsAll: Invariant = {
  name: "successor-reads-all",
  source: "Kafka's /controller_epoch; KAFKA-6082",
  says: "A controller that was elected through ZooKeeper starts with everything that its predecessors have committed, and these commit nothing afterwards.",
  only: "zookeeper",
  watch(_, { decisions }, violate) {
    decisions.onMisread.on(({ node, text }) => violate(`broker ${node} is elected and reads ${text}`));
    decisions.onStaleCommit.on(({ node, text }) =>
      violate(`broker ${node}, which was replaced as the controller, commits ${text}`),
    );
  },
};
