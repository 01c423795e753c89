/** Reads the input of `kontiki produce` while earlier lines are being sent, and interrupts waits on Ctrl-C. */
import { UserError } from "../../client/cluster/errors.js";

const AHEAD_MAX_BYTES = 1 << 20;

/** Yields all input buffered so far, so that a file needs few rounds and a typed line is sent immediately. */
export async function* readAhead(input: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, void> {
  let ready: Uint8Array[] = [];
  let bytes = 0;
  let over = false;
  let fault: { readonly error: unknown } | null = null;
  let onMore = () => undefined as void;
  let onDrain = () => undefined as void;
  const read = async () => {
    try {
      for await (const chunk of input) {
        if (over) return;
        ready.push(chunk);
        bytes += chunk.length;
        onMore();
        if (bytes >= AHEAD_MAX_BYTES) await new Promise<void>((resolve) => (onDrain = resolve));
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
        onDrain();
        yield all;
      } else if (fault !== null) throw (fault as { readonly error: unknown }).error;
      else if (over) return;
    }
  } finally {
    over = true; // the caller has stopped iterating
    onDrain();
  }
}

/** Ends a wait when the user stops the command. */
export class StopSignal {
  #isStopped = false;
  #wake = () => undefined as void;

  /** @param stop if undefined, waits are never interrupted */
  constructor(stop: Promise<void> | undefined) {
    void stop?.then(() => {
      this.#isStopped = true;
      this.#wake();
    });
  }

  /**
   * Supports one wait at a time. Promise.race() would leak memory, because `stop` outlives each wait.
   *
   * @throws UserError when the command is stopped; `work` continues, and its result is ignored
   */
  during<T>(work: () => Promise<T>, why = "stopped"): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#wake = () => reject(new UserError(why));
      if (this.#isStopped) this.#wake();
      else work().then(resolve, reject);
    });
  }
}
