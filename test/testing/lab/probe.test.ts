/**
 * The probe in simulated time. The gaps that it measures must reflect the cluster's availability, not a single broker's
 * behavior.
 */
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { once } from "node:events";
import { afterEach, beforeEach, expect, test } from "vitest";
import { processAtPort } from "../../../src/platform/host/network/process-tcp-stats.js";
import { ProduceRequest, ProduceResponse } from "../../../src/protocol/wire/messages/00-produce.js";
import { MetadataRequest, MetadataResponse } from "../../../src/protocol/wire/messages/03-metadata.js";
import { LeaderSearch } from "../../../src/testing/lab/compare/probe/leader-search.js";
import { SinglePartitionProducer } from "../../../src/testing/lab/compare/probe/single-partition-producer.js";
import { answering, fakeBroker } from "../../cli/fake-broker.js";
import { LiveSimulation } from "../sim-host/live-simulation.js";

const NOT_LEADER_OR_FOLLOWER = 6;

let sim: LiveSimulation;
beforeEach(() => void (sim = new LiveSimulation()));
afterEach(() => sim.close());

/** A mock broker's state. The leader's id also serves as the leader epoch. */
interface State {
  leader: number;
  isFrozen: boolean;
  refuses: boolean;
  /** Records with acks=all wait for a follower. */
  waits: boolean;
  produced: number;
}

async function start() {
  const world = sim.world("here");
  const state = (): State => ({ leader: 1, isFrozen: false, refuses: false, waits: false, produced: 0 });
  const states = [state(), state(), state()] as const;
  const addresses = new Map<number, { host: string; port: number }>();
  for (const [i, own] of states.entries()) {
    const { port } = await fakeBroker(world, [
      answering(MetadataRequest, MetadataResponse, ({ topics }) => {
        const led = { leaderId: own.leader, leaderEpoch: own.leader };
        const partitions = [{ errorCode: 0, partitionIndex: 0, ...led, replicaNodes: [], isrNodes: [] }];
        const described = (topics ?? []).map(({ name }) => ({ errorCode: 0, name, partitions }));
        return own.isFrozen ? null : { brokers: [], topics: described };
      }),
      answering(ProduceRequest, ProduceResponse, async ({ acks }) => {
        own.produced++;
        if (own.waits && acks === -1) await sim.sleep(5_000);
        const errorCode = own.refuses || own.leader !== i + 1 ? NOT_LEADER_OR_FOLLOWER : 0;
        return own.isFrozen ? null : { responses: [{ partitionResponses: [{ index: 0, errorCode, baseOffset: 0n }] }] };
      }),
    ]);
    addresses.set(i + 1, { host: "127.0.0.1", port });
  }
  const brokers = new LeaderSearch(world, addresses);
  const write = async (acks: -1 | 1) => {
    const writer = new SinglePartitionProducer(world, brokers, { topic: "written", partition: 0, acks, everyMs: 20 });
    writer.start();
    await sim.until("a record is acknowledged", () => writer.acknowledged.length > 0);
    return writer;
  };
  return { states, write };
}

test.each([
  ["is frozen", { isFrozen: true }],
  ["is cut off, refuses records and still names itself", { refuses: true }],
])("a new leader is used as soon as one broker reports it, while the old leader %s", async (_, fault) => {
  const { states, write } = await start();
  const writer = await write(-1);
  Object.assign(states[0], fault);
  await sim.sleep(1_000);
  states[1].leader = 2;
  await sim.until("the new leader acknowledges", () => writer.acknowledged.at(-1)?.by === 2, 50);
  expect(states[0].produced).toBeLessThan(120); // the probe backs off after each rejection
  await writer.stop();
});

test("a pending request does not delay other requests to the same broker", async () => {
  const { states, write } = await start();
  const [waiting, other] = [await write(-1), await write(1)];
  states[0].waits = true;
  const before = other.acknowledged.length;
  await sim.sleep(1_000);
  expect(other.acknowledged.length - before).toBeGreaterThan(30);
  await Promise.all([waiting.stop(), other.stop()]);
});

test.runIf(process.platform === "linux")("a connection is identified by both of its ports", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const client = connect(port, "127.0.0.1");
  const [[accepted]] = (await Promise.all([once(server, "connection"), once(client, "connect")])) as [
    [Socket],
    unknown,
  ];
  const owners = [port, port + 1].map((toPort) => processAtPort(client.localPort ?? 0, [process.pid], toPort));
  for (const socket of [client, accepted]) socket.destroy();
  server.close();
  expect(owners).toEqual([process.pid, null]);
});
