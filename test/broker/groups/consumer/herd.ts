/**
 * A minimal coordinator (only the protocol rules, with an array as its log) and clients that behave like Kafka's, over
 * connections that lose and delay messages.
 */
import { expect } from "vitest";
import { uuid, type Uuid } from "../../../../src/platform/base/branded-id-types.js";
import { replay } from "../../../../src/broker/groups/consumer/replayable-state-changes.js";
import { newConsumerGroup, type ConsumerGroup } from "../../../../src/broker/groups/consumer/group.js";
import {
  onHeartbeat,
  type HeartbeatResponse,
  type Heartbeat,
} from "../../../../src/broker/groups/consumer/heartbeat.js";
import { beginSessions, onWake } from "../../../../src/broker/groups/consumer/member-removal-and-timeouts.js";
import type { Partitions } from "../../../../src/broker/groups/consumer/partition-sets.js";
import { changeOf, recordOf } from "../../../../src/broker/groups/consumer/records.js";
import {
  decide,
  replayTurn,
  type ConsumerGroupRules,
  type Turn,
} from "../../../../src/broker/groups/consumer/event-context.js";
import type { TopicImage } from "../../../../src/controller/metadata/image-interfaces.js";
import type { CoordinatorRecord } from "../../../../src/broker/shards/coordinator-shard.js";
import { checkConsumerGroup } from "./check.js";

export const RULES: ConsumerGroupRules = {
  sessionTimeoutMs: 45_000,
  heartbeatIntervalMs: 5_000,
  membersMax: 100,
  assignors: ["uniform", "range"],
  assignmentIntervalMs: 0,
  patternRefreshMs: 600_000,
  mayUpgrade: true,
  mayDowngrade: true,
};

export class Rules {
  group: ConsumerGroup = newConsumerGroup("g");
  nowMs = 0;
  refuses = false;
  readonly topics = new Map<string, number>();
  rules = RULES;
  #log: CoordinatorRecord[] = [];
  #turns = 0;
  #wakes: { readonly atMs: number; readonly memberId: string }[] = [];

  hear(said: Heartbeat): HeartbeatResponse {
    return this.turn((turn) => onHeartbeat(this.group, said, turn));
  }

  turn<Result>(rule: (turn: Turn) => Result): Result | HeartbeatResponse {
    const turn: Turn = {
      nowMs: this.nowMs,
      wallMs: 1_700_000_000_000 + this.nowMs,
      topics: { topic: (name) => this.#topic(name), topicById: (id) => this.#topic(nameOf(id)) },
      rules: this.rules,
      changes: new Map(),
      topicsChanged: false,
      wakes: [],
    };
    const before = this.#turns++ % 16 === 0 ? durable(this.group) : null; // sampled, because it is slow
    const result = decide(this.group, turn, () => rule(turn));
    if (before !== null) expect(durable(this.group), "a decision leaves the group as it is").toBe(before);
    this.#wakes.push(...turn.wakes);
    if (this.refuses && turn.changes.size > 0) {
      replayTurn(this.group, turn, 0);
      this.refuses = false;
      this.turn((again) => beginSessions(this.group, again));
      return { ok: false, error: "COORDINATOR_NOT_AVAILABLE", message: "" };
    }
    replayTurn(this.group, turn);
    for (const { change } of turn.changes.values()) this.#log.push(recordOf("g", change));
    checkConsumerGroup(this.group);
    return result;
  }

  advance(ms: number): void {
    const untilMs = this.nowMs + ms;
    for (;;) {
      const next = this.#wakes.sort((a, b) => a.atMs - b.atMs)[0];
      if (next === undefined || next.atMs > untilMs) break;
      this.#wakes.shift();
      this.nowMs = Math.max(this.nowMs, next.atMs);
      this.turn((turn) => onWake(this.group, next.memberId, turn));
    }
    this.nowMs = untilMs;
  }

  /** A new coordinator replays the log, compacted to the last record of each key. */
  failover(): void {
    const before = durable(this.group);
    const last = new Map(this.#log.map((record, i) => [Buffer.from(record.key).toString("hex"), i]));
    this.#log = this.#log.filter((record, i) => last.get(Buffer.from(record.key).toString("hex")) === i);
    this.group = newConsumerGroup("g");
    this.#wakes = [];
    for (const { key, value } of this.#log) {
      const read = changeOf(Buffer.from(key).readInt16BE(0), key, value);
      if (read !== null) replay(this.group, read.change);
    }
    expect(durable(this.group), "the next coordinator has the same group").toBe(before);
    this.turn((turn) => beginSessions(this.group, turn));
  }

  setTopic(name: string, partitions: number): void {
    this.topics.set(name, partitions);
    this.group.topicsChanged = true;
  }

  #topic(name: string): TopicImage | null {
    const partitionCount = this.topics.get(name);
    // the rules read no other field
    return partitionCount === undefined ? null : ({ id: idOf(name), name, partitionCount } as TopicImage);
  }
}

/** Serializes the persisted state of a group, independent of insertion order. */
function durable({ epoch, topicsHash, targetEpoch, targetMs, members, targets, patterns }: ConsumerGroup): string {
  const sorted = (entries: Iterable<readonly [unknown, unknown]>) =>
    [...entries].sort(([a], [b]) => (String(a) < String(b) ? -1 : 1));
  return JSON.stringify(
    { epoch, topicsHash, targetEpoch, targetMs, members, targets, patterns },
    (_, value: unknown) => {
      if (typeof value === "bigint") return String(value);
      if (value instanceof Set) return [...value];
      if (value instanceof Map) return sorted(value);
      return typeof value === "object" && value !== null && !Array.isArray(value)
        ? sorted(Object.entries(value))
        : value;
    },
  );
}

export function idOf(name: string): Uuid {
  return uuid(name.padEnd(22, "A"));
}

export function nameOf(id: Uuid): string {
  return id.replace(/A+$/, "");
}

/** The fields of a heartbeat that reports no change. */
export const QUIET: Omit<Heartbeat, "memberId" | "epoch"> = {
  instanceId: null,
  clientId: "client",
  clientHost: "/127.0.0.1",
  rackId: null,
  rebalanceTimeoutMs: null,
  topicNames: null,
  pattern: null,
  assignor: null,
  owned: null,
  connection: 1,
  resolvedPatterns: new Map(),
  patternFault: null,
};

/**
 * A consumer with one request in flight at a time. It revokes partitions immediately and reports that in its next
 * heartbeat.
 */
export class Client {
  epoch = 0;
  owned: ReadonlySet<string> = new Set();
  /** Send time of the last heartbeat that got a response. The session may expire one session timeout later. */
  lastHeardMs = 0;
  connection: number;
  asking: { readonly said: Heartbeat; readonly atMs: number; answer: HeartbeatResponse | null } | null = null;
  #tellsAll = true;
  #told: ReadonlySet<string> | null = null;

  constructor(
    readonly id: string,
    readonly topicNames: readonly string[],
    readonly nextConnection: () => number,
    readonly instanceId: string | null = null,
  ) {
    this.connection = nextConnection();
  }

  ask(atMs: number): Heartbeat {
    const full = this.epoch === 0 || this.#tellsAll;
    const tells = full || !same(this.owned, this.#told);
    const said: Heartbeat = {
      ...QUIET,
      memberId: this.id,
      instanceId: this.instanceId,
      epoch: this.epoch,
      connection: this.connection,
      ...(full ? { rebalanceTimeoutMs: 60_000, topicNames: this.topicNames } : {}),
      owned: tells ? partitions(this.owned) : null,
    };
    this.#told = this.owned;
    this.#tellsAll = false;
    this.asking = { said, atMs, answer: null };
    return said;
  }

  /** The request timed out: the client reconnects and sends all fields again. */
  giveUp(): void {
    this.asking = null;
    this.connection = this.nextConnection();
    this.#tellsAll = true;
  }

  hear(heard: HeartbeatResponse): void {
    const atMs = this.asking?.atMs ?? 0;
    this.asking = null;
    if (!heard.ok) {
      this.#tellsAll = true;
      if (heard.error !== "FENCED_MEMBER_EPOCH" && heard.error !== "UNKNOWN_MEMBER_ID") return;
      this.epoch = 0;
      this.owned = new Set();
      this.lastHeardMs = atMs;
      return;
    }
    this.lastHeardMs = atMs;
    this.epoch = heard.epoch;
    if (heard.assignment !== null) this.owned = names(heard.assignment);
  }
}

function same(a: ReadonlySet<string>, b: ReadonlySet<string> | null): boolean {
  return b !== null && a.size === b.size && [...a].every((one) => b.has(one));
}

export function names(held: Partitions): ReadonlySet<string> {
  return new Set([...held].flatMap(([topicId, some]) => some.map((n) => `${nameOf(topicId)}-${n}`)));
}

export function partitions(owned: Iterable<string>): Partitions {
  const found = new Map<Uuid, number[]>();
  for (const one of owned) {
    const [topic = "", partition] = one.split("-");
    const some = found.get(idOf(topic)) ?? [];
    found.set(
      idOf(topic),
      [...some, Number(partition)].sort((a, b) => a - b),
    );
  }
  return found;
}
