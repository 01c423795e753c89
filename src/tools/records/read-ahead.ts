/** Reads input while earlier lines are being sent, so that a file is sent in few large rounds, and a typed line at once. */

const AHEAD_MAX_BYTES = 1 << 20;

/** The same bytes in order: all that arrived since the last chunk in one piece. */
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
