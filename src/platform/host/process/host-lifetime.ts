import { Lifetime, never } from "../../world/halt-guard.js";
import { TurnPass } from "../../world/pass.js";
import { setImmediate } from "../real-timers.js";

export class HostLifetime extends Lifetime {
  readonly pass = new TurnPass((fn) => setImmediate(() => this.run(fn)));

  /** Starts an asynchronous operation and settles with its result. Neither happens after the World has halted. */
  living<T>(act: () => Promise<T>): Promise<T> {
    if (this.halted) return never();
    return new Promise((resolve, reject) => {
      act().then(
        (value) => {
          if (!this.halted) resolve(value);
        },
        (error: unknown) => {
          if (!this.halted) reject(error);
        },
      );
    });
  }
}
