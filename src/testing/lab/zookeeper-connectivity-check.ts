/**
 * Checks a ZooKeeper ensemble given on the command line. Unlike a node, which waits for ZooKeeper, a command fails
 * fast.
 */
import type { Clock } from "../../platform/world/clock.js";
import type { World } from "../../platform/world/world.js";
import { connectZooKeeper, type ZooKeeper } from "../../controller/zookeeper/client/client.js";
import { readConnectString } from "../../controller/zookeeper/client/connect-string.js";

const TIMEOUT_MS = 10_000;
const OWN_TIMEOUT_MS = 20_000;
const SESSION_MS = 6_000;

/**
 * @param connect a `zookeeper.connect` string, whose chroot need not exist
 * @returns an error message, or null if the ensemble is usable
 */
export async function checkZooKeeper(world: World, connect: string): Promise<string | null> {
  const given = readConnectString(connect);
  if ("wrong" in given) return given.wrong;
  const session = connectZooKeeper(world, { ...given, chroot: "", sessionMs: SESSION_MS, inFlightMax: 1 });
  const wrong = await checkSession(world.clock, session);
  await session.close();
  return wrong;
}

/**
 * Like `checkZooKeeper`, for a session that the caller has just opened.
 * @param own whether this process just started the server, which extends the timeout and omits the advice
 */
export async function checkSession(clock: Clock, session: ZooKeeper, own = false): Promise<string | null> {
  return (await whyUnconnected(clock, session, own)) ?? (await whyTooOld(session));
}

function whyUnconnected(clock: Clock, session: ZooKeeper, own: boolean): Promise<string | null> {
  const advice = own ? "" : ": start ZooKeeper, or omit the option";
  return new Promise((resolve) => {
    const late = clock.after(own ? OWN_TIMEOUT_MS : TIMEOUT_MS, () =>
      resolve(`${session.awaits ?? "it does not respond"}${advice}`),
    );
    const check = (): void => {
      if (session.state !== "connected") return;
      late.cancel();
      resolve(null);
    };
    session.onState(check);
    check();
  });
}

async function whyTooOld(session: ZooKeeper): Promise<string | null> {
  const response = await session.watch("/", "persistent");
  return !response.ok && response.error === "unimplemented"
    ? "ZooKeeper is older than 3.6 and has no persistent watches: use a newer version, or omit the option"
    : null;
}
