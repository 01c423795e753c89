/** The watches of this client. A server drops them with the connection, so each new connection sets them again. */
import { JuteWriter } from "../wire/jute.js";
import { OPCODES, WATCH_MODES, type WatchMode, writeSetWatches, XIDS } from "../wire/messages.js";

/** ZooKeeper accepts frames of 1 MiB: longer lists are split. */
const PART_MAX_CHARACTERS = 128 * 1024;

export class Watches {
  readonly #paths: { readonly [mode in WatchMode]: Set<string> } = { persistent: new Set(), recursive: new Set() };

  /** @param path the full path, including the chroot */
  add(path: string, mode: WatchMode): void {
    this.#paths[mode].add(path);
  }

  /** Builds the requests that restore the watches on a new connection. */
  frames(relativeZxid: bigint): readonly Uint8Array[] {
    return WATCH_MODES.flatMap((mode) =>
      inParts([...this.#paths[mode]]).map((part) => {
        const out = new JuteWriter().int(XIDS.setWatches).int(OPCODES.setWatches2);
        const none = { data: [], exist: [], child: [], persistent: [], recursive: [] };
        writeSetWatches(out, { relativeZxid, ...none, [mode]: part });
        return out.frame();
      }),
    );
  }
}

function inParts(paths: readonly string[]): readonly (readonly string[])[] {
  const parts: string[][] = [];
  let remaining = 0;
  for (const path of paths) {
    if (parts.length === 0 || path.length > remaining) {
      parts.push([]);
      remaining = PART_MAX_CHARACTERS;
    }
    parts.at(-1)?.push(path);
    remaining -= path.length;
  }
  return parts;
}
