/**
 * A command with thousands of items gets one response, but is processed in slices so that heartbeats are not delayed.
 */
import { expect, test } from "vitest";
import type { AdminCommand, NewTopic } from "../../../src/controller/coordination/admin-command-types.js";
import { decideInPieces } from "../../../src/controller/coordination/calls/large-admin-commands.js";
import { decideAdmin } from "../../../src/controller/coordination/decide/dispatch-admin-command.js";
import type { Decision } from "../../../src/controller/coordination/decide/context.js";
import type { DecisionLog, Outcome } from "../../../src/controller/coordination/metadata-storage-interface.js";
import type { SecurityType } from "../../../src/controller/metadata/image-interfaces.js";
import { encodeBatch } from "../../../src/controller/metadata/records.js";
import { ids, Model } from "./model.js";

const COUNT = 5_000;
const names = Array.from({ length: COUNT }, (_, i) => `name-${(i * 7_919) % COUNT}`);
const topic = (name: string, partitions = 1): NewTopic => ({
  name,
  partitions,
  replicationFactor: 3,
  assignments: [],
  configs: [],
});

/** A minimal controller: each decision is one log entry, which commits immediately. */
class Controller implements DecisionLog {
  readonly model = new Model();
  /** The size of each entry in bytes. */
  readonly entries: number[] = [];
  /** How many times the controller yielded to other work. */
  turns = 0;
  readonly standing = { leader: null };

  constructor() {
    this.model.up(1, 2, 3);
  }

  get image() {
    return this.model.image;
  }

  get newest() {
    return this.model.image;
  }

  decide<Reply>(decision: (image: Model["image"]) => Decision<Reply>): Promise<Outcome<Reply>> {
    const { records, reply } = decision(this.model.image);
    if (records.length > 0) this.entries.push(encodeBatch(records).length);
    this.model.commit(records);
    return Promise.resolve({ ok: true, reply, position: this.model.image.position });
  }

  async ask(command: AdminCommand) {
    const clock = { yield: () => Promise.resolve(void this.turns++) };
    const decided = await decideInPieces(this, clock, command, this.model.context);
    if (!decided.ok) throw new Error("this controller is active");
    return decided.reply;
  }
}

const security = (type: SecurityType): AdminCommand => ({
  kind: "alter-security",
  alterations: names.map((name) => ({ type, name, changes: [{ name: "a", value: "1" }] })),
});

test.each<readonly [string, AdminCommand]>([
  ["quotas", security("client")],
  ["users", security("user")],
  ["rules", security("acl")],
  ["topics", { kind: "create-topics", validateOnly: false, topics: names.map((name) => topic(name)) }],
  [
    "settings of groups",
    {
      kind: "incremental-alter-configs",
      validateOnly: false,
      resources: names.map((name) => ({
        type: "group",
        name,
        operations: [{ name: "consumer.session.timeout.ms", op: "set", value: "50000" }],
      })),
    },
  ],
])(
  "a request with thousands of %s is split into small entries, interleaved with other requests",
  async (_, command) => {
    const controller = new Controller();
    const { results } = await controller.ask(command);
    expect(results.map(({ name }) => name)).toEqual(names);
    expect(new Set(results.map(({ error }) => error))).toEqual(new Set(["NONE"]));
    expect(Math.max(...controller.entries)).toBeLessThan(64 << 10);
    expect(controller.turns).toBe(controller.entries.length - 1);
  },
);

test("a split request gets the same response as an unsplit request, including errors", async () => {
  const controller = new Controller();
  const topics = names.slice(0, 1_000).map((name) => topic(name));
  await controller.ask({ kind: "create-topics", validateOnly: false, topics });
  const partitions = names.slice(0, 1_200).map((name, i) => ({ topic: name, partition: i % 7 === 0 ? 9 : 0 }));
  const command: AdminCommand = {
    kind: "reassign-partitions",
    factorMayChange: true,
    partitions: [...partitions, ...partitions.slice(0, 10)].map((one, i) => ({
      ...one,
      replicas: i % 5 === 0 ? ids(9) : ids(2, 1),
    })),
  };
  const whole = decideAdmin(controller.image, command, controller.model.context).reply;
  expect(new Set(whole.results.map(({ error }) => error)).size).toBeGreaterThan(2);
  expect(await controller.ask(command)).toEqual(whole);
  expect(controller.turns).toBeGreaterThan(5);
});

test("the partition limit applies to the whole request", async () => {
  const controller = new Controller();
  const topics = names.slice(0, 12).map((name) => topic(name, 1_000));
  const { results } = await controller.ask({ kind: "create-topics", validateOnly: false, topics });
  expect(results.map(({ error }) => error)).toEqual([
    ...Array<string>(10).fill("NONE"),
    ...Array<string>(2).fill("POLICY_VIOLATION"),
  ]);
  expect(controller.turns).toBeGreaterThan(0);
});
