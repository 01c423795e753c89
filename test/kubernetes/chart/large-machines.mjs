/** The preset for several brokers per machine. */
import assert from "node:assert/strict";
import { podOf } from "./restricted.mjs";
import { asEachPod } from "./settings.mjs";

/** @param objectsWith renders the production values and the preset with `name=value` pairs */
export async function checkLargeMachines({ check, objectsWith }) {
  await check("large machines have one controller and three brokers each, and are their rack", async () => {
    const objects = await objectsWith();
    const pool = (name) =>
      podOf(objects.find(({ kind, metadata }) => kind === "StatefulSet" && metadata.name.endsWith(name)));
    assert.ok(pool("controller").affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution);
    assert.deepEqual(Object.keys(pool("broker").affinity), ["podAffinity"]);
    const [{ maxSkew, minDomains, whenUnsatisfiable }] = pool("broker").topologySpreadConstraints;
    assert.deepEqual([maxSkew, minDomains, whenUnsatisfiable], [3, 100_000, "DoNotSchedule"]);
    return asEachPod(objects, ({ rack, settings }) => {
      assert.deepEqual([rack, settings.number("kontiki.min.racks")], ["[fd00::7]", 3]);
      return [];
    });
  });

  await check("large machines reject values that would not survive the loss of one", async () => {
    for (const [pair, why] of [
      ["controller.combined=true", /dedicated controllers/],
      ["controller.replicas=1", /dedicated controllers/],
      ["scheduling.antiAffinity=soft", /dedicated controllers/],
      ["broker.replicas=6", /do not fill/],
      ["broker.replicas=10", /do not fill/],
      ["rack.from=none", /as their rack/],
      ["rack.value=r{ordinal}", /as their rack/],
      ["pdb.maxUnavailable=2", /two machines/],
    ])
      await assert.rejects(objectsWith(pair), why, pair);
    await objectsWith("broker.replicas=12", "rack.from=podLabel");
  });
}
