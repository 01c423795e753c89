/** `kontiki disks`. */
import { type Command, numberFromZero } from "../command.js";
import { withProgress } from "../output/live-line.js";
import { note } from "../output/stderr-messages.js";

export function disksCommands(program: Command): void {
  const disks = program.command("disks").description("List broker disks, and replace a failed disk");

  disks
    .command("list", { isDefault: true })
    .summary("List the disks of all brokers")
    .description("List the log directories of all brokers, with their state, replicas and free disk space.")
    .examples("kontiki disks list")
    .onCluster("diagnose", async (client) => (await import("../../tools/disks/list.js")).listDisks(client, note));

  disks
    .command("replace")
    .summary("Rebuild a failed disk's replicas on a new disk")
    .description(
      "Bring an empty replacement disk online on a running broker, and replicate the failed disk's partitions from the other brokers. Mount the new disk at the failed disk's path first.",
    )
    .argument("<broker>", "Broker id", numberFromZero)
    .argument("<dir>", "Log directory on the disk, as listed in the broker's log.dirs")
    .option("--no-wait", "Do not wait until the replicas are in sync")
    .examples("kontiki disks replace 2 /mnt/disk-b")
    .onCluster("write", async (client, broker: number, directory: string, { wait }: { wait: boolean }) => {
      const { replaceDisk } = await import("../../tools/disks/replace.js");
      return withProgress((line) => replaceDisk(client, { ...line, broker, directory, wait }));
    });
}
