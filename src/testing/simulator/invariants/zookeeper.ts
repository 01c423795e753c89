/** Invariants of controllers on ZooKeeper. */
import { AppliedMetadata } from "../probes/applied-metadata.js";
import type { Invariant } from "./invariant.js";

/** Whether a write with a lost response took effect is determined from what the next controller reads. */
export const successorReadsAll: Invariant = {
  name: "successor-reads-all",
  source: "Kafka's /controller_epoch; KAFKA-6082",
  says: "A controller elected through ZooKeeper loads all metadata that earlier controllers committed, and earlier controllers cannot commit further changes.",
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
  says: "With ZooKeeper, brokers at the same metadata position have identical metadata, as committed by the controller of that epoch. A broker never reverts to an earlier controller epoch.",
  only: "zookeeper",
  watch(run, { metadata }, violate) {
    const images = new AppliedMetadata(metadata, violate);
    metadata.onBroken.on(({ position, text }) => violate(`the decision at ${position} cannot be applied: ${text}`));
    return { scan: () => images.scan(run.cluster.nodes) };
  },
};
