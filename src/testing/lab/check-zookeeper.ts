/** Checks a ZooKeeper that was named on the command line. Commands report a problem at once, where a node would wait for ZooKeeper. */
import type { Clock } from "../../platform/world/clock.js";
import type { World } from "../../platform/world/world.js";
import { connectZooKeeper, type ZooKeeper } from "../../controller/zookeeper/client/client.js";
import { readConnectString } from "../../controller/zookeeper/client/connect-string.js";

const TIMEOUT_MS = 10_000;
const OWN_TIMEOUT_MS = 20_000;
const SESSION_MS = 6_000;

/** @param connect as in `zookeeper.connect`; its chroot need not exist. @returns what is wrong, in words; null if it can be used */
export async function checkZooKeeper(world: World, connect: string): Promise<string | null> {
  const given = readConnectString(connect);
  if ("wrong" in given) return given.wrong;
  const session = connectZooKeeper(world, { ...given, chroot: "", sessionMs: SESSION_MS, inFlightMax: 1 });
  const wrong = await checkSession(world.clock, session);
  await session.close();
  return wrong;
}

/** The same for a new session. @param own a server that was just started here: it may need longer, and there is nothing to advise */
export async function checkSession(clock: Clock, session: ZooKeeper, own = false): Promise<string | null> {
  return (await whyUnconnected(clock, session, own)) ?? (await whyTooOld(session));
}

function whyUnconnected(clock: Clock, session: ZooKeeper, own: boolean): Promise<string | null> {
  const advice = own ? "" : ": start ZooKeeper, or omit the option";
  return new Promise((resolve) => {
    const late = clock.after(own ? OWN_TIMEOUT_MS : TIMEOUT_MS, () =>
      resolve(`${session.awaits ?? "it does not respond"}${advice}`),
    );
    const look = (): void => {
      if (session.state !== "connected") return;
      late.cancel();
      resolve(null);
    };
    session.onState(look);
    look();
  });
}

async function whyTooOld(session: ZooKeeper): Promise<string | null> {
  const answer = await session.watch("/", "persistent");
  return !answer.ok && answer.error === "unimplemented"
    ? "ZooKeeper is older than 3.6 and has no persistent watches: use a newer version, or omit the option"
    : null;
}
