/** Ends a wait when the user stops the command. */
import { UserError } from "../../client/cluster/errors.js";

export class Stopping {
  #isStopped = false;
  #wake = () => undefined as void;

  /** @param stop left out: never */
  constructor(stop: Promise<void> | undefined) {
    void stop?.then(() => {
      this.#isStopped = true;
      this.#wake();
    });
  }

  /**
   * One wait at a time. Promise.race() would leak memory, since `stop` outlives each wait.
   *
   * @throws UserError once it is stopped; the work continues, and its outcome is ignored
   */
  during<T>(work: () => Promise<T>, why = "stopped"): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#wake = () => reject(new UserError(why));
      if (this.#isStopped) this.#wake();
      else work().then(resolve, reject);
    });
  }
}
