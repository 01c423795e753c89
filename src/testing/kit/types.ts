/** Public types of `kontiki/testing`. This file has no imports, so it compiles even without Node's types. */

/** Milliseconds, or a number with a unit: `"250ms"`, `"30s"`, `"5m"`, `"1h30m"`, `"7d"`. */
export type Duration = number | string;

/** Kafka settings by name, such as `{ "auto.create.topics.enable": false }`. */
export interface Settings {
  readonly [name: string]: string | number | boolean;
}

export interface TestClusterOptions {
  /** Number of nodes, from 1 to 9. Each node is both a broker and a controller. Default: 1. */
  readonly nodes?: number;
  /**
   * Cluster files or directories to apply at startup, in the format of `kontiki apply`. The other options override
   * these files.
   */
  readonly from?: string | readonly string[];
  /** Topics to create at startup. They still exist after `reset()`. */
  readonly topics?: { readonly [name: string]: TopicOptions };
  /** Kafka settings for all brokers. Unknown names are rejected. */
  readonly settings?: Settings;
  /** With `"manual"`, the brokers' clock moves only when you call `advance`. Default: `"real"`. */
  readonly clock?: "real" | "manual";
  /** Passwords by user name, for PLAIN, SCRAM-SHA-256 and SCRAM-SHA-512. */
  readonly users?: { readonly [name: string]: string };
  /** Security protocol of the client listener. Default: `"SASL_PLAINTEXT"` with `users`, otherwise `"PLAINTEXT"`. */
  readonly protocol?: "PLAINTEXT" | "SSL" | "SASL_PLAINTEXT" | "SASL_SSL";
  /** Enables the schema registry, with the same authentication and TLS settings as the brokers. Default: false. */
  readonly schemas?: boolean;
  /** Port of the schema registry. Default: a free port. */
  readonly schemasPort?: number;
  /** Port of the first broker. The other brokers use consecutive ports. Default: free ports. */
  readonly port?: number;
  /** Bind address of the brokers. Use `"0.0.0.0"` for remote or containerized clients. Default: `"127.0.0.1"`. */
  readonly host?: string;
  /** Advertised `host:port` of each broker, for use with port mapping. */
  readonly advertised?: readonly string[];
  /** Callback that receives each log line of the nodes, as JSON. */
  readonly log?: (line: string) => void;
}

export interface TopicOptions {
  /** Number of partitions, at most 10,000. Default: 1. */
  readonly partitions?: number;
  /** Replication factor, at most the number of nodes. Default: 3, or the number of nodes if that is smaller. */
  readonly replicas?: number;
  /** Topic settings, such as `{ "cleanup.policy": "compact" }`. */
  readonly config?: Settings;
}

/**
 * A rule that injects a failure into matching client requests. Specify one effect: `error`, `drop`, `close`,
 * `rebalance` or `delay`. You can also combine `delay` with `error` or `close`.
 */
export interface Fault {
  /** Matches only requests of this Kafka API, such as `"Produce"` or `"OffsetCommit"`. Default: all. */
  readonly api?: string;
  /** Matches only this API version, or this inclusive range of versions. */
  readonly version?: number | readonly [first: number, last: number];
  /** Matches only requests for this topic. */
  readonly topic?: string;
  /** Matches only requests for this partition. */
  readonly partition?: number;
  /** Matches only requests for this group. */
  readonly group?: string;
  /** Matches only requests with this `client.id`. */
  readonly clientId?: string;
  /** Matches only requests to the broker with this id. */
  readonly broker?: number;

  /** Removes the fault after it has affected this number of requests. */
  readonly times?: number;
  /** Removes the fault this long after it was first triggered, measured in real time. */
  readonly for?: Duration;

  /** Name of the Kafka error to return. The error must be valid for the API. */
  readonly error?: string;
  /** Delays the response by this duration. */
  readonly delay?: Duration;
  /**
   * Drops the response. Responses must stay in order, so the connection closes at the next request that is not dropped.
   */
  readonly drop?: boolean;
  /** Closes the connection instead of responding. `"mid-response"` sends half of the response and implies `handled`. */
  readonly close?: boolean | "mid-response";
  /** Revokes the partitions of all members of `group` at their next heartbeat, until the fault is removed. */
  readonly rebalance?: "endless";
  /** Processes the request before applying the fault, for example to write a record but lose its acknowledgement. */
  readonly handled?: boolean;
}

export interface ActiveFault {
  /** Number of requests that triggered the fault. If the broker processes a request, it is counted afterwards. */
  readonly struck: number;
  /**
   * Waits until the fault has been triggered `times` times, once by default. Rejects if the fault is removed first, or
   * after `within` (30 seconds of real time by default).
   */
  whenStruck(times?: number, within?: Duration): Promise<void>;
  /**
   * Removes the fault, sends delayed responses, and closes connections that have a dropped response. `close()` still
   * fails if the fault was never triggered.
   */
  clear(): void;
}

/** A failure of all requests from the brokers to the bucket of tiered storage. */
export interface BucketFault {
  /** Requests fail as unavailable, are denied, or hang until the fault is removed, for at most 30 seconds each. */
  readonly outage?: "fail" | "deny" | "hang";
  /** Added to the latency of each request. */
  readonly delay?: Duration;
}

export interface BucketObject {
  key: string;
  bytes: number;
}

/** An entry of the request history, in the format of `kontiki simulate --history`. */
export interface HistoryEntry {
  /** The operation, such as `write`, `poll`, `commit` or `transaction`. */
  readonly f: string;
  readonly type?: "invoke" | "ok" | "fail" | "info";
  readonly atMs: number;
  readonly [field: string]: unknown;
}

export interface Verified {
  /** Number of history entries that were checked. */
  readonly entries: number;
  /** Names of the invariants that were checked, as listed in docs/internals/invariants.md. */
  readonly rules: readonly string[];
}

export interface TestCluster {
  /** `host:port` of each broker. */
  readonly bootstrap: readonly string[];
  /** The broker addresses as a comma-separated string. */
  readonly bootstrapServers: string;
  /** URL of the schema registry, which stays valid if a broker fails. Empty if the registry is disabled. */
  readonly registry: string;

  /** Injects a fault into matching client requests. `close()` fails if the fault is never triggered. */
  fail(fault: Fault): ActiveFault;
  /** Returns a handle for killing, pausing or isolating a broker. Broker ids start at 1. */
  broker(id: number): TestBroker;
  /** Moves partition leadership to broker `to`, or by default to any other running broker. */
  moveLeader(topic: string, partition: number, to?: number): Promise<void>;
  /** Moves a group or transaction coordinator to broker `to`, or by default to any other running broker. */
  moveCoordinator(of: string | { readonly transactionalId: string }, to?: number): Promise<void>;
  /** Removes all request, broker, network and bucket faults. */
  heal(): Promise<void>;

  /** Uploads all records of a tiered topic and deletes their local copies, so that clients read from the bucket. */
  offload(topic: string): Promise<void>;
  /** Sets the fault of the in-memory bucket, replacing the previous one. `{}` removes it. */
  failBucket(fault: BucketFault): Promise<void>;
  /** Lists the objects in the in-memory bucket, sorted by key. */
  bucketObjects(): Promise<BucketObject[]>;

  /** Returns the brokers' current time, in Unix milliseconds. */
  now(): number;
  /** Advances the brokers' clock, and resolves after all due timers have run. Client timers are not affected. */
  advance(duration: Duration): Promise<void>;

  /** Saves topics, records, groups, transactions, users, ACLs, quotas, settings, schemas, the bucket and the clock. */
  snapshot(): Promise<Snapshot>;
  /** Restores a snapshot and removes all faults. Connected clients experience a restart of all brokers. */
  restore(snapshot: Snapshot): Promise<void>;
  /** Restores the state in which the cluster started. */
  reset(): Promise<void>;
  /** Creates topics. A later `reset()` deletes them. */
  createTopics(topics: { readonly [name: string]: TopicOptions }): Promise<void>;

  /** Reads the records of a topic without a client, sorted by partition and offset. */
  records(topic: string, options?: RecordsOptions): Promise<TestRecord[]>;
  /** Lists the names of the topics, sorted, without the internal ones. */
  topics(): Promise<string[]>;
  /** Lists the partitions of a topic, with their leaders and replicas. */
  partitions(topic: string): Promise<TestPartition[]>;
  /** Lists the groups with their members, offsets and lag, sorted by id. */
  groups(): Promise<TestGroup[]>;
  /** Returns the effective settings of a topic, or of the brokers if `topic` is omitted. */
  settings(topic?: string): Promise<{ [name: string]: string }>;

  /** Returns the client operations and their results since startup or the last restore. */
  history(): Promise<HistoryEntry[]>;
  /** Checks the request history against the delivery guarantees. Rejects with an error that lists all violations. */
  verify(): Promise<Verified>;

  /**
   * Stops the cluster and frees its ports and memory. Rejects if a fault was never triggered or a node stopped
   * unexpectedly. Repeated calls have no effect.
   */
  close(): Promise<void>;
}

/**
 * Controls one broker. `kill`, `stop`, `start`, `resume` and `reconnect` resolve after leadership has moved and all
 * running replicas are in sync.
 */
export interface TestBroker {
  readonly id: number;
  /** `host:port`. */
  readonly address: string;
  readonly state: "running" | "frozen" | "down";
  /** Crashes the broker. Its connections close, and it loses all data that it has not fsynced. */
  kill(): Promise<void>;
  /** Shuts the broker down cleanly, like SIGTERM. */
  stop(): Promise<void>;
  /** Restarts the broker after `kill` or `stop`. */
  start(): Promise<void>;
  /**
   * Pauses the broker, like SIGSTOP: it accepts connections but does not respond. The other nodes detect the failure
   * when their timeouts expire, in real time or during `advance`.
   */
  freeze(): Promise<void>;
  /** Resumes the broker after `freeze`. */
  resume(): Promise<void>;
  /** Isolates the broker from the given brokers, or by default from all brokers. Clients can still reach it. */
  cutOffFrom(...brokers: number[]): Promise<void>;
  /** Removes the network partition that `cutOffFrom` created. */
  reconnect(): Promise<void>;
}

export interface Snapshot {
  /** Size of the saved disks of all nodes. */
  readonly bytes: number;
}

export interface RecordsOptions {
  /** Reads only this partition. Default: all. */
  readonly partition?: number;
  /** `"read_uncommitted"` includes records of open and aborted transactions. Default: `"read_committed"`. */
  readonly isolation?: "read_committed" | "read_uncommitted";
  /** Encoding of the returned keys, values and header values. Default: `"utf8"`. */
  readonly encoding?: "utf8" | "base64" | "hex";
}

export interface TestRecord {
  partition: number;
  offset: number;
  timestamp: number;
  key: string | null;
  value: string | null;
  /** Header values by name. A repeated header has an array of values. */
  headers: { [name: string]: string | null | (string | null)[] };
}

export interface TestPartition {
  partition: number;
  leader: number | null;
  replicas: number[];
  isr: number[];
}

export interface TestGroup {
  id: string;
  /** The group state, such as `"Stable"`, `"Empty"` or `"PreparingRebalance"`. */
  state: string;
  /** Id of the broker that coordinates the group. */
  coordinator: number;
  members: GroupMember[];
  /** One entry for each partition that is assigned or has a committed offset. */
  offsets: GroupOffset[];
  /** Sum of the lags in `offsets`. */
  lag: number;
}

export interface GroupMember {
  id: string;
  clientId: string;
  /** Partitions by topic. */
  assignment: { [topic: string]: number[] };
}

export interface GroupOffset {
  topic: string;
  partition: number;
  /** The committed offset, or a share group's start offset. Null if the group has no offset for the partition. */
  offset: number | null;
  /** Consumer lag, measured from the log start if no offset is committed. Null if the partition has no leader. */
  lag: number | null;
}
