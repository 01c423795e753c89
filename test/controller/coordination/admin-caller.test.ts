/**
 * Failures on the path to the controller are hidden from the client, as long as the controller has not decided the
 * command.
 */
import { expect, test } from "vitest";
import type { Rejection } from "../../../src/controller/coordination/admin-command-types.js";
import { AdminForwarder } from "../../../src/controller/coordination/calls/admin-forwarder.js";
import { ClusterImage } from "../../../src/controller/metadata/image-implementation.js";
import type { ErrorName } from "../../../src/protocol/wire/errors.js";
import { Simulation } from "../../../src/testing/sim-host/simulation.js";

const DEADLINE_MS = 1_000;

async function command(refusals: readonly ErrorName[]) {
  const simulation = new Simulation({ seed: "admin", text: true, logLevel: "warn" });
  const world = simulation.machine("broker").start().world({ role: "broker" });
  const caller = new AdminForwarder(
    world,
    () => ClusterImage.empty,
    () => false,
  );
  let asked = 0;
  const refuse = (error: ErrorName): Rejection => ({ ok: false, error, message: "not here" });
  const told = caller.admin(() => {
    const error = refusals[asked++];
    const reply = { error: null, message: null, results: [] };
    return Promise.resolve(error === undefined ? { reply, position: 0n } : refuse(error));
  }, DEADLINE_MS);
  await simulation.run(2 * DEADLINE_MS);
  return (await told).error;
}

test.each(["NOT_CONTROLLER", "STALE_BROKER_EPOCH"] as const)(
  "%s is retried until the request times out",
  async (error) => {
    expect(await command([error, error])).toBeNull();
    expect(await command(Array<ErrorName>(1_000).fill(error))).toBe("REQUEST_TIMED_OUT");
  },
);

test("any other error is returned without a retry", async () => {
  expect(await command(["CLUSTER_AUTHORIZATION_FAILED"])).toBe("CLUSTER_AUTHORIZATION_FAILED");
});
