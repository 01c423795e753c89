/** Builds the `kontiki` program. Each command imports its implementation lazily, to keep startup fast. */
import { commandLine, exit } from "../platform/host/process/args-env-stdio.js";
import { Command, configureHelp, USAGE } from "./command.js";
import { aclsCommands } from "./commands/acls.js";
import { applyCommands } from "./commands/apply.js";
import { backupCommands } from "./commands/backup.js";
import { brokersCommands } from "./commands/brokers.js";
import { bundleCommand } from "./commands/bundle.js";
import { checkCommand } from "./commands/check.js";
import { compareCommand } from "./commands/compare.js";
import { completionCommands } from "./commands/completion.js";
import { consumeCommand } from "./commands/consume.js";
import { controlCommand } from "./commands/control.js";
import { copyCommand } from "./commands/copy.js";
import { deadLettersCommands } from "./commands/dead-letters.js";
import { devCommand } from "./commands/dev.js";
import { disksCommands } from "./commands/disks.js";
import { explainCommands } from "./commands/explain.js";
import { groupsCommands } from "./commands/groups.js";
import { labCommands } from "./commands/lab.js";
import { nodeCommand } from "./commands/node.js";
import { perfCommand } from "./commands/perf.js";
import { produceCommand } from "./commands/produce.js";
import { profileCommands } from "./commands/profile.js";
import { quorumCommands } from "./commands/quorum.js";
import { quotasCommands } from "./commands/quotas.js";
import { restoreCommand } from "./commands/restore.js";
import { reviveCommand } from "./commands/revive.js";
import { scaleCommand } from "./commands/scale.js";
import { schemasCommands } from "./commands/schemas.js";
import { simulateCommand } from "./commands/simulate.js";
import { statusCommand } from "./commands/status.js";
import { stopCommand } from "./commands/stop.js";
import { takeoverCommands } from "./commands/takeover.js";
import { tierCommands } from "./commands/tier.js";
import { topCommand } from "./commands/top.js";
import { topicsCommands } from "./commands/topics.js";
import { traceCommands } from "./commands/trace.js";
import { transactionsCommands } from "./commands/transactions.js";
import { usersCommands } from "./commands/users.js";
import { votersCommands } from "./commands/voters.js";
import { zookeeperCommand } from "./commands/zookeeper.js";
import { commandInsteadOf } from "./kafka-tool-compat/tool-to-command-map.js";
import { inOurWords } from "./kafka-tool-compat/translate.js";
import { groupHelp } from "./help-groups.js";
import { VERSION } from "../client/connection/version.js";

const COMMANDS = [
  devCommand,
  reviveCommand,
  nodeCommand,
  controlCommand,
  stopCommand,
  statusCommand,
  topCommand,
  explainCommands,
  checkCommand,
  topicsCommands,
  applyCommands,
  produceCommand,
  consumeCommand,
  schemasCommands,
  copyCommand,
  takeoverCommands,
  backupCommands,
  restoreCommand,
  groupsCommands,
  deadLettersCommands,
  transactionsCommands,
  traceCommands,
  bundleCommand,
  usersCommands,
  aclsCommands,
  quotasCommands,
  brokersCommands,
  disksCommands,
  votersCommands,
  quorumCommands,
  tierCommands,
  scaleCommand,
  perfCommand,
  simulateCommand,
  compareCommand,
  zookeeperCommand,
  labCommands,
  profileCommands,
  completionCommands,
] as const;

const WHERE_THE_CONSOLE_IS =
  'the console is a web page. "kontiki dev" prints its address, and a node serves it at kontiki.console.listener; "kontiki top" shows the same in a terminal';

export function makeProgram(): Command {
  const program = configureHelp(new Command("kontiki"))
    .description("Run and manage a Kafka-compatible distributed log.")
    .version(VERSION, "-V, --version", "Show the version")
    .helpCommand("help [command]", "Show help for a command")
    .showSuggestionAfterError()
    .adviseOnUnknown((word) => (word === "console" ? WHERE_THE_CONSOLE_IS : commandInsteadOf(word)))
    .exitOverride(({ exitCode }) => exit(exitCode === 0 ? 0 : USAGE))
    .examples(
      "kontiki dev",
      "kontiki topics create orders --partitions 6",
      "echo 'a first record' | kontiki produce orders",
      "kontiki consume orders",
      "kontiki status --bootstrap kafka-1:9092",
      "kontiki profile add prod --bootstrap kafka-1:9092",
      "kontiki help topics",
    );
  for (const add of COMMANDS) add(program);
  return groupHelp(program);
}

export function run(): Promise<unknown> {
  const program = makeProgram();
  return program.parseAsync(inOurWords(program, commandLine()), { from: "user" });
}
