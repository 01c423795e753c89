/** The waits of `kontiki produce`: for input, which is read while earlier lines are sent, and for the user's Ctrl-C. */
import { UserError } from "../../client/cluster/errors.js";

const AHEAD_MAX_BYTES = 1 << 20;

/** Yields all that has arrived since the last chunk, so that a file takes few rounds, and a typed line goes at once. */
export async function* readAhead(input: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, void> {
  let ready: Uint8Array[] = [];
  let bytes = 0;
  let over = false;
  let fault: { readonly error: unknown } | null = null;
  let onMore = () => undefined as void;
  let onRoom = () => undefined as void;
  const read = async () => {
    try {
      for await (const chunk of input) {
        if (over) return;
        ready.push(chunk);
        bytes += chunk.length;
        onMore();
        if (bytes >= AHEAD_MAX_BYTES) await new Promise<void>((resolve) => (onRoom = resolve));
        if (over) return;
      }
    } catch (error) {
      fault = { error };
    }
    over = true;
    onMore();
  };
  void read();
  try {
    for (;;) {
      if (ready.length === 0 && !over) await new Promise<void>((resolve) => (onMore = resolve));
      if (ready.length > 0) {
        const all = Buffer.concat(ready);
        ready = [];
        bytes = 0;
        onRoom();
        yield all;
      } else if (fault !== null) throw (fault as { readonly error: unknown }).error;
      else if (over) return;
    }
  } finally {
    over = true; // the consumer has stopped
    onRoom();
  }
}

/** Ends a wait when the user stops the command. */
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
