import { expect, test } from "vitest";
import { serveFeed } from "../../../src/controller/quorum/metadata-feed-server.js";
import { MetadataStateMachine } from "../../../src/controller/quorum/metadata-state-machine.js";
import { decodeCall, encodeCall } from "../../../src/controller/coordination/calls/envelope.js";
import { FEED } from "../../../src/controller/coordination/broker-controller-messages.js";
import { FullMetadataPush } from "../../../src/testing/lab/nodes/full-metadata-push.js";
import { ClusterImage } from "../../../src/controller/metadata/image-implementation.js";
import type { FeedMessage } from "../../../src/controller/metadata/stream-to-brokers.js";
import { encodeBatch } from "../../../src/controller/metadata/records.js";
import { TestNet } from "../../controller/quorum/world.js";

test("a broker that is up to date is still sent the full metadata", async () => {
  const net = new TestNet();
  const controller = net.node("c").world;
  const machine = new MetadataStateMachine(
    controller,
    () => [],
    () => undefined,
    () => undefined,
  );
  const payload = encodeBatch([{ kind: "cluster", clusterId: "c1" }], ClusterImage.empty);
  machine.apply({ index: 1, term: 1, kind: "data", payload });
  serveFeed(controller, machine);
  net.open.add("c:1");

  const feeds = new FullMetadataPush(net.node("b").world.rpc);
  const received: FeedMessage[] = [];
  const stream = feeds.open({ host: "c", port: 1 }, FEED);
  stream.onMessage((bytes) => void received.push(decodeCall<FeedMessage>(bytes).message));
  stream.send(encodeCall(0, { kind: "follow", from: machine.image.position, clusterId: "c1" }));
  await net.run(10);
  expect(received.map(({ kind }) => kind)).toEqual(["current"]);
  feeds.takeWhole("c1");
  await net.run(10);
  expect(received.map(({ kind }) => kind)).toContain("snapshot");
});
