/** Stops a starting broker whose configured min.insync.replicas the cluster would ignore. */
import type { BrokerRegistration, Coordination } from "../controller/coordination/broker-facing-interface.js";
import { minIsrConflict } from "../controller/metadata/default-min-isr.js";
import type { World } from "../platform/world/world.js";
import { SettingsError } from "./settings.js";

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
    const conflict = minIsrConflict(image, configured);
    if (conflict !== null) world.halt("the configuration conflicts with the cluster", new SettingsError(conflict));
  });
}
