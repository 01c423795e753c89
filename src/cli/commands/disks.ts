/** `kontiki disks`. */
import { type Command, numberFromZero } from "../command-line.js";
import { withProgress } from "../output/live-line.js";
import { note } from "../output/note.js";

export function disksCommands(program: Command): void {
  const disks = program.command("disks").description("List the brokers' disks, and replace a failed one");

  disks
    .command("list", { isDefault: true })
    .summary("List the disks of all brokers")
    .description("List the folders in log.dirs of all brokers, with their state, replicas and free room.")
    .examples("kontiki disks list")
    .onCluster("read", async (client) => (await import("../../tools/disks/list.js")).listDisks(client, note));

  disks
    .command("replace")
    .summary("Fill an empty disk in place of a failed one")
    .description(
      "Have a running broker use the empty disk that is mounted in place of a failed one, and fetch its replicas again from the other brokers.",
    )
    .argument("<broker>", "Id of the broker", numberFromZero)
    .argument("<folder>", "Folder of the disk, as in the broker's log.dirs")
    .option("--no-wait", "Do not wait until the replicas are in sync")
    .examples("kontiki disks replace 2 /mnt/disk-b")
    .onCluster("write", async (client, broker: number, folder: string, { wait }: { wait: boolean }) => {
      const { replaceDisk } = await import("../../tools/disks/replace.js");
      return withProgress((line) => replaceDisk(client, { ...line, broker, folder, wait }));
    });
}
