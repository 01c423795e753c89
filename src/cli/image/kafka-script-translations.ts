/** Translates the command lines of Kafka's scripts into those of `kontiki`, keeping Kafka's defaults. Pure. */
import { UsageError } from "../../client/cluster/errors.js";
import { timeOf } from "../../platform/format/times.js";
import type { Syntax, ToolArguments } from "./tool-arguments.js";

export interface Script {
  readonly syntax: Syntax;
  /**
   * Returns the `kontiki` arguments, which may still contain options for `inOurWords` to translate.
   * @throws UsageError for unsupported options
   */
  words(line: ToolArguments): readonly string[];
}

const RESET_VALUED: readonly string[] = ["to-offset", "to-datetime", "by-duration", "shift-by", "from-file"];
const RESET_FLAGS: readonly string[] = ["to-earliest", "to-latest", "all-topics"];
const GROUP_ACTIONS: readonly string[] = ["list", "describe", "delete", "delete-offsets", "reset-offsets"];
const VIEWS: readonly string[] = ["members", "offsets", "state", "verbose"];

export const CONSUMER_GROUPS: Script = {
  syntax: {
    valued: ["group", "topic", ...RESET_VALUED],
    flags: [...GROUP_ACTIONS, ...VIEWS, ...RESET_FLAGS, "execute", "dry-run"],
    instead: "kontiki groups",
  },
  words(line) {
    const action = line.action(...GROUP_ACTIONS);
    if (action === "list") {
      line.allowOnly(action, "state");
      return ["groups", "list"];
    }
    line.required("group");
    const groups = ["--", ...line.all("group")];
    if (action !== "delete" && line.all("group").length > 1) throw line.unsupported("more than one --group");
    if (action === "reset-offsets") return ["groups", "reset", ...resetOptions(line), ...groups];
    if (action === "delete-offsets") line.required("topic");
    line.allowOnly(action, "group", ...(action === "describe" ? VIEWS : action === "delete" ? [] : ["topic"]));
    return ["groups", action === "describe" ? action : "delete", ...line.copy("members", "topic"), ...groups];
  },
};

function resetOptions(line: ToolArguments): readonly string[] {
  line.allowOnly("reset-offsets", "group", "topic", "execute", "dry-run", ...RESET_VALUED, ...RESET_FLAGS);
  line.action("topic", "all-topics", "from-file");
  const mode = line.has("execute") ? line.action("execute", "dry-run") : "dry-run";
  if (timeOf(Number(line.one("to-offset") ?? 0)) !== null)
    throw line.unsupported("a --to-offset large enough to be mistaken for a timestamp");
  // Kafka reads a time without a zone as UTC.
  const inUtc = (word: string) => word.replace(/^--to-datetime=.*T[\d:.]+$/, "$&Z");
  return [...line.copy("topic", ...RESET_VALUED, ...RESET_FLAGS).map(inUtc), `--${mode}`];
}

const ENTITIES: readonly string[] = ["topic", "broker", "group"];

export const CONFIGS: Script = {
  syntax: {
    valued: ["entity-type", "entity-name", "add-config", "delete-config", ...ENTITIES],
    // Kafka has no --yes, but Kontiki's error suggests it if a setting would delete records.
    flags: ["alter", "describe", "all", "entity-default", "broker-defaults", "yes"],
    instead: "kontiki topics, kontiki brokers, kontiki users or kontiki quotas",
  },
  words(line) {
    const action = line.action("alter", "describe");
    const by = line.action("entity-type", "broker-defaults", ...ENTITIES);
    const naming = by === "entity-type" ? line.action("entity-name", "entity-default") : by;
    if (line.all(by).length > 1 || line.all(naming).length > 1) throw line.unsupported("more than one entity");
    const type = by === "entity-type" ? line.required(by) : `${by.replace("-defaults", "")}s`;
    const name = naming.includes("default") ? null : line.required(naming);
    const options = action === "alter" ? ["add-config", "delete-config", "yes"] : type === "brokers" ? ["all"] : [];
    line.allowOnly(action, by, naming, ...options);
    const rest = line.copy(...options);
    if (type === "brokers" && action === "alter")
      return [type, action, ...rest, ...(name === null ? [] : [`--broker=${name}`])];
    if (name !== null && type === "brokers") return [type, "config", ...rest, "--", name];
    if (name !== null && (type === "topics" || (type === "groups" && action === "alter")))
      return [type, action, ...rest, "--", name];
    throw line.unsupported(`--${action} of ${name === null ? "the defaults of " : ""}${type}`);
  },
};

export const LEADER_ELECTION: Script = {
  syntax: { valued: ["election-type"], flags: ["all-topic-partitions"], instead: "kontiki brokers elect-leaders" },
  words(line) {
    const type = line.required("election-type");
    if (type.toLowerCase() !== "preferred") throw line.unsupported(`--election-type ${type}`);
    line.allowOnly(line.action("all-topic-partitions"), "election-type");
    return ["brokers", "elect-leaders"];
  },
};

const ACL_VALUED: readonly string[] = [
  ...["allow-principal", "deny-principal", "allow-host", "deny-host", "operation"],
  ...["topic", "group", "transactional-id", "resource-pattern-type"],
];
const ACL_FLAGS: readonly string[] = ["cluster", "producer", "consumer"];

export const ACLS: Script = {
  syntax: { valued: ACL_VALUED, flags: ["add", "list", "force", ...ACL_FLAGS], instead: "kontiki acls" },
  words(line) {
    const action = line.action("add", "list");
    line.allowOnly(action, "force", ...ACL_VALUED, ...ACL_FLAGS);
    const isAll = action === "add" && !["operation", "producer", "consumer"].some((name) => line.has(name));
    return ["acls", action, ...line.copy(...ACL_VALUED, ...ACL_FLAGS), ...(isAll ? ["--operation=All"] : [])];
  },
};

const PRODUCER_OPTIONS: readonly string[] = [
  "compression-codec",
  "request-required-acks",
  "producer-property",
  "command-property",
];

export const CONSOLE_PRODUCER: Script = {
  syntax: {
    valued: ["topic", "property", "reader-property", ...PRODUCER_OPTIONS],
    flags: ["sync"],
    instead: "kontiki produce",
  },
  words(line) {
    const given = line.properties(
      ["property", "reader-property"],
      ["parse.key", "key.separator", "ignore.error", "null.marker"],
    );
    const marker = given.get("null.marker");
    const words = [
      "produce",
      ...line.copy(...PRODUCER_OPTIONS),
      ...(marker === undefined ? [] : ["--null-marker", marker]),
    ];
    if (isTrue(given, "parse.key")) {
      // Kafka treats a backslash literally, whereas --key-separator interprets escape sequences.
      words.push("--key-separator", (given.get("key.separator") ?? "\t").replaceAll("\\", "\\x5c"));
      if (!isTrue(given, "ignore.error")) words.push("--require-key");
    }
    return [...words, "--", line.required("topic")];
  },
};

/** @throws UsageError */
export function isTrue(properties: ReadonlyMap<string, string>, name: string, byDefault = false): boolean {
  const value = properties.get(name)?.trim().toLowerCase() ?? String(byDefault);
  if (value !== "true" && value !== "false") throw new UsageError(`${name} must be true or false`);
  return value === "true";
}
