/** Stops a starting node whose configured min.insync.replicas the cluster would ignore. */
import type { BrokerRegistration, Coordination } from "../controller/coordination/broker-facing-interface.js";
import { minIsrConflict } from "../controller/metadata/default-min-isr.js";
import type { MetadataImage } from "../controller/metadata/image-interfaces.js";
import type { Quorum } from "../controller/raft/quorum-interfaces.js";
import type { World } from "../platform/world/world.js";
import { SettingsError } from "./settings.js";
import { BEHIND_MAX_MS } from "./vote-readiness.js";

const POLL_MS = 200;

/** Checks once, in the first image that has this broker's registration. Earlier images may be outdated. */
export function stopIfMinIsrIsIgnored(
  world: World,
  coordination: Coordination,
  { nodeId, incarnation }: Pick<BrokerRegistration, "nodeId" | "incarnation">,
  configured: number,
): void {
  let isChecked = false;
  coordination.onImage((image) => {
    if (isChecked || image.broker(nodeId)?.incarnation !== incarnation) return;
    isChecked = true;
    stopOnConflict(world, image, configured);
  });
}

/**
 * The same check on a dedicated controller, once it has applied the committed metadata.
 * @returns a function that cancels it
 */
export function stopIfControllerMinIsrIsIgnored(
  world: World,
  quorum: Quorum,
  image: () => MetadataImage,
  configured: number,
): () => void {
  const check = () => {
    const { appliedIndex, commitIndex } = quorum.inspect();
    const isCurrent = (quorum.status().behindMs ?? Infinity) < BEHIND_MAX_MS && appliedIndex >= commitIndex;
    if (isCurrent) stopOnConflict(world, image(), configured);
    else timer = world.clock.after(POLL_MS, check);
  };
  let timer = world.clock.after(POLL_MS, check);
  return () => timer.cancel();
}

function stopOnConflict(world: World, image: MetadataImage, configured: number): void {
  const conflict = minIsrConflict(image, configured);
  if (conflict !== null) world.halt("the configuration conflicts with the cluster", new SettingsError(conflict));
}
