/** `kontiki lab`. */
import { type Command, integerBetween, timeOption } from "../command-line.js";

interface Given {
  readonly members: number;
  readonly partitions: number;
  readonly session: number;
  readonly zookeeper?: string;
  readonly json?: boolean;
}

export function labCommands(program: Command): void {
  const lab = program.command("lab").description("Watch designs at work, and measure them");
  lab
    .command("old-consumer")
    .summary("Compare Kafka's first consumer with a group coordinator")
    .description(
      "Balance a group as Kafka's first consumer did, where each member took its partitions through ZooKeeper, and again with the group coordinator. Members start one after the other; then one more joins, one leaves, one is killed, and the others commit. Servers are started in this process, on free ports, and leave nothing behind.",
    )
    .option("--members <count>", "Members that start", integerBetween(2, 200), 8)
    .option("--partitions <count>", "Partitions that they share; more than members", integerBetween(4, 2_000), 32)
    .addOption(timeOption("--session <duration>", "How long the servers wait for a silent member", "6s"))
    .option("--zookeeper <host:port>", "Use this ZooKeeper, 3.6 or later; what is written there is removed at the end")
    .json()
    .examples("kontiki lab old-consumer", "kontiki lab old-consumer --members 20 --partitions 100")
    .action(async (given: Given) => {
      const { members, partitions, session: sessionMs, zookeeper = null, json = false } = given;
      const { oldConsumerLab } = await import("../runs/old-consumer.js");
      await oldConsumerLab({ members, partitions, sessionMs, zookeeper, json });
    });
}
