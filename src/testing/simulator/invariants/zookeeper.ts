/** Invariants of controllers on ZooKeeper. */
import { AppliedMetadata } from "../probes/applied-metadata.js";
import type { Invariant } from "./invariant.js";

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

export const oneControllerFollowed: Invariant = {
  name: "one-controller-followed",
  source: "Kafka's controller epoch",
  says: "With ZooKeeper, the metadata at a position is the same on every broker, and is what the controller of that epoch has committed. A broker never returns to an earlier controller epoch.",
  only: "zookeeper",
  watch(run, { metadata }, violate) {
    const images = new AppliedMetadata(metadata, violate);
    metadata.onBroken.on(({ position, text }) => violate(`the decision at ${position} cannot be applied: ${text}`));
    return { scan: () => images.scan(run.cluster.nodes) };
  },
};
