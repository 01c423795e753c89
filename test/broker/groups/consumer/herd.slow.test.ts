/**
 * Members join, leave, freeze and lose messages, while coordinators fail over and the log rejects writes. Invariants:
 *
 *  G1  no partition has two owners at a time, unless one has had no response for a session timeout
 *  G2  epochs never decrease
 *  G5  eventually every partition has an owner, and the assignment is balanced
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { HeartbeatResponse, Heartbeat } from "../../../../src/broker/groups/consumer/heartbeat.js";
import { Client, Rules, RULES } from "./herd.js";

type Step =
  | {
      readonly do: "ask" | "arrive" | "late" | "answer" | "lose" | "give-up" | "leave" | "restart";
      readonly who: number;
    }
  | { readonly do: "advance"; readonly ms: number }
  | { readonly do: "topic"; readonly name: string; readonly more: number }
  | { readonly do: "failover" | "refuse" };

const who = fc.nat(4);
const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 30,
    arbitrary: fc.record({ do: fc.constantFrom("ask" as const, "arrive" as const, "answer" as const), who }),
  },
  {
    weight: 4,
    arbitrary: fc.record({ do: fc.constantFrom("late" as const, "lose" as const, "give-up" as const), who }),
  },
  { weight: 1, arbitrary: fc.record({ do: fc.constantFrom("leave" as const, "restart" as const), who }) },
  {
    weight: 4,
    arbitrary: fc.record({ do: fc.constant("advance" as const), ms: fc.constantFrom(1, 5_000, 20_000, 50_000) }),
  },
  {
    weight: 1,
    arbitrary: fc.record({ do: fc.constant("topic" as const), name: fc.constantFrom("a", "b"), more: fc.nat(3) }),
  },
  { weight: 1, arbitrary: fc.constantFrom({ do: "failover" as const }, { do: "refuse" as const }) },
);

class Herd {
  readonly coordinator = new Rules();
  readonly clients: Client[];
  /** Requests that timed out on the client but may still arrive. */
  readonly late: Heartbeat[] = [];
  #connections = 0;
  #epoch = 0;
  #born = 0;
  owned = 0;

  constructor(readonly interval: number) {
    this.coordinator.rules = { ...RULES, assignmentIntervalMs: interval };
    this.coordinator.setTopic("a", 3);
    this.clients = [0, 1, 2, 3, 4].map((i) => this.#client(i));
  }

  #client(i: number): Client {
    const wants = i === 4 ? ["b"] : ["a", "b"];
    return new Client(`m${i}-${this.#born++}`, wants, () => ++this.#connections, i === 3 ? "static" : null);
  }

  play(one: Step): void {
    switch (one.do) {
      case "advance":
        return this.coordinator.advance(one.ms);
      case "failover":
        this.late.length = 0; // requests to the old coordinator never reach the new one
        return this.coordinator.failover();
      case "refuse":
        this.coordinator.refuses = true;
        return;
      case "topic":
        return this.coordinator.setTopic(one.name, (this.coordinator.topics.get(one.name) ?? 0) + one.more);
    }
    const client = this.clients[one.who];
    if (client === undefined) return;
    const { asking } = client;
    switch (one.do) {
      case "ask":
        if (asking === null) client.ask(this.coordinator.nowMs);
        return;
      case "arrive":
        if (asking?.answer === null) asking.answer = this.coordinator.hear(asking.said);
        return;
      case "answer":
        if (asking !== null && asking.answer !== null) this.#answer(client, asking.answer);
        return;
      case "lose":
      case "give-up":
        if (asking === null) return;
        if (one.do === "give-up" && asking.answer === null) this.late.push(asking.said);
        return client.giveUp();
      case "late": {
        const said = this.late.shift();
        if (said !== undefined) this.coordinator.hear(said);
        return;
      }
      case "leave":
      case "restart": {
        // A closing client releases its partitions before it sends the leave heartbeat, which may be lost.
        if (client.epoch > 0 && one.do === "leave")
          this.coordinator.hear({ ...client.ask(this.coordinator.nowMs), epoch: client.instanceId === null ? -1 : -2 });
        if (asking?.answer === null) this.late.push(asking.said);
        this.clients[one.who] = this.#client(one.who);
      }
    }
  }

  #answer(client: Client, heard: HeartbeatResponse): void {
    if (heard.ok && client.epoch > 0) expect(heard.epoch, "G2: of a member").toBeGreaterThanOrEqual(client.epoch);
    client.hear(heard);
  }

  check(): void {
    const { group, nowMs } = this.coordinator;
    expect(group.epoch, "G2: of the group").toBeGreaterThanOrEqual(this.#epoch);
    this.#epoch = group.epoch;
    const owners = new Map<string, string>();
    for (const client of this.clients) {
      if (nowMs - client.lastHeardMs >= RULES.sessionTimeoutMs) continue;
      for (const partition of client.owned) {
        expect(owners.get(partition), `G1: ${partition} of ${client.id}`).toBeUndefined();
        owners.set(partition, client.id);
        this.owned++;
      }
    }
  }

  /** Stops injecting faults. The group must now converge. */
  heal(): void {
    this.coordinator.refuses = false;
    for (let round = 0; round < 30; round++) {
      this.coordinator.advance(5_000);
      for (const client of this.clients) {
        if (client.asking !== null) client.giveUp();
        this.#answer(client, this.coordinator.hear(client.ask(this.coordinator.nowMs)));
        this.check();
      }
    }
    const all = [...this.coordinator.topics].flatMap(([name, count]) =>
      Array.from({ length: count }, (_, n) => `${name}-${n}`),
    );
    expect(this.clients.flatMap((client) => [...client.owned]).sort(), "G5: each has an owner").toEqual(all.sort());
    const sizes = this.clients.slice(0, 4).map((client) => client.owned.size);
    expect(Math.max(...sizes) - Math.min(...sizes), "G5: all have as many").toBeLessThanOrEqual(1);
  }
}

test("no partition has two owners, and each has one in the end", async () => {
  let owned = 0;
  await fc.assert(
    fc.property(
      fc.array(step, { maxLength: 250, size: "max" }),
      fc.constantFrom(0, 1_000, 10_000),
      (steps, interval) => {
        const herd = new Herd(interval);
        for (const one of steps) {
          herd.play(one);
          herd.check();
        }
        owned += herd.owned;
        herd.heal();
      },
    ),
    { numRuns: 120 },
  );
  expect(owned, "they did own something while all that happened").toBeGreaterThan(3_000);
});

test("a delayed heartbeat does not cause a new assignment to be lost", () => {
  const herd = new Herd(0);
  const play = (steps: readonly Step["do"][], who: number) => {
    for (const one of steps) herd.play({ do: one, who } as Step);
  };
  play(["ask", "give-up", "ask", "arrive", "answer"], 1);
  play(["ask", "arrive"], 2);
  play(["late"], 0); // delivers the old heartbeat of member 1, which must revoke partitions by now
  herd.heal();
});

test("partitions that were added while the log rejected a write are assigned", () => {
  const herd = new Herd(0);
  const asks = (who: number) => {
    herd.play({ do: "ask", who });
    herd.play({ do: "arrive", who });
  };
  for (const who of [1, 4, 0, 3, 2]) asks(who);
  herd.play({ do: "answer", who: 1 });
  herd.play({ do: "refuse" });
  herd.play({ do: "topic", name: "a", more: 1 });
  asks(1);
  herd.heal();
});
