/**
 * Runs a named scenario as a test. It starts with a healthy cluster and runs the scenario's steps. Then all faults are
 * healed, and the cluster must recover on its own: all replicas have the same log, which contains every acks=all write
 * in order.
 */
import { expect, test } from "vitest";
import { initCodecs } from "../../../../../src/protocol/records/compression-codecs.js";
import { unhealthyReason } from "../../../../../src/testing/simulator/cluster-health-checks.js";
import { admin } from "./admin.js";
import { Client } from "./client.js";
import { groups } from "./groups.js";
import { hands } from "./hands.js";
import { records } from "./records.js";
import { sight } from "./sight.js";
import { type Setting, Stage, TOPIC } from "./stage.js";
import { transactions } from "./transactions.js";
import { wires } from "./wires.js";

export interface Cast extends Setting {
  /** The replicas of the topic "t", with the preferred leader first. Without replicas, the topic is not created. */
  readonly replicas?: readonly number[];
  /** Defaults to 1. */
  readonly minIsr?: number;
  readonly topic?: { readonly [name: string]: string };
  /** The active controller at the start of the scenario. Defaults to whichever node was elected. */
  readonly controller?: number;
}

type Actors = ReturnType<typeof actors>;

const WELL_MS = 60_000;
const MEMBERS = ["z1", "z2", "z3"] as const;

function actors(stage: Stage) {
  const client = new Client(stage);
  const { until, pass } = stage;
  const { begin, end } = client;
  return {
    stage,
    client,
    until,
    pass,
    begin,
    end,
    ...hands(stage),
    ...sight(stage),
    ...wires(stage),
    ...records(client),
    ...groups(client),
    ...transactions(client),
    ...admin(client),
  };
}

export function scenario(name: string, cast: Cast, play: (on: Actors) => Promise<void>): void {
  test(name, async () => {
    await initCodecs();
    try {
      await perform(cast, play, false);
    } catch (error) {
      if (error instanceof Error) error.message += `\n${await storyOf(cast, play)}`;
      throw error;
    }
  });
}

/** Replays the scenario with text tracing. */
async function storyOf(cast: Cast, play: (on: Actors) => Promise<void>): Promise<string> {
  const stories: string[] = [];
  await perform(cast, play, true, (stage) => stories.push(stage.story())).catch(() => undefined);
  return stories.join("\n");
}

async function perform(
  cast: Cast,
  play: (on: Actors) => Promise<void>,
  text: boolean,
  onFailure: (stage: Stage) => void = () => undefined,
): Promise<void> {
  const stage = new Stage(cast, text);
  const on = actors(stage);
  try {
    await open(on, cast);
    await play(on);
    await close(on, cast);
  } catch (error) {
    onFailure(stage);
    throw error;
  } finally {
    stage.sim.end();
  }
}

async function open(
  { stage, until, createTopic, isr, end, leadQuorum, controller: elected }: Actors,
  { replicas = [], minIsr = 1, topic = {}, controller }: Cast,
): Promise<void> {
  const { cluster } = stage;
  if (controller !== undefined && cluster.ensemble.length > 0) {
    // ZooKeeper elects the first broker that asks.
    stage.sim.at(0, () => [...cluster.ensemble, cluster.node(controller)].forEach((host) => host.start()));
    await until(`node ${controller} is the controller`, () => elected() === controller);
  }
  stage.sim.at(stage.sim.nowMs, () => cluster.start());
  const isWell = () => unhealthyReason(cluster) === null;
  await until("the cluster is founded", isWell);
  if (replicas.length > 0) {
    expect(
      await end("the topic is made", createTopic(TOPIC, replicas, { "min.insync.replicas": String(minIsr), ...topic })),
    ).toBe("NONE");
    await until("the topic is served", () => isWell() && isr().length === replicas.length);
  }
  if (controller !== undefined) await leadQuorum(controller);
}

async function close(
  { stage, until, heal, healDisk, resume, start, replica, leader, consume, acknowledged, log }: Actors,
  { replicas = [] }: Cast,
): Promise<void> {
  const { cluster } = stage;
  heal();
  for (const { id } of cluster.nodes) {
    healDisk(id);
    resume(id);
    start(id);
  }
  for (const name of MEMBERS.slice(0, cluster.ensemble.length)) {
    resume(name);
    start(name);
  }
  await until("the cluster is well again", () => unhealthyReason(cluster) === null, WELL_MS);
  stage.damaged.clear(); // a node that is a voter and in sync again counts as intact
  stage.judge();
  if (replicas.length === 0) return;
  await until("whatever was written is committed", () => {
    const led = replica(leader() ?? 0);
    return led !== null && led.highWatermark === led.end;
  });
  const first = replica(leader() ?? 0)?.start ?? 0;
  const values = await consume(first);
  expect(values.filter((value) => acknowledged.includes(value))).toEqual(acknowledged);
  for (const id of replicas) expect(log(id).slice(first)).toEqual(values);
}
