import { AppliedMetadata } from "../probes/applied-metadata.js";
import { type Invariant } from "./invariant.js";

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
