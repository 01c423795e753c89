/** The part of a World that a client library needs inside another program: no disk, no log, no threads. */
import { WorldRandom } from "../world/random.js";
import type { World } from "../world/world.js";
import { HostClock } from "./clock.js";
import { HostLifetime } from "./process/host-lifetime.js";
import { HostNetwork } from "./network/network.js";
import { SYSTEM_RANDOM } from "./random.js";
import { realProcess } from "./real-timers.js";

/** @param onFault called after a bug has halted the World */
export function makeClientWorld(
  onFault: (cause: unknown) => void,
): Pick<World, "clock" | "network" | "random" | "own" | "halt"> {
  const life = new HostLifetime(({ cause }) => (cause === undefined ? undefined : onFault(cause)));
  return {
    clock: new HostClock(life),
    network: new HostNetwork(life, () => undefined, {}),
    random: new WorldRandom(life, SYSTEM_RANDOM),
    own: (promise, what) => void promise.catch((error: unknown) => life.halt(`${what} failed`, error)),
    halt: (reason, cause) => life.halt(reason, cause),
  };
}

/** Prints to standard error, unless the program handles Node's warnings itself. */
export function emitWarning({ name, message }: Error): void {
  realProcess.emitWarning(message, name);
}
