/** What users of `kontiki/testing` see. It imports nothing, so that its declarations compile in any project, also without Node's types. */

/** Milliseconds, or a number with a unit: `"250ms"`, `"30s"`, `"5m"`, `"1h30m"`, `"7d"`. */
export type Duration = number | string;

/** Settings by Kafka's names: `{ "auto.create.topics.enable": false }`. */
export interface Settings {
  readonly [name: string]: string | number | boolean;
}

export interface TestClusterOptions {
  /** Number of nodes, from 1 to 9. Each is a broker and a voter. Default: 1. */
  readonly nodes?: number;
  /** Path of a file or a folder for `kontiki apply`, or several: what they name exists from the start, and after `reset()`. The other options take precedence. */
  readonly from?: string | readonly string[];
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
  /** Serves a schema registry, with the brokers' logins and TLS. Its URL is `registry`. Default: false. */
  readonly schemas?: boolean;
  /** Port of the schema registry. Default: a free one. */
  readonly schemasPort?: number;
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
  /** Number of partitions, at most 10,000. Default: 1. */
  readonly partitions?: number;
  /** Replicas of each partition, at most one for each node. Default: 3, or the number of nodes if that is smaller. */
  readonly replicas?: number;
  /** Settings of the topic, by Kafka's names: `{ "cleanup.policy": "compact" }`. */
  readonly config?: Settings;
}

/** Which requests of clients a fault strikes, for how long, and what happens to them: one of `error`, `drop`, `close`, `rebalance` and `delay`, which may also go with `error` or `close`. */
export interface Fault {
  /** Kafka's name of the API: `"Produce"`, `"OffsetCommit"`. Default: all. */
  readonly api?: string;
  /** One version of that API, or the first and the last. */
  readonly version?: number | readonly [first: number, last: number];
  /** Strikes only requests for this topic. */
  readonly topic?: string;
  /** Strikes only requests for the partition with this number. */
  readonly partition?: number;
  /** Strikes only requests for this group. */
  readonly group?: string;
  /** Strikes only requests with this `client.id`. */
  readonly clientId?: string;
  /** Strikes only requests to the broker with this id. */
  readonly broker?: number;

  /** The fault ends after it has struck so many requests. */
  readonly times?: number;
  /** The fault ends so long after the first request that it strikes, by the clients' real time. */
  readonly for?: Duration;

  /** The response has this error, by Kafka's name. It must be one that the API can answer. */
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
  /** The URL of the schema registry, whichever brokers run. Empty without the option `schemas`. */
  readonly registry: string;

  /** Strikes requests of clients from now on. A fault that never strikes fails `close()`. */
  fail(fault: Fault): ActiveFault;
  /** Gives a broker to kill, freeze or cut off. Brokers are numbered from 1. */
  broker(id: number): TestBroker;
  /** Makes broker `to` the leader of a partition; by default another broker that runs. */
  moveLeader(topic: string, partition: number, to?: number): Promise<void>;
  /** Makes broker `to` the coordinator of a group or a transactional id; by default another broker that runs. */
  moveCoordinator(of: string | { readonly transactionalId: string }, to?: number): Promise<void>;
  /** Ends every fault: of requests, brokers and links. */
  heal(): Promise<void>;

  /** The brokers' date, in milliseconds since 1970. */
  now(): number;
  /** Moves the brokers' clock, and resolves when all that is due by then has happened. The timers of clients stay real. */
  advance(duration: Duration): Promise<void>;

  /** Saves topics, records, groups, transactions, users, ACLs, quotas, settings, schemas and the clock. */
  snapshot(): Promise<Snapshot>;
  /** Puts back what a snapshot has saved, and ends every fault. To connected clients the brokers have restarted. */
  restore(snapshot: Snapshot): Promise<void>;
  /** Restores the state in which the cluster started. */
  reset(): Promise<void>;
  /** Creates topics, which `reset()` removes again. */
  createTopics(topics: { readonly [name: string]: TopicOptions }): Promise<void>;

  /** Reads the records of a topic without a client, sorted by partition and offset. */
  records(topic: string, options?: RecordsOptions): Promise<TestRecord[]>;
  /** Lists the names of the topics, sorted, without the internal ones. */
  topics(): Promise<string[]>;
  /** Lists the partitions of a topic, with their leaders and replicas. */
  partitions(topic: string): Promise<TestPartition[]>;
  /** Lists the groups with their members, offsets and lag, sorted by id. */
  groups(): Promise<TestGroup[]>;
  /** Gives all settings that are in force for a topic, or without one for the brokers. */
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
  /** Starts it again after `kill` or `stop`. */
  start(): Promise<void>;
  /** As by SIGSTOP: it accepts connections, and answers nothing. The others notice by their timeouts, in real time or in `advance`. */
  freeze(): Promise<void>;
  /** Ends a `freeze`. */
  resume(): Promise<void>;
  /** Nothing passes between it and these brokers, or all others if none is named. Clients still reach it. */
  cutOffFrom(...brokers: number[]): Promise<void>;
  /** Ends a `cutOffFrom`. */
  reconnect(): Promise<void>;
}

export interface Snapshot {
  /** Size of the saved disks of all nodes. */
  readonly bytes: number;
}

export interface RecordsOptions {
  /** Reads only this partition. Default: all. */
  readonly partition?: number;
  /** `"read_uncommitted"` also gives records of open and aborted transactions. Default: `"read_committed"`. */
  readonly isolation?: "read_committed" | "read_uncommitted";
  /** How keys, values and the values of headers become text. Default: `"utf8"`. */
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
  /** Id of the broker that coordinates the group. */
  coordinator: number;
  members: GroupMember[];
  /** Has an entry for each partition that has a committed offset, or is assigned. */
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
  /** Null: none is committed. */
  offset: number | null;
  /** Offsets from the committed one, or from the start of the log, to its end. Null without a leader. */
  lag: number | null;
}
