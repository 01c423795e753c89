/** The CronJob that rebalances partitions. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { BOOTSTRAP, filesIn, jobOf, podAt } from "./backup.mjs";
import { podOf } from "./restricted.mjs";
import { startNode } from "./settings.mjs";

export async function checkBalance({ check, folder, rendered, objectsWith }) {
  const secured = rendered.get("ci/balance.yaml");
  const throttleOf = (job) => podOf(job).containers[0].command.slice(-2).join(" ");

  await check("balance.schedule adds one throttled CronJob whose runs do not overlap", async () => {
    const job = jobOf(secured);
    assert.deepEqual(
      secured.filter((one) => one !== job),
      rendered.get("ci/closed.yaml"),
    );
    assert.deepEqual(
      [job.metadata.name, job.spec.schedule, job.spec.timeZone, job.spec.concurrencyPolicy, throttleOf(job)],
      ["r-kontiki-balance", "0 4 * * 0", "Europe/Oslo", "Forbid", "--throttle 20MiB"],
    );
    // Null removes a default, as --reuse-values does in an upgrade from an older chart.
    assert.equal(jobOf(await objectsWith("balance=null")), undefined);
    const reused = jobOf(
      await objectsWith(
        "balance.schedule=@daily,balance.throttle=null,balance.timeZone=null",
        `fullnameOverride=${"n".repeat(63)}`,
      ),
    );
    assert.equal(throttleOf(reused), "--throttle 50MiB");
    assert.ok(reused.metadata.name.length <= 52, "Kubernetes limits a CronJob's name to 52 characters");
    await assert.rejects(objectsWith("balance.schedule=weekly"), /schedule/);
  });

  await check("the balance CronJob authenticates over TLS", () =>
    startNode(folder, secured, [], async (_, work, bootstrap) => {
      const secrets = {
        "kontiki-tls": filesIn(join(work, "secrets-tls")),
        "kontiki-admin": filesIn(join(work, "secrets-admin")),
      };
      const { stdout } = await podAt(join(work, "pod"), folder, jobOf(secured), secrets, { [BOOTSTRAP]: bootstrap })();
      return stdout.includes("nothing to move") ? [] : [stdout];
    }),
  );
}
