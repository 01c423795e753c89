/**
 * A node probes its own advertised addresses. Tests which responses cause a warning, when it is logged, and what it
 * says.
 */
import { expect, test } from "vitest";
import { checkSelf, whatIsWrong } from "../../src/node/advertised-listener-check.js";
import { errorCode } from "../../src/protocol/wire/errors.js";
import { MetadataRequest, MetadataResponse } from "../../src/protocol/wire/messages/03-metadata.js";
import {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
} from "../../src/protocol/wire/messages/32-describe-configs.js";
import { Simulation } from "../../src/testing/sim-host/simulation.js";
import type { LogFields, Logger } from "../../src/platform/world/logger.js";
import type { World } from "../../src/platform/world/world.js";
import { answering, fakeBroker } from "../cli/fake-broker.js";

interface Line {
  readonly atS: number;
  readonly level: "info" | "warn";
  readonly fields: LogFields;
}

/** Responds as broker `id` of a cluster. "controller" does not support Metadata, and "mute" closes the connection. */
async function serve(
  world: World,
  port: number,
  who: { readonly id: number; readonly clusterId: string } | "controller" | "mute",
): Promise<void> {
  const handlers =
    typeof who === "string"
      ? []
      : [
          answering(MetadataRequest, MetadataResponse, () => ({
            brokers: [],
            clusterId: who.clusterId,
            controllerId: 1,
            topics: [],
          })),
          answering(DescribeConfigsRequest, DescribeConfigsResponse, ({ resources }) => ({
            throttleTimeMs: 0,
            results: resources.map(({ resourceName, resourceType }) => ({
              resourceType,
              resourceName,
              configs: [],
              ...(resourceName === String(who.id)
                ? { errorCode: 0, errorMessage: null }
                : {
                    errorCode: errorCode("INVALID_REQUEST"),
                    errorMessage: `Unexpected broker id, expected ${who.id} or empty string, but received ${resourceName}`,
                  }),
            })),
          })),
        ];
  if (who !== "mute") return void (await fakeBroker(world, handlers, port));
  await world.network.listen({ host: "", port }, (connection) => {
    connection.onEnd(() => undefined);
    connection.onFinish(() => connection.destroy());
    connection.onDrain(() => undefined);
    connection.onData(() => connection.destroy());
  });
}

/**
 * @param prepare may change the network over time.
 * @returns what the node logged within the given number of virtual seconds
 */
async function said(
  host: string,
  seconds: number,
  prepare: (here: World, sim: Simulation) => Promise<void>,
  inContainer = false,
): Promise<readonly Line[]> {
  const sim = new Simulation({ guarded: false, seed: 1 });
  const lines: Line[] = [];
  try {
    await sim.drive(async () => {
      const world = sim.machine("n1").start().world({ role: "broker" });
      const beganMs = world.clock.nowMs();
      const note = (level: Line["level"]) => (fields: LogFields) =>
        void lines.push({ atS: (world.clock.nowMs() - beganMs) / 1000, level, fields });
      const logger: Logger = {
        debug: note("info"),
        info: note("info"),
        warn: note("warn"),
        error: note("warn"),
        with: () => logger,
      };
      await prepare(world, sim);
      checkSelf(
        {
          clock: world.clock,
          network: world.network,
          random: world.random,
          logger,
          own: (promise: Promise<unknown>, what: string) => world.own(promise, what),
        } as unknown as World,
        1,
        { clusterId: "c", addresses: [{ name: "EXTERNAL", host, port: 9094 }] },
        [],
        inContainer,
      );
      await world.clock.sleep(seconds * 1_000);
    });
  } finally {
    sim.end();
  }
  return lines;
}

test("a node that reaches itself logs nothing", async () => {
  expect(await said("n1", 900, (here) => serve(here, 9094, { id: 1, clusterId: "c" }))).toEqual([]);
});

test("a node in a container does not warn about a port that is published on localhost", async () => {
  const levels = async (host: string, inContainer: boolean) =>
    (await said(host, 100, () => Promise.resolve(), inContainer)).map((one) => one.level);
  expect(await levels("localhost", true)).toEqual([]);
  expect(await levels("localhost", false)).toEqual(["warn"]);
  expect(await levels("n1", true)).toEqual(["warn"]);
});

test("an unreachable address gets a grace period, then one warning, and a log line once it is reachable", async () => {
  expect(
    await said(
      "n1",
      900,
      async (here) => void here.clock.after(25_000, () => void serve(here, 9094, { id: 1, clusterId: "c" })),
    ),
  ).toEqual([]);
  const late = await said(
    "n1",
    900,
    async (here) => void here.clock.after(200_000, () => void serve(here, 9094, { id: 1, clusterId: "c" })),
  );
  expect(late.map((one) => one.level)).toEqual(["warn", "info"]);
  expect(late[0]?.atS).toBeGreaterThanOrEqual(35);
  expect(late[0]?.atS).toBeLessThan(70);
  expect(late[0]?.fields).toMatchObject({
    listener: "EXTERNAL",
    address: "n1:9094",
    detail: expect.stringMatching(/refused.*hairpin NAT.*kontiki check --bootstrap n1:9094/),
  });
  expect((await said("n1", 3_000, () => Promise.resolve())).map((one) => one.level)).toEqual(["warn"]);
});

const OTHERS: readonly (readonly [
  what: string,
  host: string,
  who: Parameters<typeof serve>[2] | null,
  told: RegExp,
])[] = [
  [
    "another node",
    "n2",
    { id: 2, clusterId: "c" },
    /^node 2 responds at this address: .*\{id\} in advertised\.listeners=EXTERNAL/,
  ],
  [
    "a node of another cluster, though its id is the same",
    "n2",
    { id: 1, clusterId: "d" },
    /^a node of another cluster responds at this address \(d\)/,
  ],
  ["a controller", "n2", "controller", /^a controller responds at this address/],
  ["another program", "n2", "mute", /does not respond like a broker/],
  ["a name that nobody knows", "nowhere", null, /^the host name does not resolve on this node/],
];

test.each(OTHERS)("the warning names what responds instead of the node: %s", async (_, host, who, told) => {
  const lines = await said(
    host,
    100,
    async (_here, sim) =>
      void (who === null || (await serve(sim.machine("n2").start().world({ role: "other" }), 9094, who))),
  );
  expect(lines).toMatchObject([{ level: "warn", fields: { detail: expect.stringMatching(told) } }]);
});

test("the warning for a loopback address does not suggest hairpin NAT", () => {
  expect(
    whatIsWrong({ kind: "unreachable", code: "refused" }, { name: "A", host: "127.0.0.1", port: 1 }),
  ).not.toContain("hairpin");
});
