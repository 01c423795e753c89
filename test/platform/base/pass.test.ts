import { expect, test } from "vitest";
import { type Stage, TurnPass } from "../../../src/platform/world/pass.js";

function stage() {
  const planned: (() => void)[] = [];
  const ran: string[] = [];
  const pass = new TurnPass((fn) => planned.push(fn));
  const step = (at: Stage, then?: () => void) => pass.step(at, () => (ran.push(at), then?.()));
  /** @returns the steps that ran in this turn */
  const turn = () => (planned.splice(0).forEach((fn) => fn()), ran.splice(0));
  return { planned, step, turn };
}

test("scheduled steps run once each, in one callback, in the order write, feed, answer, send, sync", () => {
  const { planned, step, turn } = stage();
  const steps = (["sync", "answer", "write", "send", "feed"] as const).map((at) => step(at));
  for (const ask of [...steps, ...steps]) ask();
  expect(planned).toHaveLength(1);
  expect(turn()).toEqual(["write", "feed", "answer", "send", "sync"]);
  expect(planned).toHaveLength(0);
});

test("a step scheduled during a pass runs in that pass only if it comes later in the fixed order", () => {
  const { step, turn } = stage();
  const [write, send] = [step("write"), step("send")];
  let rounds = 0;
  const answer: () => void = step(
    "answer",
    () => void (rounds++ === 0 && [write, answer, send].forEach((ask) => ask())),
  );
  answer();
  expect([turn(), turn(), turn()]).toEqual([["answer", "send"], ["write", "answer"], []]);
});
