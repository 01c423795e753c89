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
      'Check that clients on this machine can reach every running broker at its advertised address. Brokers that the cluster knows to be down are left out: "kontiki status" shows them. If any listener authenticates clients, it also warns of listeners that do not.\n\nThe exit code is 0 if clients can reach the brokers, 2 if they cannot, and 1 if no broker answers or the command line is wrong.',
    )
    .option(
      "--test",
      "Test the cluster instead: check its quorum, then create a topic, write to it, read from it and delete it; the exit code is 0 or 1",
    )
    .option("--require-auth", "Also exit with 2 if a listener bypasses authentication, or if that cannot be checked")
    .examples("kontiki check --bootstrap kafka.example.com:9092", "kontiki check --test")
    .onCluster("nothing", async (client, { test, requireAuth = false }: { test?: boolean; requireAuth?: boolean }) => {
      if (test && requireAuth) throw new UsageError("give either --test or --require-auth");
      return test
        ? (await import("../../tools/cluster/test-cluster.js")).testCluster(client, note)
        : (await import("../../tools/cluster/check.js")).check(client, { requireAuth });
    });
}
