/** What Helm's hooks run around an upgrade: once, interrupted and repeated, and with an unhealthy cluster. */
import { Command } from "../../../src/cli/command.js";
import { expect, onTestFinished, test, vi } from "vitest";
import { scaleCommand } from "../../../src/cli/commands/scale.js";
import { allowsRollingRestart, type Health } from "../../../src/tools/scale/rolling-restart-safety-check.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { isQuorumDown, lastingPresence, presenceOf } from "../../../src/tools/scale/detect-cluster.js";
import { scale, type ScaleOptions } from "../../../src/tools/scale/scale.js";
import { RESTORE_MARKER } from "../../../src/tools/cluster/detect-unfinished-restore.js";
import { status } from "../../../src/tools/cluster/status.js";
import { createTopic } from "../../../src/tools/cluster/topics.js";
import { drainBrokers } from "../../../src/tools/reassign/drain.js";
import { configValues, incrementalAlterConfigs } from "../../../src/client/admin/configs.js";
import { DiskCluster } from "../../broker/replication/disks/stage.js";
import { BROKER_PORT } from "../../../src/testing/simulator/cluster/node.js";
import type { Run } from "../../../src/testing/simulator/run-types.js";
import type { SimWorld } from "../../../src/testing/sim-host/sim-world.js";
import { type Connection, type Network, NetworkFault } from "../../../src/platform/world/network.js";
import { operated, plan, producer, shape } from "../../cli/operated.js";

test("a cluster counts as absent only if every address indicates that", () => {
  expect(presenceOf(["nameless", "nameless"])).toBe("absent");
  expect(presenceOf(["nameless", "refused"])).toBe("down");
  for (const silent of ["unresolved", "timed-out", "unreachable", "reset", null] as const)
    expect(presenceOf(["refused", silent]), String(silent)).toBe("there");
});

const well = (id: number) => ({ id, state: "up" as const });
const down = (id: number) => ({ id, state: "down" as const });
const voter = (id: number, isAway = false) => ({
  id,
  directory: "",
  role: "voter" as const,
  end: 9,
  lag: 0,
  caughtUpMsAgo: isAway ? 60_000 : 10,
});

test("a rolling restart with a missing node is allowed only if it replaces that node first", () => {
  const combined = { voters: [0, 1, 2], brokers: [0, 1, 2] };
  const one = (away: number, more: Partial<Health> = {}): Health => ({
    problems: ["something"],
    brokers: [0, 1, 2].map((id) => (id === away ? down(id) : well(id))),
    quorum: { members: [0, 1, 2].map((id) => voter(id, id === away)) },
    unhealthy: [{ leader: 1, isr: [0, 1, 2].filter((id) => id !== away), replicas: [0, 1, 2] }],
    ...more,
  });
  expect([0, 1, 2].map((away) => allowsRollingRestart(one(away), combined))).toEqual([false, false, true]);
  // node 0 is being removed anyway
  expect(allowsRollingRestart(one(0), { voters: [1, 2], brokers: [1, 2] })).toBe(true);
  expect(allowsRollingRestart(one(2, { quorum: null }), combined)).toBe(true); // the brokers show which node is missing
  expect(allowsRollingRestart(one(2, { quorum: null }), { voters: [7], brokers: [0, 1, 2] })).toBe(false);
  expect(allowsRollingRestart(one(2, { unhealthy: [{ leader: 1, isr: [1, 2], replicas: [0, 1, 2] }] }), combined)).toBe(
    false,
  ); // node 0 is up, but still catching up
  // broker 100 has not been added yet
  expect(allowsRollingRestart(one(2), { voters: [0, 1, 2], brokers: [0, 1, 2, 100] })).toBe(true);
  expect(
    allowsRollingRestart(one(2, { brokers: [well(0), well(1), down(2), well(100)] }), {
      voters: [0, 1, 2],
      brokers: [0, 1, 2, 100],
    }),
  ).toBe(false); // another set of nodes is restarted at the same time
  expect(allowsRollingRestart({ ...one(9), brokers: [well(0), well(1), well(2)] }, combined)).toBe(false); // something is wrong, and no node is missing
  expect(allowsRollingRestart({ ...one(9), problems: [] }, combined)).toBe(true);
});

const SLOW = { everyMs: 1_000 };
const where = (world: SimWorld, run: Run) =>
  [world, () => KafkaClient.connect(world, run.cluster.bootstrap, 30_000), run.cluster.bootstrap] as const;
const options = (ids: readonly number[], more: Partial<ScaleOptions> = {}): ScaleOptions => ({
  voters: ids,
  brokers: ids,
  throttle: null,
  waitMs: 30_000,
  force: false,
  note: () => undefined,
  ...more,
});
const firstLine = ({ text }: { readonly text: string }) => text.split("\n")[0]; // notes about topics follow
const said = (result: Promise<{ readonly text: string }>) =>
  result.then(
    ({ text }) => text,
    (error: unknown) => String(error),
  );

test("scaling from four nodes to three and back survives an interruption, and drains only the leaving node", async () => {
  const topics = [
    { name: "t", partitions: 6, replicas: 2, configs: {} },
    { name: "single", partitions: 4, replicas: 1, configs: {} },
  ];
  await operated(
    plan("scale four three four", 4, { topics, clients: [producer("t", SLOW), producer("single", SLOW)] }, 110_000),
    async (client, world, run) => {
      const here = where(world, run);
      const other = run.sim.machine("cut off").start({ name: "cut off" }).world({ role: "operator" });
      other.clock.soon(() =>
        other.own(
          scale(...where(other, run), "before", options([1, 2, 3], { throttle: 10_000 })).then(() => undefined),
          "a hook",
        ),
      );
      await world.clock.sleep(6_000);
      run.sim.machine("cut off").crash();
      expect((await shape(client)).cordoned).toEqual([4]);

      expect((await scale(...here, "before", options([1, 2, 3]))).text).toBe(
        "ready for the change: 1 broker (4) drained; voter 4 removed",
      );
      expect((await shape(client)).held[3]).toBe(0);
      run.cluster.node(4).stop();
      expect(firstLine(await scale(...here, "after", options([1, 2, 3])))).toBe("3 voters, 3 brokers; unregistered: 4");
      expect(firstLine(await scale(...here, "after", options([1, 2, 3])))).toBe("3 voters, 3 brokers");
      expect(await said(scale(...here, "before", options([1, 2, 3])))).toBe("ready for the change: no node leaves");

      expect((await scale(...here, "before", options([1, 2, 3, 4]))).text).toBe("ready for the change: no node leaves");
      run.cluster.node(4).start();
      expect(firstLine(await scale(...here, "after", options([1, 2, 3, 4])))).toBe("4 voters, 4 brokers");
      expect((await shape(client)).cordoned).toEqual([]); // node 4 was drained earlier, and is no longer cordoned

      // `kubectl apply` has already started the change
      const started = { ...options([1, 2, 3, 4]), voters: [1, 2, 3], isSameRevision: true };
      expect((await scale(...here, "before", started)).text).toBe("ready for the change: voter 4 removed");
      expect(firstLine(await scale(...here, "after", options([1, 2, 3, 4])))).toBe("4 voters, 4 brokers");
    },
  );
});

test("scale removes its own cordon, and keeps an operator's", async () => {
  const stage = await DiskCluster.make(3, {});
  onTestFinished(() => stage.end());
  await stage.create("t", 3, 1);
  await stage.withClient(3, async (client) => {
    const { connectOptions: reach, address } = client;
    const notes: string[] = [];
    const change = (when: "before" | "after", brokers: number[]) => {
      const wanted = options([1, 2, 3], { brokers, note: (text) => notes.push(text) });
      return scale(reach, () => KafkaClient.connect(reach, [address], 30_000), [address], when, wanted);
    };
    const key = "cordoned.log.dirs";
    const cordon = async () => (await configValues(client, "broker", ["3"], [key])).get("3")?.get(key);
    await incrementalAlterConfigs(client, [{ type: "broker", name: "3", configs: [[key, "/b"]] }]);
    await change("before", [1, 2]);
    expect((await shape(client)).cordoned).toEqual([3]);
    await expect(createTopic(client, "wide", { partitions: 1, replicas: 3 })).rejects.toThrow("cordoned");
    await change("before", [1, 2, 3]);
    expect(await cordon()).toBe("/b");

    await change("before", [1, 2]);
    await drainBrokers(client, [3]);
    await change("before", [1, 2]);
    for (const when of ["before", "after"] as const) await change(when, [1, 2, 3]);
    expect((await shape(client)).cordoned).toEqual([3]);
    expect(notes.at(-1)).toContain('kept the cordon of broker 3: to uncordon, run "kontiki brokers drain 3 --cancel"');
  });
});

test("a change is rejected if one more failure would stop the cluster, unless it replaces the missing node", async () => {
  await operated(
    plan(
      "scale degraded",
      3,
      { topics: [{ name: "t", partitions: 3, replicas: 3, configs: {} }], clients: [producer("t", SLOW)] },
      120_000,
    ),
    async (client, world, run) => {
      const here = where(world, run);
      const all = [1, 2, 3];
      const stopped = async (id: number) => {
        run.cluster.node(id).stop();
        await world.clock.sleep(15_000);
      };
      await stopped(1);
      const refusal = await said(scale(...here, "before", options(all, { waitMs: 5_000 })));
      expect(refusal).toMatch(
        /the cluster is not healthy enough for this change: broker 1 is down; .*\n {2}nothing was changed/,
      );
      expect(await said(scale(...here, "before", options(all, { force: true })))).toContain("ready for the change");
      const beganMs = world.clock.nowMs();
      const same = { isSameRevision: true };
      expect(await said(scale(...here, "before", options(all, same)))).toBe(
        "this change affects no node: nothing to do",
      );
      // node 1 was already a member, so the hook does not wait for it
      expect(firstLine(await scale(...here, "after", options(all)))).toBe("3 voters, 3 brokers");
      expect(world.clock.nowMs() - beganMs).toBeLessThan(10_000);
      expect(await said(scale(...here, "before", options([1, 2], { ...same, waitMs: 5_000 })))).toMatch(
        /t has 3 replicas|not healthy enough/,
      ); // node 3 was added by hand
      run.cluster.node(1).start();
      // the hook waits until node 1 is back
      expect(await said(scale(...here, "before", options(all)))).toContain("ready for the change");

      await stopped(3);
      const notes: string[] = [];
      expect(
        await said(scale(...here, "before", options(all, { waitMs: 0, note: (text) => notes.push(text) }))),
      ).toContain("ready for the change");
      expect(notes.join("\n")).toMatch(/^broker 3 is down; .*: this change may repair it[^]*kubectl delete pod NAME$/);
      run.cluster.node(3).start();

      expect(await said(scale(...here, "before", options([1])))).toContain(
        "t has 3 replicas of each partition, and only 1 broker would remain (1)",
      );
      expect((await shape(client)).cordoned).toEqual([]);
    },
  );
});

test("a change may repair a cluster that has lost most of its voters", async () => {
  await operated(plan("scale leaderless", 3, { topics: [], clients: [] }, 120_000), async (_, world, run) => {
    const all = [1, 2, 3];
    const votersAt = run.cluster.bootstrap;
    for (const id of [1, 2]) run.cluster.node(id).stop();
    await world.clock.sleep(15_000);
    const change = (more: Partial<ScaleOptions>) =>
      said(scale(...where(world, run), "before", options(all, { waitMs: 5_000, ...more })));
    expect(await change({})).toContain("the cluster is not healthy enough for this change");
    expect(await change({ votersAt })).toMatch(/^the cluster is not bootstrapped yet, or too few voters are running/);
    run.cluster.node(1).start();
    run.cluster.node(2).start();
    await world.clock.sleep(5_000);
  });
});

test("an interrupted restore does not prevent a change", async () => {
  await operated(plan("scale restoring", 1, { topics: [], clients: [] }, 60_000), async (client, world, run) => {
    const configs = [[RESTORE_MARKER.name, RESTORE_MARKER.value]] as const;
    await createTopic(client, "t", { partitions: 1, replicas: 1, configs });
    expect((await status(client)).text).toContain("a restore has not completed");
    expect(await said(scale(...where(world, run), "before", options([1])))).toContain("ready for the change");
  });
});

test("without a cluster there is nothing to do, but a cluster whose only node restarts is present", async () => {
  await operated(plan("scale nobody", 1, { topics: [], clients: [] }, 90_000), async (client, world, run) => {
    const none = [{ host: "kontiki-nodes", port: BROKER_PORT }];
    expect(await scale(world, () => Promise.reject(new Error("not called")), none, "before", options([1]))).toEqual({
      text: "kontiki-nodes does not exist yet: nothing to do",
      data: { presence: "absent" },
    });
    await createTopic(client, "t", { partitions: 3, replicas: 1, configs: [] });
    const node = run.cluster.node(1);
    node.machine.crash(); // the node restarts automatically after a moment
    expect(await lastingPresence(world, run.cluster.bootstrap)).toBe("there");
    node.machine.crash();
    // the hook starts before any broker responds
    expect((await scale(...where(world, run), "after", options([1]))).text).toBe("1 voter, 1 broker");
    node.stop();
    await world.clock.sleep(10_000);
    expect(await said(scale(...where(world, run), "before", options([1])))).toBe(
      "nothing is listening at n1: the cluster is down; continuing, because this change may repair it",
    );
    node.start();
    await world.clock.sleep(5_000);
  });
});

/**
 * A sidecar that accepts every connection. If the node refuses the connection, the sidecar closes it, resets it or
 * stays silent.
 */
function behindMesh({ network, clock, random }: SimWorld, then: "closes" | "resets" | "is silent") {
  const ignore = () => undefined;
  const onFinish = (callback: () => void) => void (then === "closes" && clock.after(50, callback));
  const accepted = { onData: ignore, onEnd: ignore, onFinish, destroy: ignore } as unknown as Connection;
  const connect: Network["connect"] = (address) =>
    network.connect(address).catch((error: unknown) => {
      if (!(error instanceof NetworkFault) || error.code !== "refused") throw error;
      if (then === "resets") throw new NetworkFault("reset", "by the proxy");
      return accepted;
    });
  return { clock, random, network: { connect } as Network };
}

test("behind a service mesh, a cluster is down only if all connections are closed and no node is removed", async () => {
  await operated(plan("scale mesh", 3, { topics: [], clients: [] }, 180_000), async (_, world, run) => {
    const brokers = run.cluster.bootstrap;
    const [mesh, shared] = [behindMesh(world, "closes"), brokers.slice(0, 1)];
    const pods = { brokers, removed: [{ host: "n4", port: BROKER_PORT }] };
    const scaledDown = { brokers: brokers.slice(0, 2), removed: brokers.slice(2) };
    expect(await isQuorumDown(mesh, brokers, pods)).toBe(false);
    for (const id of [1, 2]) run.cluster.node(id).stop();
    await world.clock.sleep(15_000);
    expect(await lastingPresence(mesh, shared, pods)).toBe("there"); // the shared name resolves to a stopped node
    expect(await lastingPresence(mesh, shared, scaledDown)).toBe("there");
    expect(await isQuorumDown(mesh, brokers, pods)).toBe(true);
    expect(await isQuorumDown(mesh, brokers, scaledDown)).toBe(false);
    run.cluster.node(3).stop();
    await world.clock.sleep(40_000);
    const result = scale(
      mesh,
      () => Promise.reject(new Error("not called")),
      shared,
      "before",
      options([1, 2, 3], { pods }),
    );
    expect(await said(result)).toContain("the cluster is down; continuing");
    expect(await lastingPresence(behindMesh(world, "resets"), shared, pods)).toBe("down");
    expect(await lastingPresence(behindMesh(world, "is silent"), shared, pods)).toBe("there");
    for (const id of [1, 2, 3]) run.cluster.node(id).start();
    await world.clock.sleep(10_000);
  });
});

test("scale reads options from environment variables, so that the Helm chart also works with older builds", async () => {
  vi.stubEnv("KONTIKI_REVISION", "a");
  vi.stubEnv("KONTIKI_CURRENT_REVISION", "b");
  vi.stubEnv("KONTIKI_VOTERS_AT", "n{id}:8080");
  const program = new Command();
  scaleCommand(program);
  const [command] = program.commands;
  command?.action(() => undefined);
  await program.parseAsync(["scale", "--before", "--voters", "0-2", "--brokers", "0-2"], { from: "user" });
  expect(command?.opts()).toMatchObject({ revision: "a", currentRevision: "b", votersAt: "n{id}:8080" });
  vi.unstubAllEnvs();
});
