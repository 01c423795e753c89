/** One side of the comparison: a cluster, spoken to with raw requests. */
import net from "node:net";
import { messagesOf } from "../../../../../dist/protocol/wire/supported-apis.js";
import { errorName } from "../../../../../dist/protocol/wire/errors.js";
import { decodeResponse, encodeRequestFrame, FrameSplitter } from "../../../../../dist/protocol/wire/frame.js";
import { until as pollUntil } from "../../../../wait.mjs";

export { errorName };

const PATIENCE_MS = 20_000;
/** What a client asks again after: a topic or a coordinator is new. */
const UNREADY = new Set([
  "COORDINATOR_NOT_AVAILABLE",
  "COORDINATOR_LOAD_IN_PROGRESS",
  "NOT_COORDINATOR",
  "CONCURRENT_TRANSACTIONS",
  "NOT_LEADER_OR_FOLLOWER",
  "LEADER_NOT_AVAILABLE",
  "OFFSET_NOT_AVAILABLE",
  "UNKNOWN_TOPIC_OR_PARTITION",
]);

export const pause = (ms) => new Promise((done) => setTimeout(done, ms));

export const until = (what, holds) => pollUntil(PATIENCE_MS, what, holds, 10);

/** For requests that only set the scene. Repeats one until it succeeds, and returns the part of the response that has the `errorCode`. */
export async function succeed(what, ask) {
  let answer;
  await until(what, async () => {
    answer = await ask();
    const error = errorName(answer.errorCode);
    if (error !== "NONE" && !UNREADY.has(error)) throw new Error(`${what}: ${error} ${answer.errorMessage ?? ""}`);
    return error === "NONE";
  });
  return answer;
}

/** A connection, opened by its first request and by the first after it has ended. */
export class Link {
  #socket = null;
  #waiting = [];

  constructor({ host, port }) {
    this.address = { host, port };
  }

  async ask(name, version, value) {
    const { request, response } = messagesOf(name);
    const parts = encodeRequestFrame(request, version, { correlationId: 1, clientId: "compare" }, value);
    const socket = (this.#socket ??= this.#connect());
    const timer = setTimeout(() => socket.destroy(new Error("no response")), PATIENCE_MS);
    try {
      const frame = await new Promise((resolve, reject) => {
        this.#waiting.push({ resolve, reject: (why) => reject(new Error(`${name}: ${why}`)) });
        socket.write(Buffer.concat(parts));
      });
      return decodeResponse(response, version, frame).body;
    } finally {
      clearTimeout(timer);
    }
  }

  #connect() {
    const socket = net.connect({ ...this.address, noDelay: true });
    const splitter = new FrameSplitter(1 << 26);
    const waiting = (this.#waiting = []);
    let why = "the connection was closed";
    socket.on("data", (chunk) => {
      for (const frame of splitter.push(chunk)) waiting.shift().resolve(frame);
    });
    socket.on("error", (error) => (why = error.message));
    socket.on("close", () => {
      if (this.#socket === socket) this.#socket = null;
      for (const { reject } of waiting) reject(why);
    });
    return socket;
  }

  close() {
    this.#socket?.destroy();
    this.#socket = null;
  }
}

export const KEY_TYPES = { group: 0, transaction: 1, share: 2 };

/** The connections of one sequence. */
export class Cluster {
  #links = new Map();
  /** In order of id. */
  brokers = [];

  static async connect(address) {
    const [host, port] = address.split(",")[0].split(":");
    const first = new Link({ host, port: Number(port) });
    const { brokers } = await first.ask("Metadata", 12, { topics: [], allowAutoTopicCreation: false });
    first.close();
    const cluster = new Cluster();
    cluster.brokers = brokers.toSorted((a, b) => a.nodeId - b.nodeId);
    return cluster;
  }

  /** @param owner  each has a connection of its own */
  link(broker, owner = "") {
    const key = `${broker.nodeId} ${owner}`;
    if (!this.#links.has(key)) this.#links.set(key, new Link(broker));
    return this.#links.get(key);
  }

  /** The first broker leads all topics of a sequence, so that a member has one share session. */
  leader(owner) {
    return this.link(this.brokers[0], owner);
  }

  get everyBroker() {
    return this.brokers.map((broker) => this.link(broker));
  }

  async coordinator(type, key) {
    const found = await succeed(`the coordinator of ${key}`, async () => {
      const asked = { keyType: KEY_TYPES[type], coordinatorKeys: [key] };
      return (await this.leader().ask("FindCoordinator", 6, asked)).coordinators[0];
    });
    return this.link(found);
  }

  close() {
    for (const link of this.#links.values()) link.close();
  }
}
