/**
 * When `kontiki produce` is stopped while a response is pending, it exits promptly and reports the known outcome of
 * each line.
 */
import { afterAll, expect, test } from "vitest";
import { KafkaClient } from "../../src/client/cluster/kafka-client.js";
import { produce } from "../../src/tools/records/produce.js";
import { ProduceRequest, ProduceResponse } from "../../src/protocol/wire/messages/00-produce.js";
import { MetadataRequest, MetadataResponse } from "../../src/protocol/wire/messages/03-metadata.js";
import { InitProducerIdRequest, InitProducerIdResponse } from "../../src/protocol/wire/messages/22-init-producer-id.js";
import { LiveSimulation } from "../testing/sim-host/live-simulation.js";
import { answering, fakeBroker } from "./fake-broker.js";

const SOON_MS = 1_500;
const sim = new LiveSimulation();
const world = sim.world("n1");
afterAll(() => sim.close());

/**
 * @param answers the number of batches acknowledged before the stop, or null to stop during InitProducerId. The pending
 * Produce response arrives after `afterMs`, or never if that is 0.
 */
async function stopped(
  answers: number | null,
  afterMs = 0,
): Promise<{ readonly message: string; readonly ms: number }> {
  let stop = () => undefined as void;
  const stopping = new Promise<void>((resolve) => (stop = resolve));
  let stoppedAtMs = Infinity;
  const stopNow = () => {
    stoppedAtMs = sim.nowMs;
    stop();
    return null;
  };
  let batches = 0;
  const broker = await fakeBroker(world, [
    answering(MetadataRequest, MetadataResponse, () => ({
      brokers: [{ nodeId: 1, host: "127.0.0.1", port: broker.port, rack: null }],
      clusterId: "c",
      controllerId: 1,
      topics: [
        {
          errorCode: 0,
          name: "t",
          partitions: [{ errorCode: 0, partitionIndex: 0, leaderId: 1, replicaNodes: [1], isrNodes: [1] }],
        },
      ],
    })),
    answering(InitProducerIdRequest, InitProducerIdResponse, () =>
      answers === null ? stopNow() : { errorCode: 0, producerId: 7n, producerEpoch: 0 },
    ),
    answering(ProduceRequest, ProduceResponse, async () => {
      if (batches++ === answers) {
        stopNow();
        if (afterMs === 0) return null;
        await world.clock.sleep(afterMs);
      }
      return {
        responses: [{ name: "t", partitionResponses: [{ index: 0, errorCode: 0, baseOffset: 0n }] }],
      };
    }),
  ]);
  const client = await KafkaClient.connect(world, [{ host: "127.0.0.1", port: broker.port }], 30_000);
  const input = async function* () {
    yield await Promise.resolve(Buffer.from("one\ntwo\n"));
    while (batches === 0) await world.clock.sleep(10);
    await world.clock.sleep(10);
    yield Buffer.from("three\n");
    await new Promise<never>(() => undefined);
  };
  try {
    const fault = await produce(client, "t", input(), { keySeparator: null, stop: stopping }).catch(
      (error: Error) => error,
    );
    return { message: fault instanceof Error ? fault.message : fault.text, ms: sim.nowMs - stoppedAtMs };
  } finally {
    client.close();
    await broker.close();
  }
}

test.each([
  ["nothing was sent yet", null, 0, "no line was written"],
  ["the first lines are under way", 0, 0, "lines 1-2 may or may not have been written, no other line was"],
  ["later ones are", 1, 0, "lines 1-2 were written, line 3 may or may not have been, no other line was"],
  ["the answer comes a moment later", 1, 300, "lines 1-3 were written, nothing from line 4 on"],
])("%s", async (_, answers, afterMs, known) => {
  const { message, ms } = await stopped(answers, afterMs);
  expect(message).toBe(`stopped\n  ${known}`);
  expect(ms).toBeLessThan(SOON_MS);
});
