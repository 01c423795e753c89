/** `kontiki lab`. */
import { type Command, integerBetween, timeOption } from "../command.js";

interface Given {
  readonly members: number;
  readonly partitions: number;
  readonly session: number;
  readonly zookeeper?: string;
  readonly json?: boolean;
}

export function labCommands(program: Command): void {
  const lab = program.command("lab").description("Run experiments that compare designs");
  lab
    .command("old-consumer")
    .summary("Compare ZooKeeper-based and coordinator-based rebalancing")
    .description(
      "Rebalance a consumer group twice: with Kafka's original protocol, in which each member claims partitions through ZooKeeper, and with the group coordinator. The members start sequentially; then one member joins, one leaves, one is killed, and the rest commit offsets. The servers run in this process on free ports, and their data is removed afterwards.",
    )
    .option("--members <count>", "Initial number of group members", integerBetween(2, 200), 8)
    .option("--partitions <count>", "Number of partitions; must exceed --members", integerBetween(4, 2_000), 32)
    .addOption(timeOption("--session <duration>", "Session timeout of the group members", "6s"))
    .option(
      "--zookeeper <host:port>",
      "Use this ZooKeeper server (3.6 or later); the experiment's znodes are removed afterwards",
    )
    .json()
    .examples("kontiki lab old-consumer", "kontiki lab old-consumer --members 20 --partitions 100")
    .action(async (given: Given) => {
      const { members, partitions, session: sessionMs, zookeeper = null, json = false } = given;
      const { oldConsumerLab } = await import("../command-runners/zookeeper-consumer-rebalance-demo.js");
      await oldConsumerLab({ members, partitions, sessionMs, zookeeper, json });
    });
}
