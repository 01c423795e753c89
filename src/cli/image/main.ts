/**
 * The entry point of the container image's Kafka scripts: `main.js TOOL ARGUMENTS`. deploy/image-root.mjs generates the
 * scripts.
 */
import "../../platform/host/process/launch.js";
import { commandLine } from "../../platform/host/process/args-env-stdio.js";
import { fail } from "../command.js";
import { UsageError } from "../../client/cluster/errors.js";

async function run([tool = "", ...given]: readonly string[]): Promise<void> {
  const scripts = () => import("./start-script-emulation.js");
  const tools = () => import("./kafka-client-script-emulation.js");
  switch (tool) {
    case "run":
    case "kafka-server-start":
      return (await scripts()).startServer(given);
    case "kafka-storage":
      return (await scripts()).storage(given);
    case "zookeeper-server-start":
      return (await scripts()).startZooKeeper(given);
    case "kafka-topics":
      return (await tools()).kafkaTopics(given);
    case "kafka-broker-api-versions":
    case "kafka-cluster":
    case "kafka-metadata-quorum":
      return (await tools()).kafkaProbe(given);
    case "cub":
      return (await tools()).cub(given);
    case "kafka-configs":
      return (await tools()).kafkaConfigs(given);
    case "kafka-console-producer":
      return (await tools()).consoleProducer(given);
    case "kafka-console-consumer":
      return (await tools()).consoleConsumer(given);
    case "kafka-consumer-groups":
      return (await tools()).consumerGroups(given);
    case "kafka-get-offsets":
      return (await tools()).kafkaGetOffsets(given);
    case "kafka-leader-election":
      return (await tools()).leaderElection(given);
    case "kafka-acls":
      return (await tools()).kafkaAcls(given);
    default:
      throw new UsageError(`${tool} is not in this image: use "kontiki --help"`);
  }
}

run(commandLine()).catch((error: unknown) => fail(error, 1));
