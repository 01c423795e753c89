/**
 * `kontiki voters set` shrinks and grows the quorum while an idempotent producer writes. Every invariant is checked,
 * and all acknowledged records must survive.
 */
import { expect } from "vitest";
import { setVoters } from "../../../../src/tools/voters/set-voters.js";
import { removeVoter } from "../../../../src/tools/voters/change-voters.js";
import { withClient } from "./stage/commands.js";
import { scenario } from "./stage/scenario.js";

type Actors = Parameters<Parameters<typeof scenario>[2]>[0];

const set = (on: Actors, ids: readonly number[]) =>
  withClient(on, async (client) => (await setVoters(client, ids, { waitMs: 60_000, note: () => undefined })).text);

scenario(
  "whoever leads is removed, until one is left: each time the answer says that it is done",
  { nodes: 5 },
  async (on) => {
    for (let left = 4; left > 0; left--) {
      const leader = on.controller() ?? 0;
      const removing = on.begin(`removing ${leader}`, () =>
        withClient(on, async (client) => (await removeVoter(client, leader)).text),
      );
      expect(await on.end("it is removed", removing)).toContain(`node ${leader} is no longer a voter: ${left} voter`);
      await on.until("another one leads", () => on.controller() !== null && on.controller() !== leader);
    }
    expect(
      await on.end(
        "all vote again",
        on.begin("adding", () => set(on, [1, 2, 3, 4, 5])),
      ),
    ).toContain("nodes 1, 2, 3, 4, 5 vote");
  },
);

scenario(
  "5, 3, 1, 3 and 5 voters under load, the leader among those that go: nobody who writes waits for it",
  { nodes: 5, replicas: [1, 2, 3], minIsr: 2, controller: 5 },
  async (on) => {
    const elections: number[] = [];
    let written = 0;
    let longestMs = 0;
    for (const ids of [[1, 2, 3], [1], [1, 2, 3], [1, 2, 3, 4, 5]]) {
      const term = on.quorum(1)?.term ?? 0;
      const setting = on.begin(`${ids.join(", ")} are to vote`, () => set(on, ids));
      while (setting.result === null && setting.failure === null) {
        const sinceMs = on.stage.sim.nowMs;
        await on.produce(`${written++}`);
        longestMs = Math.max(longestMs, on.stage.sim.nowMs - sinceMs);
        await on.pass(20);
      }
      expect(await on.end("they vote", setting)).toContain(
        ids.length === 1 ? "node 1 votes" : `nodes ${ids.join(", ")} vote`,
      );
      await on.until("all know it", () => ids.every((id) => on.quorum(id)?.voters.length === ids.length));
      elections.push((on.quorum(1)?.term ?? 0) - term);
    }
    expect(longestMs).toBeLessThan(100);
    expect(elections.slice(2)).toEqual([0, 0]); // adding voters causes no election
    expect(Math.max(...elections)).toBeLessThanOrEqual(1);
  },
);
