/**
 * Sends ZooKeeper's four-letter commands, `srvr` and `mntr`. A server responds on its client port and closes the
 * connection.
 */
import { type Connection, NetworkFault, type Remote } from "../../platform/world/network.js";
import type { World } from "../../platform/world/world.js";

const TIMEOUT_MS = 2_000;

/** Returns the response, or "" if the server does not respond. */
export async function askServer(
  { network, clock }: Pick<World, "network" | "clock">,
  { host, port }: Remote,
  word: string,
): Promise<string> {
  let connection: Connection;
  try {
    connection = await network.connect({ host, port, timeoutMs: TIMEOUT_MS });
  } catch (error) {
    if (error instanceof NetworkFault) return "";
    throw error;
  }
  return new Promise((resolve) => {
    let text = "";
    const timer = clock.after(TIMEOUT_MS, () => connection.destroy());
    connection.onData((chunk) => (text += Buffer.from(chunk).toString("latin1")));
    connection.onDrain(() => undefined);
    connection.onFinish(() => connection.destroy());
    connection.onEnd(() => {
      timer.cancel();
      resolve(text);
    });
    connection.write([Buffer.from(word)]);
  });
}

/** Parses the numeric values of an `mntr` response, by name. */
export function valuesIn(text: string): ReadonlyMap<string, number> {
  return new Map(
    text.split("\n").flatMap((line): [string, number][] => {
      const [name = "", value = ""] = line.split("\t");
      return value !== "" && Number.isFinite(Number(value)) ? [[name, Number(value)]] : [];
    }),
  );
}
