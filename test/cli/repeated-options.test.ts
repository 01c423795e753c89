/** Every option with a value declares what a repetition means. */
import { type EventEmitter, getEventListeners } from "node:events";
import { expect, test, vi } from "vitest";
import { makeProgram } from "../../src/cli/program.js";
import type { Command, Option } from "../../src/cli/command.js";
import * as stdio from "../../src/platform/host/process/args-env-stdio.js";

vi.mock("../../src/platform/host/process/args-env-stdio.js", async (original) => ({
  ...(await original<typeof stdio>()),
  printError: vi.fn(),
}));

/** Options that select no data. A selecting option is "repeatable" in its help, or is named in `takesOne`. */
const LAST_WINS = `
  acks<acks> allow-other-clusters[true|false] arms<names> as<name> at<host:port> batch-size<size>
  before<offset|time> bootstrap<host:port,...> brokers-at<addresses> brokers<count> brokers<ids>
  by-duration<duration> changes<rate>
  clock<kind> command-config<file> compatibility<level> compression<codec> connections<count> connections<rate>
  console<port> control<port> coordination<kind> current-revision<name> data<dir> directory<id> disk<dir>
  duration<time> election<ms> ensemble<servers> faults<kinds> faults<names> fetch<size> first-offset<offset>
  folders<lists> for<time> format<text> from-config<file> from<dir> from<host:port,...> from<where> history<file>
  host<address> id<number> in-flight<count> input-format<format> insecure-password<text> isolation-level<level>
  iterations<count> keep-within<time> keep<count> keep<dir> key-message<name> key-schema[subject]
  key-separator<text> kills<count> last<count> limit<count> map-entries<how> max-bytes<size> max-disk-usage<percent>
  max<count> mechanism<name> members<count> message<name> metrics<names> minutes<count> node-id<id> nodes<count>
  null-marker<text> open-for<time> out<file> over<time> partitions<count> partitions<counts> password-file<file>
  plan<file>
  port<number> port<port> produce<size> profile<name> profile<profile> rate<rate> records<count> registry-ca<file>
  registry<url> removed-at<addresses>
  replay<file> replicas<count> report<file> request-time<percent> restart-after<time> revision<name>
  rounds<count> s3-addressing<style> s3-ca<file> s3-endpoint<url> s3-profile<name> s3-region<name> schema[subject]
  schemas<port> seed<seed> seeds<count> session<duration> share<index/count> shift-by<count> size<size> span<time>
  throttle<size> tick<ms> timeout<time> timestamp<time> to-datetime<time> to-offset<offset> to<dir> to<ids>
  to<topic> to<where> type<type> uncommitted<action> until<time> until<where> users-from<metadata>
  voters-at<address> voters<id@host:port,...> voters<ids> wait<time> warm-up<time> zookeeper-data<dir,...>
  zookeeper<host:port> zookeeper<which>`
  .trim()
  .split(/\s+/);

const SAMPLES = [
  ["1", "2"],
  ["a=1", "b=2"],
  ["read", "write"],
  ["users", "acls"],
  ["users", "schemas"],
];

const commandsOf = (command: Command): readonly Command[] => [command, ...command.subcommands().flatMap(commandsOf)];
const optionsOf = (program: Command) =>
  commandsOf(program).flatMap((command) =>
    command.options.filter((one) => one.required || one.optional).map((option) => ({ command, option })),
  );

function combines({ parseArg, variadic }: Option): boolean {
  if (parseArg === undefined) return variadic;
  const parse = (...texts: string[]) =>
    JSON.stringify(texts.reduce<unknown>((all, one) => parseArg(one, all), undefined));
  return SAMPLES.some(([first = "", second = ""]) => {
    try {
      return ![parse(first), parse(second)].includes(parse(first, second));
    } catch {
      return false; // not a value of this option
    }
  });
}

test("an option is combined if and only if its help says so", () => {
  const wrong = optionsOf(makeProgram()).filter(
    ({ option }) => combines(option) !== (option.variadic || option.description.includes("repeatable")),
  );
  expect(wrong.map(({ command, option }) => `${command.path()} ${option.flags}`)).toEqual([]);
});

test("only options that select no data silently keep their last value", () => {
  const silent = optionsOf(makeProgram()).filter(
    ({ command, option }) =>
      !combines(option) &&
      getEventListeners(command as unknown as EventEmitter, `option:${option.name()}`).length === 1,
  );
  const names = new Set(silent.map(({ option }) => option.flags.replace(/^.*--/, "").replace(" ", "")));
  expect([...names].sort()).toEqual(LAST_WINS.toSorted());
});

test("repeating a single-value option prints a note that names the ignored value", () => {
  const consume = makeProgram()
    .subcommands()
    .find((one) => one.name() === "consume");
  consume?.parseOptions(["--group", "a", "--group", "b", "--group=b", "--max", "1", "--max", "2"]);
  expect(consume?.opts()).toMatchObject({ group: "b", max: 2 });
  expect(vi.mocked(stdio.printError).mock.calls).toEqual([
    ["note: ignoring --group a: this command takes one --group, and uses the last\n"],
  ]);
});
