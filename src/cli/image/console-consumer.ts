/** Translates the options of kafka-console-consumer.sh and reproduces its default output format, without I/O. */
import { UsageError } from "../../client/cluster/errors.js";
import { INT32_MAX, oneOf, wholeNumber } from "../../tools/common/parse-option-values.js";
import type { LineFormat, Printed } from "../../tools/records/consume-format-string.js";
import type { Given } from "../command-runners/consume.js";
import { isTrue } from "./kafka-script-translations.js";
import type { Syntax, ToolArguments } from "./tool-arguments.js";

const FORMATTER_OPTIONS: readonly string[] = ["property", "formatter-property"];
const CLIENT_OPTIONS: readonly string[] = ["consumer-property", "command-property"];
const FORMATTER_PROPERTIES: readonly string[] = [
  ...["print.timestamp", "print.partition", "print.offset", "print.headers", "print.key", "print.value"],
  ...["key.separator", "line.separator", "headers.separator", "null.literal"],
];

export const CONSOLE_CONSUMER: Syntax = {
  valued: [
    ...["topic", "max-messages", "group", "partition", "offset", "timeout-ms", "isolation-level"],
    ...FORMATTER_OPTIONS,
    ...CLIENT_OPTIONS,
  ],
  flags: ["from-beginning"],
  instead: "kontiki consume",
};

/** @param file the settings in --consumer.config. @throws UsageError */
export function consumerOptions(
  line: ToolArguments,
  file: ReadonlyMap<string, string>,
  warn: (text: string) => void = () => undefined,
): Omit<Given, "bootstrap"> {
  const typed = line.properties(CLIENT_OPTIONS, ["group.id", "auto.offset.reset", "isolation.level"]);
  const setting = (name: string) => (typed.get(name) ?? file.get(name))?.trim();
  const group = groupOf(line, [line.one("group"), typed.get("group.id")?.trim()], file, warn);
  if (group !== undefined && line.has("partition")) throw new UsageError("--partition cannot be used with a group");
  if (line.has("offset") && (!line.has("partition") || line.has("from-beginning")))
    throw new UsageError("--offset requires --partition, and cannot be used with --from-beginning");
  let start = (
    line.one("offset") ?? (line.has("from-beginning") ? "earliest" : (setting("auto.offset.reset") ?? "latest"))
  ).toLowerCase();
  if (start !== "earliest" && start !== "latest" && !line.has("offset")) {
    if (group !== undefined || typed.has("auto.offset.reset")) throw line.unsupported(`auto.offset.reset=${start}`);
    warn(`ignoring auto.offset.reset=${start} of the configuration file: starting at the end`);
    start = "latest";
  }
  const level = line.one("isolation-level") ?? setting("isolation.level");
  const number = (name: string, min: number, max = Number.MAX_SAFE_INTEGER) =>
    named(name, () => wholeNumber(line.required(name), [min, max]));
  const formatter = line.properties(FORMATTER_OPTIONS, FORMATTER_PROPERTIES);
  return {
    from: start === "earliest" ? "beginning" : start === "latest" ? start : number("offset", 0),
    follow: true,
    decode: false,
    committed:
      level !== undefined &&
      named("isolation-level", () => oneOf("read_uncommitted", "read_committed")(level)) === "read_committed",
    isLevelNamed: level !== undefined,
    format: formatOf(formatter),
    ...(group !== undefined && { group }),
    ...(line.has("partition") && { partition: number("partition", 0, INT32_MAX) }),
    ...(line.has("max-messages") && { max: number("max-messages", 1) }),
    ...(line.has("timeout-ms") && { idleMs: number("timeout-ms", 0, INT32_MAX) }),
  };
}

/**
 * Selects the consumer group, and warns if it comes only from the file, which is often an application's file passed
 * just for its credentials.
 * @param typed the group names on the command line
 */
function groupOf(
  line: ToolArguments,
  typed: readonly (string | undefined)[],
  file: ReadonlyMap<string, string>,
  warn: (text: string) => void,
): string | undefined {
  const [group, other] = new Set([...typed, file.get("group.id")?.trim()].filter((one) => one !== undefined));
  if (other !== undefined || group === "") throw new UsageError("--group and group.id must specify the same group");
  if (group === undefined) return undefined;
  const commits = isTrue(file, "enable.auto.commit", true);
  if (typed.includes(group)) {
    if (commits) return group;
    throw line.unsupported("a group with enable.auto.commit=false");
  }
  warn(
    commits
      ? `the configuration file has group.id=${group}: this command joins that group and commits the offsets of the printed records`
      : `the configuration file has enable.auto.commit=false: reading without a group, not from the offsets of ${group}`,
  );
  return commits ? group : undefined;
}

function named<T>(option: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof UsageError ? error.prepend(`--${option}: `) : error;
  }
}

function formatOf(properties: ReadonlyMap<string, string>): LineFormat {
  const absent = properties.get("null.literal") ?? "null";
  const comma = properties.get("headers.separator") ?? ",";
  const columns: Record<string, (record: Printed) => readonly (string | Uint8Array)[]> = {
    timestamp: ({ timestamp, isLogAppendTime }) => [`${isLogAppendTime ? "LogAppendTime" : "CreateTime"}:${timestamp}`],
    partition: ({ partition }) => [`Partition:${partition}`],
    offset: ({ offset }) => [`Offset:${offset}`],
    headers: ({ headers }) =>
      headers.length === 0
        ? ["NO_HEADERS"]
        : headers.flatMap(({ key, value }, i) => [i > 0 ? comma : "", Buffer.from(key), ":", value ?? absent]),
    key: ({ key }) => [key ?? absent],
    value: ({ value }) => [value ?? absent],
  };
  const [between, end] = [properties.get("key.separator") ?? "\t", properties.get("line.separator") ?? "\n"];
  return Object.entries(columns)
    .filter(([name]) => isTrue(properties, `print.${name}`, name === "value"))
    .flatMap(([, column], i, all) => [column, Buffer.from(i < all.length - 1 ? between : end)]);
}
