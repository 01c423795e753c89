/** `kontiki check`. */
import type { Command } from "../command-line.js";
import { UsageError } from "../../client/cluster/errors.js";
import { note } from "../output/note.js";

export function checkCommand(program: Command): void {
  program
    .command("check")
    .checksHealth()
    .summary("Check that clients can reach every running broker")
    .description(
      'Check that clients on this machine can reach every running broker at its advertised address. Brokers that the cluster reports as down are skipped; "kontiki status" lists them. If any listener authenticates clients, the command also warns about listeners without authentication.\n\nThe exit code is 0 if clients can reach the brokers, 2 if they cannot, and 1 if no broker responds or the command line is invalid.',
    )
    .option(
      "--test",
      "Run a smoke test instead: check the quorum, then create, write to, read from and delete a topic; the exit code is 0 or 1",
    )
    .option("--require-auth", "Also exit with 2 if a listener bypasses authentication, or if that cannot be checked")
    .examples("kontiki check --bootstrap kafka.example.com:9092", "kontiki check --test")
    .onCluster("nothing", async (client, { test, requireAuth = false }: { test?: boolean; requireAuth?: boolean }) => {
      if (test && requireAuth) throw new UsageError("specify either --test or --require-auth");
      return test
        ? (await import("../../tools/cluster/test-cluster.js")).testCluster(client, note)
        : (await import("../../tools/cluster/check.js")).check(client, { requireAuth });
    });
}
