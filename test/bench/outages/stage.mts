/** A cluster of either system with one topic, the faults that it undergoes, and a ledger of what it has acknowledged. */
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type * as BuildBatch from "../../../src/protocol/records/build-batch.js";
import type * as SupportedApis from "../../../src/protocol/wire/supported-apis.js";
import { hasExited } from "../../launch.mjs";
import { retryUntil } from "../../wait.mjs";
import { DIST, type Nodes } from "../lib/processes.mjs";
import { Link } from "../lib/raw-client.mjs";
import { LIMIT_MS, type Layout, type Outcome, type System } from "./cases.mts";

const require = createRequire(import.meta.url);
const { buildBatch } = require(join(DIST, "protocol/records/build-batch.js")) as typeof BuildBatch;
const { messagesOf } = require(join(DIST, "protocol/wire/supported-apis.js")) as typeof SupportedApis;

/** The last versions that name topics. */
const VERSIONS = { Produce: 9, Fetch: 12, ListOffsets: 5, Metadata: 9, CreateTopics: 5, DeleteRecords: 2 };
type Api = keyof typeof VERSIONS;
type RequestOf<Name extends Api> = Parameters<SupportedApis.Messages<Name>["request"]["write"]>[1];

const TOPIC = "orders";
const CONTROLLER = 4;
/** Three brokers have an HTTP port each, which they take from the ports of nodes 4 to 6. */
export const PORT_SETS = 6;
/** Kontiki's defaults, which Kafka gets too. With its own 9 s and 2 s, some rows would measure only those timeouts. */
const SESSION_MS = 3_000;
const HEARTBEAT_MS = 500;
const SETUP_TIMEOUT_MS = 90_000;
const REQUEST_TIMEOUT_MS = 5_000;
const TOPIC_ALREADY_EXISTS = 36;

const succeeds = (attempt: Promise<unknown>): Promise<boolean> =>
  attempt.then(
    () => true,
    () => false,
  );

export class Stage {
  readonly #system: System;
  readonly #nodes: Nodes;
  readonly #layout: Layout;
  readonly #brokers: readonly number[];
  readonly #acknowledged: { readonly value: string; readonly offset: bigint }[] = [];
  #deletedCount = 0;

  constructor(system: System, nodes: Nodes, layout: Layout) {
    this.#system = system;
    this.#nodes = nodes;
    this.#layout = layout;
    this.#brokers = [1, 2, 3].slice(0, layout.brokers);
  }

  /** Starts the cluster, and creates the topic on all brokers, with broker 1 as its leader. */
  async begin(): Promise<void> {
    const ids = this.#layout.isCombined ? this.#brokers : [...this.#brokers, CONTROLLER];
    for (const id of ids) this.#nodes.overrides.set(id, this.#settings(id));
    await Promise.all(ids.map((id) => this.#nodes.format(id)));
    this.start(...ids);
    await this.untilReady(...this.#brokers);
    const isLax = this.#layout.isLax === true && this.#system === "kontiki";
    await this.createTopic(TOPIC, 1, isLax ? [{ name: "kontiki.acks.durable", value: "false" }] : []);
    await this.untilIsr(this.#brokers);
  }

  #settings(id: number): Record<string, string | number> {
    const { isCombined, brokers, minIsr } = this.#layout;
    const voters = isCombined ? this.#brokers : [CONTROLLER];
    const controllerAt = (voter: number) => `127.0.0.1:${this.#nodes.controllerPorts[voter - 1]}`;
    const roles = [
      ...(id === CONTROLLER ? [] : [["broker", `PLAINTEXT://${this.#address(id)}`]]),
      ...(voters.includes(id) ? [["controller", `CONTROLLER://${controllerAt(id)}`]] : []),
    ];
    const hasHttp = this.#system === "kontiki" && id !== CONTROLLER;
    return {
      "process.roles": roles.map(([role]) => role).join(),
      listeners: roles.map(([, listener]) => listener).join(),
      "advertised.listeners": roles[0]?.[1] ?? "",
      "controller.quorum.voters": voters.map((voter) => `${voter}@${controllerAt(voter)}`).join(),
      "default.replication.factor": brokers,
      "offsets.topic.replication.factor": brokers,
      "transaction.state.log.replication.factor": brokers,
      "min.insync.replicas": minIsr,
      "transaction.state.log.min.isr": minIsr,
      "broker.session.timeout.ms": SESSION_MS,
      "broker.heartbeat.interval.ms": HEARTBEAT_MS,
      ...(hasHttp && { "kontiki.http.listener": this.#httpAddress(id) }),
    };
  }

  #address = (id: number) => `127.0.0.1:${this.#nodes.ports[id - 1]}`;
  #httpAddress = (id: number) => this.#address(id + 3);

  #running(): number[] {
    return this.#brokers.filter((id) => {
      const child = this.#nodes.children.get(id);
      return child !== undefined && !hasExited(child);
    });
  }

  /** Kafka accepts connections before it serves them, so a request to a starting broker waits or times out. */
  async #ask<Name extends Api>(id: number, name: Name, body: RequestOf<Name>) {
    const { request, response } = messagesOf(name);
    const link = await Link.to(this.#address(id));
    link.socket.setTimeout(REQUEST_TIMEOUT_MS, () => link.socket.destroy());
    return link.ask(request, response, VERSIONS[name], body).finally(() => link.socket.destroy());
  }

  /** Asks all running brokers until one succeeds. That finds the leader without waiting for metadata. */
  async #onAnyBroker<T>(what: string, attempt: (id: number) => Promise<T | null>, timeoutMs = SETUP_TIMEOUT_MS) {
    const done = new AbortController();
    const poll = (id: number) =>
      retryUntil(timeoutMs, what, () => {
        if (done.signal.aborted) throw Object.assign(new Error("another broker has succeeded"), { isFinal: true });
        return attempt(id);
      });
    try {
      return await Promise.any(this.#running().map(poll));
    } catch (cause) {
      throw new Error(`timed out after ${timeoutMs} ms: ${what}`, { cause });
    } finally {
      done.abort();
    }
  }

  // ---- Nodes and their disks

  /** Does not wait. A node that rejects its directory and exits is an outcome, not an error. */
  start(...ids: number[]): void {
    for (const id of ids) void succeeds(this.#nodes.launch(id));
  }

  /** Shuts the nodes down cleanly, in this order. */
  async stop(...ids: number[]): Promise<void> {
    for (const id of ids) {
      const timeout = sleep(SETUP_TIMEOUT_MS, "timed out", { ref: false });
      if (await Promise.race([this.#nodes.kill(id, "SIGTERM"), timeout]))
        throw new Error(`node ${id} does not shut down`);
    }
  }

  kill(id: number): Promise<void> {
    return this.#nodes.kill(id, "SIGKILL");
  }

  /** Kontiki recognizes a reboot by the boot id. The page cache survives, so neither system loses unsynced data. */
  async cutPower(...ids: number[]): Promise<void> {
    await Promise.all(ids.map((id) => this.kill(id)));
    for (const file of ids.map((id) => this.path(id, "boot-id")).filter(existsSync))
      writeFileSync(file, "00000000-0000-4000-8000-000000000000");
  }

  emptyDisk(id: number): Promise<void> {
    return this.#nodes.format(id);
  }

  path(id: number, ...names: string[]): string {
    return join(this.#nodes.data, `node-${id}`, ...names);
  }

  /** Returns a function that gives these files their present content again, or removes those that do not exist yet. */
  remember(id: number, ...names: string[]): () => void {
    const files = names.map((name) => this.path(id, name));
    const saved = files.map((file) => ({ file, bytes: existsSync(file) ? readFileSync(file) : null }));
    return () => {
      for (const { file, bytes } of saved)
        if (bytes === null) rmSync(file, { force: true });
        else writeFileSync(file, bytes);
    };
  }

  /** Kafka has no readiness endpoint. It is ready once it serves clients, and lists itself. */
  async #isReady(id: number): Promise<boolean> {
    if (this.#system === "kontiki")
      return (await fetch(`http://${this.#httpAddress(id)}/ready`, { headers: { connection: "close" } })).ok;
    const { brokers } = await this.#ask(id, "Metadata", { topics: [] });
    return brokers.some(({ nodeId }) => nodeId === id);
  }

  async untilReady(...ids: number[]): Promise<void> {
    for (const id of ids) await retryUntil(SETUP_TIMEOUT_MS, `node ${id} is ready`, () => this.#isReady(id), 100);
  }

  /** Returns whether the node becomes ready within the limit, and does not exit first. */
  async becomesReady(id: number): Promise<boolean> {
    const hasSettled = async () => !this.#running().includes(id) || this.#isReady(id);
    return (await succeeds(retryUntil(LIMIT_MS, "ready", hasSettled, 100))) && this.#running().includes(id);
  }

  /** Waits until all running brokers report this ISR. */
  async untilIsr(ids: readonly number[], timeoutMs = SETUP_TIMEOUT_MS): Promise<void> {
    const hasIsr = async (id: number) => {
      const { topics } = await this.#ask(id, "Metadata", { topics: [{ name: TOPIC }], allowAutoTopicCreation: false });
      return topics[0]?.partitions[0]?.isrNodes.toSorted().join() === ids.join();
    };
    const allAgree = async () => (await Promise.all(this.#running().map(hasIsr))).every(Boolean);
    await retryUntil(timeoutMs, `the ISR is ${ids.join()}`, allAgree, 100);
  }

  /** For the last broker, when no other is left to ask. */
  async untilSessionExpires(): Promise<void> {
    await sleep(1.5 * SESSION_MS);
  }

  // ---- Records

  async createTopic(name: string, partitions: number, configs: { name: string; value: string }[] = []): Promise<void> {
    const assignments = Array.from({ length: partitions }, (_, i) => ({ partitionIndex: i, brokerIds: this.#brokers }));
    const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs }];
    await retryUntil(SETUP_TIMEOUT_MS, `${name} is created`, async () => {
      const [result] = (await this.#ask(1, "CreateTopics", { topics, timeoutMs: REQUEST_TIMEOUT_MS })).topics;
      if (result?.errorCode === 0 || result?.errorCode === TOPIC_ALREADY_EXISTS) return true;
      throw new Error(result?.errorMessage ?? "no result");
    });
  }

  /** Writes one record with acks=all to each of the first partitions, and returns the result of partition 0. */
  produce(value: string, name = TOPIC, partitions = 1, timeoutMs = SETUP_TIMEOUT_MS) {
    const records = buildBatch([{ key: null, value: Buffer.from(value), timestamp: Date.now() }]);
    const topicData = [{ name, partitionData: Array.from({ length: partitions }, (_, index) => ({ index, records })) }];
    const request = { transactionalId: null, acks: -1, timeoutMs: REQUEST_TIMEOUT_MS, topicData };
    const attempt = async (id: number) => {
      const results = (await this.#ask(id, "Produce", request)).responses[0]?.partitionResponses ?? [];
      return results.every(({ errorCode }) => errorCode === 0) ? (results[0] ?? null) : null;
    };
    return this.#onAnyBroker(`a write to ${name}`, attempt, timeoutMs);
  }

  /** Adds records to the ledger, each in a batch of its own. */
  async write(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      const value = `record-${this.#acknowledged.length};`;
      this.#acknowledged.push({ value, offset: (await this.produce(value)).baseOffset });
    }
  }

  async deleteOldest(count: number): Promise<void> {
    const partitions = [{ partitionIndex: 0, offset: this.#acknowledged[count]?.offset ?? -1n }];
    await this.#onAnyBroker("DeleteRecords", async (id) => {
      const request = { topics: [{ name: TOPIC, partitions }], timeoutMs: REQUEST_TIMEOUT_MS };
      return (await this.#ask(id, "DeleteRecords", request)).topics[0]?.partitions[0]?.errorCode === 0;
    });
    this.#deletedCount = count;
  }

  /** Returns the whole log, which fits into one response. */
  async #read(id: number): Promise<Buffer | null> {
    const earliest = [{ name: TOPIC, partitions: [{ partitionIndex: 0, timestamp: -2n }] }];
    const start = (await this.#ask(id, "ListOffsets", { replicaId: -1, topics: earliest })).topics[0]?.partitions[0];
    if (start?.errorCode !== 0) return null;
    const partitions = [{ partition: 0, fetchOffset: start.offset, partitionMaxBytes: 1 << 24 }];
    const request = { maxWaitMs: 0, minBytes: 0, maxBytes: 1 << 24, topics: [{ topic: TOPIC, partitions }] };
    const result = (await this.#ask(id, "Fetch", request)).responses[0]?.partitions[0];
    const log = Buffer.from(result?.records ?? []);
    return log.includes("resumed;") ? log : null; // A new leader's high watermark may lag.
  }

  /**
   * Runs the last step of an outage, and measures from its beginning until a write is acknowledged. The records are
   * compared only when all running brokers are in sync, because a replica that returns later could still restore them.
   */
  async measure(lastStep: () => void | Promise<void>): Promise<Outcome> {
    const beganMs = performance.now();
    await lastStep();
    const leftMs = beganMs + LIMIT_MS - performance.now();
    if (!(await succeeds(this.produce("resumed;", TOPIC, 1, leftMs)))) return null;
    const resumeMs = Math.round(performance.now() - beganMs);
    await succeeds(this.untilIsr(this.#running(), LIMIT_MS));
    const log = await this.#onAnyBroker("reading the log", (id) => this.#read(id));
    const isStored = this.#acknowledged.map(({ value }) => log.includes(value));
    const lost = isStored.slice(this.#deletedCount).filter((stored) => !stored).length;
    return { resumeMs, lost, undeleted: isStored.slice(0, this.#deletedCount).filter(Boolean).length };
  }
}
