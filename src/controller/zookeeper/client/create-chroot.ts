import type { World } from "../../../platform/world/world.js";
import { type Answer, connectZooKeeper } from "./client.js";
import type { ZooKeeperConfig } from "./session.js";

/** Creates the missing nodes of the chroot, in a separate session: nothing can be created below a chroot that does not exist. Kafka's brokers do so at startup. */
export async function createChroot(world: World, config: ZooKeeperConfig): Promise<Answer<null>> {
  const names = config.chroot.split("/").slice(1);
  if (names.length === 0) return { ok: true, value: null, zxid: 0n };
  const root = connectZooKeeper(world, { ...config, chroot: "" });
  let zxid = 0n;
  try {
    for (let depth = 1; depth <= names.length; depth++) {
      const answer = await root.create(`/${names.slice(0, depth).join("/")}`, new Uint8Array(0));
      if (answer.ok) zxid = answer.zxid;
      else if (answer.error !== "node-exists") return answer;
    }
    return { ok: true, value: null, zxid };
  } finally {
    await root.close();
  }
}
