/**
 * Requests that arrive before a broker has the cluster metadata are delayed, so that clients get no false response: an
 * empty broker list, an unknown topic or a wrong password.
 */
import { afterEach, expect, test, vi } from "vitest";
import { SyncPromise } from "../../../src/platform/base/sync-promise.js";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { RequestAdmission, ADMISSION_MAX_MS } from "../../../src/broker/server/request-admission.js";
import { ALLOW_ALL, type Authorizer } from "../../../src/broker/server/authorizer.js";
import { dispatch, type Arrival } from "../../../src/broker/server/dispatch.js";
import type { Reply } from "../../../src/broker/server/reply.js";
import { noQuotas } from "../../../src/broker/server/quotas/client-quotas.js";
import { RequestTimes } from "../../../src/broker/server/request-latency-histograms.js";
import { ClientMemory } from "../../../src/broker/server/memory/client-memory.js";
import type { BrokerServices } from "../../../src/broker/server/api-handler-dependencies.js";
import { HANDLERS } from "../../../src/broker/server/handler-table.js";
import type { Coordination, SessionState } from "../../../src/controller/coordination/broker-facing-interface.js";
import type { MetadataImage } from "../../../src/controller/metadata/image-interfaces.js";
import { DescribeCoordinationRequest } from "../../../src/protocol/wire/internal/describe-raft-zookeeper-api.js";
import { DescribeEventsRequest } from "../../../src/protocol/wire/internal/describe-events.js";
import { DescribeMetricsRequest } from "../../../src/protocol/wire/internal/describe-metrics.js";
import { ApiVersionsRequest } from "../../../src/protocol/wire/messages/18-api-versions.js";
import { DescribeQuorumRequest } from "../../../src/protocol/wire/messages/55-describe-quorum.js";
import { Simulation } from "../../../src/testing/sim-host/simulation.js";

afterEach(() => void vi.restoreAllMocks());

const SELF = nodeId(1);

/** A broker whose coordination state is controlled by the test. */
class StartingBroker {
  readonly sim = new Simulation({ seed: 1, guarded: false });
  readonly admission: RequestAdmission;
  readonly refused: string[] = [];
  readonly #services: BrokerServices;
  #enter: (state: SessionState) => void = () => undefined;
  #advance: (image: MetadataImage) => void = () => undefined;

  constructor(authorizer: Authorizer = ALLOW_ALL) {
    const world = this.sim.machine("broker").start().world({ role: "broker" });
    const coordination = {
      image: { brokers: () => [], broker: () => null },
      awaits: "no controller is active",
      onSession: (listener: (state: SessionState) => void) => void (this.#enter = listener),
      onImage: (listener: (image: MetadataImage) => void) => void (this.#advance = listener),
    } as unknown as Coordination; // only the members that request admission uses
    this.admission = new RequestAdmission(world, SELF, coordination);
    this.#services = {
      world,
      coordination,
      authorizer,
      admission: this.admission,
      quotas: noQuotas(world.clock),
      memory: new ClientMemory(world),
      times: new RequestTimes(),
      tracing: { recorder: null },
    } as unknown as BrokerServices; // handlers are mocked
  }

  session(state: SessionState): void {
    this.#enter(state);
  }

  /** Publishes metadata with these brokers. `fenced` maps each broker id to its fenced state. */
  learn(fenced: { readonly [id: number]: boolean }): void {
    const brokers = Object.entries(fenced).map(([id, is]) => ({ id: Number(id), fenced: is }));
    const broker = (id: number) => brokers.find((one) => one.id === id) ?? null;
    this.#advance({ brokers: () => brokers, broker } as unknown as MetadataImage);
  }

  /** @returns a function that reports the current state of the request */
  ask(key: number, version: number): () => "waits" | "answered" | "dropped" {
    const header = Buffer.alloc(11); // no client id; no tags where the version is flexible
    header.writeInt16BE(key, 0);
    header.writeInt16BE(version, 2);
    header.writeInt16BE(-1, 8);
    let reply: Reply | null = null;
    const arrival = {
      connection: { gate: null, protocol: "PLAINTEXT", softwareName: "", remoteHost: "client" },
      logRejection: (_facts: unknown, message: string) => void this.refused.push(message),
    } as unknown as Arrival;
    const begun = dispatch(this.#services, header, arrival);
    if ("api" in begun) void begun.reply.then((one) => (reply = one));
    else if (begun instanceof SyncPromise) begun.take((one) => (reply = one));
    else reply = begun;
    return () => (reply === null ? "waits" : reply.drop ? "dropped" : "answered");
  }
}

function answerAll(): void {
  for (const handler of HANDLERS.values()) {
    vi.spyOn(handler, "handle").mockReturnValue({ body: {} });
    vi.spyOn(handler, "reply").mockImplementation(({ drop = false }) => ({
      parts: [],
      release: null,
      drop,
      throttleMs: 0,
    }));
  }
}

const versionOf = (key: number) => Array.from({ length: 20 }, (_, i) => i).find((i) => HANDLERS.get(key)?.speaks(i));
const askAll = (broker: StartingBroker) =>
  new Map(Array.from(HANDLERS.keys(), (key) => [key, broker.ask(key, versionOf(key) ?? 0)]));
const countOf = (asked: ReadonlyMap<number, () => string>, what: string) =>
  [...asked].filter(([, become]) => become() === what).map(([key]) => key);

test("requests wait until the broker's metadata shows it unfenced, except for version and diagnostic APIs", async () => {
  answerAll();
  const broker = new StartingBroker();
  const asked = askAll(broker);
  const diagnostics = [DescribeCoordinationRequest, DescribeMetricsRequest, DescribeEventsRequest];
  const always = [ApiVersionsRequest, DescribeQuorumRequest, ...diagnostics].map(({ key }) => key).sort();
  const settled = () => broker.sim.run(broker.sim.nowMs + 10);
  await settled();
  expect(countOf(asked, "answered").sort()).toEqual(always);
  for (const state of ["registering", "fenced", "lost", "fenced"] as const) broker.session(state);
  broker.learn({ 1: true, 2: false });
  await settled();
  expect(countOf(asked, "answered").sort()).toEqual(always);
  broker.session("active"); // the controller has unfenced the broker, but the metadata arrives separately
  await settled();
  expect(countOf(asked, "answered").sort()).toEqual(always);
  broker.learn({ 1: false, 2: false });
  await settled();
  expect(countOf(asked, "answered")).toHaveLength(HANDLERS.size);
  broker.session("lost");
  expect(countOf(askAll(broker), "answered")).toHaveLength(HANDLERS.size);
  broker.sim.end();
});

test("a waiting client is disconnected after a timeout, or when the broker stops", async () => {
  answerAll();
  const broker = new StartingBroker();
  const early = broker.ask(3, 1);
  await broker.sim.run(broker.sim.nowMs + ADMISSION_MAX_MS - 100);
  const late = broker.ask(3, 1);
  expect([early(), late()]).toEqual(["waits", "waits"]);
  await broker.sim.run(broker.sim.nowMs + 200);
  expect([early(), late()]).toEqual(["dropped", "waits"]);
  expect(broker.refused).toEqual(["connection closed: this broker is not ready"]);
  broker.admission.close();
  await broker.sim.run(broker.sim.nowMs + 10);
  expect(late()).toBe("dropped");
  broker.sim.end();
});

test("a fenced broker responds while other brokers are active, and waits to be unfenced if it is alone", async () => {
  answerAll();
  const broker = new StartingBroker();
  broker.session("active");
  broker.learn({ 1: false, 2: false });
  broker.learn({ 1: true, 2: false });
  expect(broker.ask(3, 1)()).toBe("answered");
  broker.learn({ 1: true, 2: true });
  const asked = broker.ask(3, 1);
  expect(asked()).toBe("waits");
  broker.learn({ 1: false, 2: true });
  await broker.sim.run(broker.sim.nowMs + 10);
  expect(asked()).toBe("answered");
  broker.sim.end();
});

test("quorum requests are not authorized before the ACLs have loaded", () => {
  answerAll();
  const broker = new StartingBroker({ allows: () => false, allowsAny: () => false });
  expect(broker.ask(DescribeQuorumRequest.key, 0)()).toBe("waits");
  broker.sim.end();
});
