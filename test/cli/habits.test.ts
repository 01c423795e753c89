/** Command lines of Kafka's scripts and of kcat, typed after `kontiki`. */
import { Command as Parser } from "commander";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Command } from "../../src/cli/command.js";
import { ACTIONS, OPTIONS } from "../../src/cli/kafka-tool-compat/option-translation-table.js";
import { inOurWords } from "../../src/cli/kafka-tool-compat/translate.js";
import { makeProgram } from "../../src/cli/program.js";

const all = (command: Command): Command[] => [command, ...command.subcommands().flatMap(all)];

/**
 * Parses a command line as the program does, without running it.
 * @returns the command with its arguments and options, or the error
 */
function parse(line: string | readonly string[]): unknown {
  const program = makeProgram();
  let parsed: unknown;
  for (const command of all(program)) {
    command.configureOutput({ writeErr: () => undefined }).exitOverride();
    if (command.subcommands().length > 0) continue;
    // Our own `action` would first read the client file.
    Parser.prototype.action.call(
      command,
      () => void (parsed = [command.path(), command.processedArgs, command.opts()]),
    );
  }
  try {
    program.parse(inOurWords(program, typeof line === "string" ? line.split(" ") : line), { from: "user" });
    return parsed;
  } catch (error) {
    return (error as Error).message;
  }
}

test.each([
  [
    "topics --bootstrap-server a:1 --create --if-not-exists --topic t --partitions 6 --replication-factor 3",
    "topics create t --partitions 6 --replicas 3 --if-not-exists --bootstrap a:1",
  ],
  ["topics create t --replication-factor=2", "topics create t --replicas 2"],
  ["topics --list --exclude-internal", "topics list"],
  ["topics describe --topic t", "topics describe t"],
  ["topics --delete --topic t --if-exists", "topics delete t --if-exists"],
  [
    "topics --alter --entity-type topics --entity-name t --add-config cleanup.policy=[compact,delete],a=1 --delete-config b,c",
    "topics alter t --config cleanup.policy=compact,delete --config a=1 --remove-config b --remove-config c",
  ],
  ["brokers --describe --entity-type brokers --entity-name 2 --all", "brokers config 2 --all"],
  ["brokers --alter --entity-name 2 --add-config a=1", "brokers alter --broker 2 --config a=1"],
  ["groups --describe --group -odd --members", "groups describe --members -- -odd"],
  ["groups --delete-offsets --group g --topic t:0,1", "groups delete g --topic t:0,1"],
  ["groups --delete --group a --group b", "groups delete a b"],
  [
    "groups --reset-offsets --group g --topic t --to-earliest --execute",
    "groups reset g --topic t --to-earliest --yes",
  ],
  [
    "acls --add --allow-principal User:a --allow-host ::1 --operation Read --topic t --resource-pattern-type PREFIXED",
    "acls add --allow User:a --host ::1 --operation read --topic t --prefixed",
  ],
  ["acls -b a:1 --topic t", "acls list --topic t --bootstrap a:1"],
  ["transactions --bootstrap-server a:1 describe --transactional-id x", "transactions describe x --bootstrap a:1"],
  ["-C -b a:1 -t t -p 2 -o beginning -eq -c5", "consume t --partition 2 --no-follow --max 5 --bootstrap a:1"],
  ["consume -G g a b -o end -Z", "consume a b --group g --from latest --null-marker NULL"],
  ["-b a:1 -G g -o beginning -c 4 t", "consume t --group g --max 4 --bootstrap a:1"],
  ["-C -t t -X isolation.level=read_committed", "consume t --isolation-level read_committed"],
  ["produce --topic t --producer-property acks=all", "produce t"],
  ["consume -t t -o -10", "consume t --offset -10"],
  ["consume -t t -o s@1798761599000", "consume t --from @1798761599000"],
  ["consume --topic t --property print.key=true --property key.separator=:", "consume t -K :"],
  ["consume --topic t --property key.separator=:", "consume t"],
  ["-P -b a:1 -t t -K : -H h=1 -z lz4 -p 0", "produce t -K : --header h=1 --compression lz4 --partition 0 -b a:1"],
  ["produce --topic t --property parse.key=true --compression-codec", "produce t -K \\t --compression gzip"],
  ["produce --topic t --reader-property=key.separator=: --reader-property=parse.key=true", "produce t -K :"],
  ["produce --topic t --property key.separator=: --producer.config f", "produce t --command-config f"],
  ["copy --from a:1 --to b:2 --topic t", "copy --from a:1 --bootstrap b:2 --topic t"],
  ["perf produce --num-records 9 --record-size 100 --throughput -1", "perf produce --records 9 --size 100"],
])("%s means %s", (theirs, ours) => {
  expect(parse(ours)).toBeInstanceOf(Array);
  expect(parse(theirs)).toEqual(parse(ours));
});

test.each([
  ["topics --describe --under-replicated-partitions", '"kontiki status" lists'],
  ["topics --create --delete --topic t", "--create and --delete are separate commands"],
  ["topics --alter --entity-type users --entity-name t", "this command is for topics"],
  ["topics describe --topic", "option '--topic' argument missing"],
  ["topics list --nothing", `unknown option '--nothing': "kontiki topics list --help" lists the options`],
  ["groups --delete-offsets --group g", "--delete-offsets requires --topic"],
  ["acls --remove --allow-principal User:a --topic t --force", "matches every operation"],
  ["acls add --allow-principal a --deny-principal b --allow-host h --topic t", "run a separate command for each"],
  ["consume -t t -X security.protocol=SSL", "--command-config FILE"],
  ["-b a:1 -t t -e", "requires -C to consume"],
  ["produce --topic t --request-required-acks 0", "acks=all"],
  ["kafka-delete-records.sh", 'use "kontiki topics empty"'],
  ["backup verfy --from x", `unknown command 'verfy': the subcommands of "kontiki backup" are`],
  ["brokers settings", `unknown command 'settings': the subcommands of "kontiki brokers" are list, config,`],
  [
    "topics --describe",
    `'name'. "kontiki topics describe --help" shows examples and options:\n  kontiki topics describe`,
  ],
  ["-P -t orders records.bin", '"kontiki produce --help" shows examples and options'],
  ["users list alice", "too many arguments for 'list'"],
])("%s is answered with: %s", (line, says) => {
  expect(parse(line)).toContain(says);
});

test("excess arguments are counted but not printed, because one may be a password", () => {
  expect(parse("users add alice hunter2")).toContain('Expected 1 argument but got 2. "kontiki users add --help"');
});

test("every translation belongs to a command, and none is hidden by an option of that command", () => {
  const commands = new Map(all(makeProgram()).map((one) => [one.path().replace(/^kontiki ?/, ""), one]));
  for (const [path, rules] of Object.entries(OPTIONS)) {
    const own = commands.get(path)?.options.flatMap(({ long, short }) => [long, short]);
    expect(
      own?.filter((flag) => flag !== undefined && flag in rules),
      path,
    ).toEqual([]);
  }
  for (const [path, actions] of Object.entries(ACTIONS))
    for (const action of Object.values(actions).filter((one) => typeof one === "string"))
      expect([...commands.keys()]).toContain(`${path} ${action}`.trim());
});

test("a command line in Kontiki's own syntax is unchanged, whatever its values look like", async () => {
  const program = makeProgram();
  const foreign = Object.values({ ...ACTIONS, ...OPTIONS }).flatMap((rules) => Object.keys(rules));
  const value = fc.oneof(fc.constantFrom(...foreign, "--", "-b", "-Ceq"), fc.string());
  const lines = all(program)
    .filter((one) => one.subcommands().length === 0 && one.options.length > 0)
    .map((command) => {
      const option = fc
        .tuple(fc.constantFrom(...command.options), value)
        .map(([{ long = "", required }, text]) => (required ? [long, text] : [long]));
      return fc
        .tuple(fc.array(option, { maxLength: 4 }), fc.array(value, { maxLength: 2 }))
        .map(([options, rest]) => [...command.path().split(" ").slice(1), ...options.flat(), "--", ...rest]);
    });
  await fc.assert(
    fc.property(fc.oneof(...lines), (line) => void expect(inOurWords(program, line)).toEqual(line)),
    { seed: 46, numRuns: 2_000 },
  );
});
