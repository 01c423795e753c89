/** `kontiki produce` while many partitions fail, in virtual time. */
import { expect, onTestFinished, test } from "vitest";
import { KafkaClient } from "../../src/client/cluster/kafka-client.js";
import { ERROR_CODES } from "../../src/protocol/wire/errors.js";
import { ProduceRequest, ProduceResponse } from "../../src/protocol/wire/messages/00-produce.js";
import { MetadataRequest, MetadataResponse } from "../../src/protocol/wire/messages/03-metadata.js";
import { InitProducerIdRequest, InitProducerIdResponse } from "../../src/protocol/wire/messages/22-init-producer-id.js";
import { produce } from "../../src/tools/records/produce.js";
import { LiveSimulation } from "../testing/sim-host/live-simulation.js";
import { answering, fakeBroker } from "./fake-broker.js";

test("retries are noted every ten seconds, however many partitions fail", async () => {
  const sim = new LiveSimulation();
  onTestFinished(() => sim.close());
  const world = sim.world("n1");
  const healedMs = sim.nowMs + 15_000;
  const broker = await fakeBroker(world, [
    answering(MetadataRequest, MetadataResponse, () => ({
      brokers: [{ nodeId: 1, host: "127.0.0.1", port: broker.port, rack: null }],
      topics: [{ name: "t", partitions: [0, 1, 2].map((partitionIndex) => ({ partitionIndex, leaderId: 1 })) }],
    })),
    answering(InitProducerIdRequest, InitProducerIdResponse, () => ({ producerId: 7n, producerEpoch: 0 })),
    answering(ProduceRequest, ProduceResponse, () => {
      const errorCode = sim.nowMs < healedMs ? ERROR_CODES.NOT_ENOUGH_REPLICAS : 0;
      return { responses: [{ name: "t", partitionResponses: [0, 1, 2].map((index) => ({ index, errorCode })) }] };
    }),
  ]);
  const client = await KafkaClient.connect(world, [{ host: "127.0.0.1", port: broker.port }], 30_000);
  async function* input() {
    yield await Promise.resolve(Buffer.from(Array.from({ length: 20 }, (_, i) => `${i}:value\n`).join("")));
  }
  const notes: string[] = [];
  await produce(client, "t", input(), { keySeparator: ":", note: (text) => notes.push(text) });
  client.close();
  await broker.close();
  expect(notes.filter((text) => text.includes("trying again"))).toHaveLength(2);
});
