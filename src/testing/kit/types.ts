/** What users of `kontiki/testing` see. It imports nothing, so that its declarations compile in any project, also without Node's types. */

/** Milliseconds, or a number with a unit: `"250ms"`, `"30s"`, `"5m"`, `"1h30m"`, `"7d"`. */
export type Duration = number | string;

export interface Settings {
  readonly [name: string]: string | number | boolean;
}

export interface TestClusterOptions {
  /** From 1 to 9; each is a broker and a voter. Default: 1. */
  readonly nodes?: number;
  /** Path of a file for `kontiki apply`: what it names exists from the start, and after `reset()`. The other options take precedence. */
  readonly from?: string;
  /** Topics that exist from the start, and after `reset()`. */
  readonly topics?: { readonly [name: string]: TopicOptions };
  /** Settings of all brokers, by Kafka's names. */
  readonly settings?: Settings;
  /** `"manual"`: the brokers' clock stands still between calls of `advance`. Default: `"real"`. */
  readonly clock?: "real" | "manual";
  /** Passwords by user name, for PLAIN, SCRAM-SHA-256 and SCRAM-SHA-512. */
  readonly users?: { readonly [name: string]: string };
  /** How clients connect. Default: `"SASL_PLAINTEXT"` with `users`, otherwise `"PLAINTEXT"`. */
  readonly protocol?: "PLAINTEXT" | "SSL" | "SASL_PLAINTEXT" | "SASL_SSL";
  /** Port of the first broker; the others have the next ones. Default: free ports. */
  readonly port?: number;
  /** Where the brokers listen: `"0.0.0.0"` for clients in containers or on other machines. Default: `"127.0.0.1"`. */
  readonly host?: string;
  /** `host:port` of each broker as clients reach it, if ports are mapped. */
  readonly advertised?: readonly string[];
  /** Gets each line of the nodes' logs, as JSON. */
  readonly log?: (line: string) => void;
}

export interface TopicOptions {
  /** Default: 1. */
  readonly partitions?: number;
  /** Default: 3, or 1 in a cluster of one node. */
  readonly replicas?: number;
  /** By Kafka's names: `{ "cleanup.policy": "compact" }`. */
  readonly config?: Settings;
}

/** Which requests of clients a fault strikes, for how long, and what happens to them: one of `error`, `drop`, `close`, `rebalance` and `delay`, which may also go with `error` or `close`. */
export interface Fault {
  /** Kafka's name of the API: `"Produce"`, `"OffsetCommit"`. Default: all. */
  readonly api?: string;
  /** One version of that API, or the first and the last. */
  readonly version?: number | readonly [first: number, last: number];
  readonly topic?: string;
  readonly partition?: number;
  readonly group?: string;
  readonly clientId?: string;
  readonly broker?: number;

  /** It ends after so many requests. */
  readonly times?: number;
  /** It ends so long after the first request that it strikes, by the clients' real time. */
  readonly for?: Duration;

  /** Kafka's name of an error that this API can answer. */
  readonly error?: string;
  /** The response comes so much later. */
  readonly delay?: Duration;
  /** No response comes. Since none may overtake it, the next request on that connection closes it, unless it is dropped too. */
  readonly drop?: boolean;
  /** The connection closes in place of the response, or after half of it, which implies `handled`. */
  readonly close?: boolean | "mid-response";
  /** The members of `group` give up their partitions at their next heartbeat, and get none until the fault ends. */
  readonly rebalance?: "endless";
  /** The broker handles the request before the fault strikes: the record is written, and its acknowledgement is lost. */
  readonly handled?: boolean;
}

export interface ActiveFault {
  /** How many requests it has struck. One that the broker handles counts once that is done. */
  readonly struck: number;
  /** Resolves once it has struck so many requests; rejects, with the reason, if it ends before that or real time is over. Defaults: 1, `"30s"`. */
  whenStruck(times?: number, within?: Duration): Promise<void>;
  /** Ends it: delayed responses are sent, and connections with a dropped one close. If it has never struck, `close()` still fails. */
  clear(): void;
}

/** One line of the form that `kontiki simulate --history` writes. */
export interface HistoryEntry {
  /** What happened: `write`, `poll`, `commit`, `transaction`, … */
  readonly f: string;
  readonly type?: "invoke" | "ok" | "fail" | "info";
  readonly atMs: number;
  readonly [field: string]: unknown;
}

export interface Verified {
  /** Entries of the history. */
  readonly entries: number;
  /** Names of the rules that were applied, as in docs/internals/invariants.md. */
  readonly rules: readonly string[];
}

export interface TestCluster {
  /** `host:port` of each broker. */
  readonly bootstrap: readonly string[];
  /** The same, separated by commas. */
  readonly bootstrapServers: string;

  /** Strikes requests of clients from now on. A fault that never strikes fails `close()`. */
  fail(fault: Fault): ActiveFault;
  /** Brokers are numbered from 1. */
  broker(id: number): TestBroker;
  /** @param to default: another broker that runs */
  moveLeader(topic: string, partition: number, to?: number): Promise<void>;
  /** Of a group, or of a transactional producer. @param to default: another broker that runs */
  moveCoordinator(of: string | { readonly transactionalId: string }, to?: number): Promise<void>;
  /** Ends every fault: of requests, brokers and links. */
  heal(): Promise<void>;

  /** The brokers' date, in milliseconds since 1970. */
  now(): number;
  /** Moves the brokers' clock, and resolves when all that is due by then has happened. The timers of clients stay real. */
  advance(duration: Duration): Promise<void>;

  /** Of topics, records, groups, transactions, users, ACLs, quotas, settings and the clock. */
  snapshot(): Promise<Snapshot>;
  /** Puts all that back, and ends every fault. To connected clients the brokers have restarted. */
  restore(snapshot: Snapshot): Promise<void>;
  /** Restores the state in which the cluster started. */
  reset(): Promise<void>;
  /** `reset()` removes them again. */
  createTopics(topics: { readonly [name: string]: TopicOptions }): Promise<void>;

  /** By partition, then by offset. */
  records(topic: string, options?: RecordsOptions): Promise<TestRecord[]>;
  /** Their names, sorted, without the internal ones. */
  topics(): Promise<string[]>;
  partitions(topic: string): Promise<TestPartition[]>;
  /** Sorted by id. */
  groups(): Promise<TestGroup[]>;
  /** All that are in force for a topic, or without one for the brokers. */
  settings(topic?: string): Promise<{ [name: string]: string }>;

  /** What clients did and saw, since the start or the last restore. */
  history(): Promise<HistoryEntry[]>;
  /** Applies the guarantees for clients to the history, and rejects with each violation. */
  verify(): Promise<Verified>;

  /** Frees ports and memory; then rejects if a fault has never struck, or a node has stopped by itself. Further calls do nothing. */
  close(): Promise<void>;
}

/** `kill`, `stop`, `start`, `resume` and `reconnect` resolve when the cluster has dealt with them: leaders have moved, and replicas that run are in sync. */
export interface TestBroker {
  readonly id: number;
  /** `host:port`. */
  readonly address: string;
  readonly state: "running" | "frozen" | "down";
  /** Its connections close, and it loses all that it has not synced to its disk. */
  kill(): Promise<void>;
  /** A controlled shutdown, as by SIGTERM. */
  stop(): Promise<void>;
  start(): Promise<void>;
  /** As by SIGSTOP: it accepts connections, and answers nothing. The others notice by their timeouts, in real time or in `advance`. */
  freeze(): Promise<void>;
  resume(): Promise<void>;
  /** Nothing passes between it and these brokers, or all others if none is named. Clients still reach it. */
  cutOffFrom(...brokers: number[]): Promise<void>;
  reconnect(): Promise<void>;
}

export interface Snapshot {
  /** Of the disks of all nodes. */
  readonly bytes: number;
}

export interface RecordsOptions {
  /** Default: all. */
  readonly partition?: number;
  /** Default: `"read_committed"`. */
  readonly isolation?: "read_committed" | "read_uncommitted";
  /** Of keys, values and headers' values. Default: `"utf8"`. */
  readonly encoding?: "utf8" | "base64" | "hex";
}

export interface TestRecord {
  partition: number;
  offset: number;
  timestamp: number;
  key: string | null;
  value: string | null;
  /** A header that is repeated has a list. */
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
  /** Kafka's name: `"Stable"`, `"Empty"`, `"PreparingRebalance"`, … */
  state: string;
  /** The broker. */
  coordinator: number;
  members: GroupMember[];
  /** Of each partition that has a committed offset, or is assigned. */
  offsets: GroupOffset[];
  /** Of all these together. */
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
  /** Null: none is committed. */
  offset: number | null;
  /** Offsets from there, or from the start of the log, to its end. Null without a leader. */
  lag: number | null;
}
