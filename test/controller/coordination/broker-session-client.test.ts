/**
 * A broker's session when ZooKeeper assigns the registration epochs. A response that was in flight when the
 * registration ended is ignored.
 */
import { expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { RequestMultiplexer } from "../../../src/controller/coordination/calls/request-multiplexer.js";
import { decodeCall, encodeCall } from "../../../src/controller/coordination/calls/envelope.js";
import type { Membership, SessionPort } from "../../../src/controller/coordination/broker-membership-interface.js";
import { BrokerSessionClient } from "../../../src/controller/coordination/broker-session-client.js";
import type {
  BrokerRequest,
  ControllerResponse,
} from "../../../src/controller/coordination/broker-controller-messages.js";
import { ClusterImage } from "../../../src/controller/metadata/image-implementation.js";
import { TestNet } from "../quorum/world.js";
import { Model } from "./model.js";

/** A membership whose lease never expires, and a controller that responds when the test calls `respond`. */
class Stage {
  readonly net = new TestNet();
  readonly world = this.net.node("b1").world;
  readonly requests: { readonly id: number; readonly message: BrokerRequest }[] = [];
  port: SessionPort | null = null;
  epoch: bigint | null = null;
  readonly session: BrokerSessionClient;
  #receive: (bytes: Uint8Array) => void = () => undefined;

  constructor() {
    const nothing = (): void => undefined;
    const membership: Membership = {
      start: (_, port) => void (this.port = port),
      image: ClusterImage.empty,
      controller: nodeId(9),
      servers: [],
      lease: { sinceMs: 0, ms: Infinity, confirmedMs: -Infinity, undisputedMs: 0 },
      heartbeatMs: null,
      awaits: null,
      isReported: false,
      lag: null,
      registration: (broker) => (this.epoch === null ? null : { ...broker, epoch: this.epoch }),
      onRegistration: nothing,
      onHeartbeat: nothing,
      onSilence: nothing,
      onRedirect: nothing,
      onEnd: nothing,
      registerAgain: () => this.registered(null),
      allocateProducerIds: null,
      leave: () => Promise.resolve(),
      close: nothing,
      inspect: () => ({}),
      report: () => Promise.resolve({ kind: "raft", nodes: [], lanes: [] }),
    };
    this.session = new BrokerSessionClient(this.world, { nodeId: nodeId(1), leaseMs: 3_000 }, membership);
    this.session.start(new Model().registering(1));
  }

  registered(epoch: bigint | null): void {
    this.epoch = epoch;
    this.port?.epochChanged(epoch);
  }

  connect(): void {
    const stream = {
      remote: { host: "c", port: 0 },
      onMessage: (callback: (bytes: Uint8Array) => void) => void (this.#receive = callback),
      onEnd: () => undefined,
      onDrain: () => undefined,
      queuedBytes: () => 0,
      close: () => undefined,
      send: (bytes: Uint8Array) => this.requests.push(decodeCall<BrokerRequest>(bytes)) > 0,
    };
    this.port?.connected(new RequestMultiplexer(this.world, stream, () => undefined));
  }

  async respond(response: ControllerResponse): Promise<void> {
    this.#receive(encodeCall(this.requests.at(-1)?.id ?? 0, response));
    await this.net.run(10);
  }
}

const ALIVE: ControllerResponse = { kind: "heartbeat", fenced: false, safeToStop: false, position: 0n };

test("a registration that ended while its response was in flight grants no lease", async () => {
  const stage = new Stage();
  stage.registered(5n);
  stage.connect();
  await stage.net.run(1);
  stage.session.reportLost([]); // the registration ends: the broker has lost data
  await stage.respond({ kind: "registered", fenced: false });
  expect(stage.session.leased).toBe(false);
  stage.registered(6n); // the controller has not accepted this registration yet
  await stage.net.run(10);
  expect(stage.session.leased).toBe(false);
});

test("a heartbeat of a registration that has ended gives no lease to the next one", async () => {
  const stage = new Stage();
  stage.registered(5n);
  stage.connect();
  await stage.net.run(1);
  await stage.respond({ kind: "registered", fenced: false });
  expect(stage.session.leased).toBe(true);
  expect(stage.requests.at(-1)?.message.kind).toBe("heartbeat");
  stage.session.reportLost([]);
  stage.registered(6n);
  await stage.respond(ALIVE);
  expect(stage.session.leased).toBe(false);
});
