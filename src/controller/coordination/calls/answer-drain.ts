/** A broker's side of a planned leader change (lifecycle/planned-changes.ts). */
import type { DrainRequest } from "../broker-controller-messages.js";
import type { Coordination, LeaderMove } from "../broker-facing-interface.js";
import type { AdminForwarder } from "./admin-forwarder.js";
import type { RequestMultiplexer } from "./request-multiplexer.js";

/** The controller may commit the change after any delay, so only its silence ends the wait for the decision. */
const SILENCE_MS = 15_000;
const CONFIRM_MS = 5_000;
/** The change is committed, so a broker that released its holds earlier would acknowledge as a former leader. */
const METADATA_MS = 60_000;

/** Holds acks=1 requests until the broker's metadata shows whether the leaders have moved. */
export function answerDrain(
  { token, moves, withinMs }: DrainRequest,
  call: RequestMultiplexer,
  coordination: Pick<Coordination, "drainer" | "confirmLease">,
  metadata: Pick<AdminForwarder, "caughtUp">,
): Promise<void> {
  const decided = async (lagging: readonly LeaderMove[]) => {
    const response = await call.ask({ kind: "drained", token, lagging }, SILENCE_MS, "silence");
    if (response?.kind === "confirm" && response.ok)
      await metadata.caughtUp(response.position ?? 0n, call.world.clock.nowMs() + METADATA_MS);
    else await coordination.confirmLease(CONFIRM_MS); // the next controller may still commit the change
  };
  return coordination.drainer?.drain(moves, withinMs, decided) ?? decided([]);
}
