/**
 * A client for the control API of a test cluster in another process. It imports only types, so it loads no broker code.
 */
import type { Fault, Snapshot, TestBroker, TestCluster } from "../types.js";

/** Sends a control API request. Resolves with the response's JSON, or rejects with the API's error message. */
export type Ask = (method: string, path: string, body?: object) => Promise<unknown>;

/** Provides the methods of `TestCluster` for a cluster in another process. `fail` and `now` return promises. */
export interface RemoteCluster extends Omit<TestCluster, "fail" | "broker" | "now" | "snapshot" | "restore"> {
  fail(fault: Fault): Promise<RemoteFault>;
  broker(id: number): RemoteBroker;
  now(): Promise<number>;
  snapshot(): Promise<RemoteSnapshot>;
  restore(snapshot: RemoteSnapshot): Promise<void>;
  /** Deletes a snapshot. A cluster can store at most 100 snapshots. */
  deleteSnapshot(snapshot: RemoteSnapshot): Promise<void>;
}

export interface RemoteBroker extends Omit<TestBroker, "state"> {
  state(): Promise<TestBroker["state"]>;
}

export interface RemoteFault {
  /** Returns the number of requests that triggered the fault. */
  struck(): Promise<number>;
  /** Waits until the fault has been triggered `times` times, once by default. Rejects if the fault is removed first. */
  whenStruck(times?: number): Promise<void>;
  /** Removes the fault. `close()` still fails if the fault was never triggered. */
  clear(): Promise<void>;
}

export interface RemoteSnapshot extends Snapshot {
  readonly id: number;
}

export function remoteCluster(bootstrap: readonly string[], ask: Ask, registry = ""): RemoteCluster {
  const get = <T>(path: string) => ask("GET", path) as Promise<T>; // http-api-routes.ts defines the response types
  const post = <T>(path: string, body?: object) => ask("POST", path, body) as Promise<T>;
  const tell = async (path: string, body?: object) => void (await post(path, body));
  const remove = async (path: string) => void (await ask("DELETE", path));
  const ofTopic = (topic: string) => `/topics/${encodeURIComponent(topic)}`;

  const fail = async (fault: Fault): Promise<RemoteFault> => {
    const at = `/faults/${(await post<{ id: number }>("/faults", fault)).id}`;
    return {
      struck: async () => (await get<{ struck: number }>(at)).struck,
      whenStruck(times) {
        const struck = tell(`${at}/wait`, { times, timeout: "1d" });
        struck.catch(() => undefined); // avoids an unhandled rejection if the test fails before awaiting it
        return struck;
      },
      clear: () => remove(at),
    };
  };
  const broker = (id: number): RemoteBroker => {
    const [at, address] = [`/brokers/${id}`, bootstrap[id - 1]];
    if (address === undefined)
      throw new RangeError(`broker: ${id} is not a whole number from 1 to ${bootstrap.length}`);
    return {
      id,
      address,
      state: async () => (await get<TestBroker>(at)).state,
      kill: () => tell(`${at}/kill`),
      stop: () => tell(`${at}/stop`),
      start: () => tell(`${at}/start`),
      freeze: () => tell(`${at}/freeze`),
      resume: () => tell(`${at}/resume`),
      cutOffFrom: (...from) => tell(`${at}/cut-off`, { from }),
      reconnect: () => tell(`${at}/reconnect`),
    };
  };

  return {
    bootstrap,
    bootstrapServers: bootstrap.join(","),
    registry,
    fail,
    broker,
    moveLeader: (topic, partition, to) => tell("/move-leader", { topic, partition, to }),
    moveCoordinator: (of, to) => tell("/move-coordinator", { ...(typeof of === "string" ? { group: of } : of), to }),
    heal: () => tell("/heal"),
    offload: (topic) => tell(`${ofTopic(topic)}/offload`),
    failBucket: (fault) => tell("/bucket/fault", fault),
    bucketObjects: () => get("/bucket/objects"),
    now: async () => (await get<{ now: number }>("/now")).now,
    advance: (duration) => tell("/advance", { duration }),
    snapshot: () => post("/snapshots"),
    restore: ({ id }) => tell(`/snapshots/${id}/restore`),
    deleteSnapshot: ({ id }) => remove(`/snapshots/${id}`),
    reset: () => tell("/reset"),
    createTopics: (topics) => tell("/topics", topics),
    records: (topic, options = {}) => get(`${ofTopic(topic)}/records?${queryOf(options)}`),
    topics: () => get("/topics"),
    partitions: (topic) => get(`${ofTopic(topic)}/partitions`),
    groups: () => get("/groups"),
    settings: (topic) => get(`${topic === undefined ? "" : ofTopic(topic)}/settings`),
    history: () => get("/history"),
    verify: () => post("/verify"),
    close: () => tell("/close"),
  };
}

function queryOf(fields: object): string {
  const given = Object.entries(fields).filter(([, value]) => value !== undefined);
  return new URLSearchParams(given.map(([name, value]): [string, string] => [name, String(value)])).toString();
}
