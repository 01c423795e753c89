/** `kontiki check`. */
import type { Command } from "../command.js";
import { UsageError } from "../../client/cluster/errors.js";
import { commaList } from "../../platform/format/lists.js";
import type { ClusterOptions } from "../run-cluster-command.js";
import { note } from "../output/stderr-messages.js";

interface CheckOptions extends ClusterOptions {
  readonly test?: boolean;
  readonly requireAuth?: boolean;
  readonly production?: boolean;
  readonly skip?: readonly string[];
}

export function checkCommand(program: Command): void {
  program
    .command("check")
    .checksHealth()
    .summary("Check connectivity, or readiness for production")
    .description(
      'Check that clients on this machine can reach every running broker at its advertised address. Brokers that the cluster reports as down are skipped; "kontiki status" lists them. If any listener authenticates clients, the command also warns about listeners without authentication. With tiered storage, each broker also writes, reads, lists and deletes a test object in the bucket, if you have Alter on the cluster.\n\nThe exit code is 0 if clients can reach the brokers, 2 if they cannot or the bucket test fails, and 1 if no broker responds or the command line is invalid.',
    )
    .option(
      "--test",
      "Run a smoke test instead: check the quorum, then create, write to, read from and delete a topic; the exit code is 0 or 1",
    )
    .option("--require-auth", "Also exit with 2 if a listener bypasses authentication, or if that cannot be checked")
    .option(
      "--production",
      "Verify the production checklist instead, without changing anything; exit with 2 if a check fails or cannot run",
    )
    .option(
      "--skip <check,...>",
      "With --production, checks whose risk you accept; repeatable",
      (names: string, earlier: readonly string[] = []) => [...earlier, ...commaList(names)],
    )
    .examples(
      "kontiki check --bootstrap kafka.example.com:9092",
      "kontiki check --test",
      "kontiki check --production --skip auto-create",
    )
    .onCluster("nothing", async (client, options: CheckOptions) => {
      const { test, requireAuth = false, production, skip = [], bootstrap } = options;
      if (test && requireAuth) throw new UsageError("specify either --test or --require-auth");
      if (production && (test || requireAuth))
        throw new UsageError("--production cannot be combined with --test or --require-auth");
      if (!production && skip.length > 0) throw new UsageError("--skip requires --production");
      if (production) {
        const { checkProduction } = await import("../../tools/production/check-production.js");
        return checkProduction(client, { skip, bootstrap }, note);
      }
      return test
        ? (await import("../../tools/cluster/smoke-test.js")).testCluster(client, note)
        : (await import("../../tools/cluster/check-connectivity.js")).check(client, { requireAuth, withBucket: true });
    });
}
