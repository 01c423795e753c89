/** A deposed controller can no longer write, and does not respond from its stale state. */
import { expect, test } from "vitest";
import { nodeId } from "../../../../src/platform/base/branded-id-types.js";
import { ClusterImage } from "../../../../src/controller/metadata/image-implementation.js";
import { claimControl } from "../../../../src/controller/zookeeper/coordination/election.js";
import { CONTROLLER, OWN } from "../../../../src/controller/zookeeper/coordination/paths.js";
import { ZnodeLog } from "../../../../src/controller/zookeeper/coordination/znode-log.js";
import { TreeClient } from "../tree-client.js";

async function elected(client: TreeClient, id: number) {
  const claim = await claimControl(client, nodeId(id), 0);
  if (claim.kind !== "won") throw new Error(`broker ${id} was not elected`);
  const lost: string[] = [];
  const hooks = { onApplied: () => undefined, onLost: (why: string) => void lost.push(why) };
  const log = new ZnodeLog(client, claim.fence, true, hooks);
  log.begin(ClusterImage.empty.with({ position: BigInt(claim.fence.epoch) << 32n }), nodeId(id));
  return { log, lost };
}

const write = (log: ZnodeLog) => log.decide(() => ({ records: [{ kind: "feature-level", level: 1 }], reply: "done" }));
const read = (log: ZnodeLog) => log.decide(() => ({ records: [], reply: "known" }));

test("a deposed controller's reads and writes fail, and it learns that another controller was elected", async () => {
  const client = new TreeClient();
  const old = await elected(client, 1);
  expect(await read(old.log)).toMatchObject({ ok: true, reply: "known" });
  await client.delete(CONTROLLER); // The controller's session expires without the controller noticing.
  const successor = await elected(client, 2);

  expect(await read(old.log)).toMatchObject({ ok: false });
  expect(await write(old.log)).toMatchObject({ ok: false, unknown: true });
  expect(old.lost).toEqual(["another controller has been elected"]);
  expect(client.tree.node(OWN)).toBeUndefined();

  expect(await write(successor.log)).toMatchObject({ ok: true, reply: "done" });
  expect(client.tree.node(OWN)).toBeDefined();
  expect(successor.lost).toEqual([]);
});
