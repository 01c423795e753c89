/** Applies a client file to a command's options before the command runs, and reports the settings that it ignores. */
import { UsageError } from "../../client/cluster/errors.js";
import { environment } from "../../platform/host/process/args-env-stdio.js";
import { commaList } from "../../platform/format/lists.js";
import { note } from "../output/stderr-messages.js";
import { type ClientFile, readClientFile } from "./client-config.js";
import {
  OF_BENCHMARKS,
  OF_CONSUMERS,
  OF_PRODUCERS,
  OF_REGISTRY,
  significantNames,
  unusedNames,
} from "./client-setting-categories.js";

/** Defers errors until `security` is called, because some commands never connect. */
export function openClientFile(path: string): ClientFile {
  try {
    const file = readClientFile(path, environment());
    noteUnusedSettings(path, file);
    return file;
  } catch (error) {
    const security = () => {
      throw error;
    };
    return { values: new Map(), spelling: (name) => name, bootstrap: (fallback) => fallback, security };
  }
}

export function noteUnusedSettings(path: string, file: ClientFile): void {
  const unused = unusedNames(file.values).map(file.spelling);
  const protocol = file.values.get("security.protocol") || "PLAINTEXT";
  if (unused.length > 0)
    note(`${path}: ignoring ${unused.join(", ")}: unknown, unsupported, or unused with security.protocol=${protocol}`);
}

/** The part of a parsed command that this module uses. */
export interface ParsedCommand {
  readonly options: readonly { readonly long?: string }[];
  name(): string;
  path(): string;
  getOptionValue(option: string): unknown;
  getOptionValueSource(option: string): string | undefined;
  setOptionValueWithSource(option: string, value: unknown, source: "config" | "default"): unknown;
}

/** @throws UsageError */
export function applyClientFile(command: ParsedCommand, path: string, file = openClientFile(path)): void {
  command.setOptionValueWithSource("clientFile", file, "config");
  try {
    const ignored = significantNames(file.values).filter(applyRecordSettings(command, file));
    if (ignored.length > 0)
      note(`${path}: ignoring ${ignored.map(file.spelling).join(", ")}; see --help for this command's options`);
  } catch (error) {
    throw error instanceof UsageError ? error.prepend(`${path}: `) : error;
  }
  selectCluster(command, file, path);
}

function selectCluster(command: ParsedCommand, file: ClientFile, path: string): void {
  const given = String(command.getOptionValue("bootstrap"));
  const source = command.getOptionValueSource("bootstrap");
  if (source === "default" && file.isEmpty) note(`${path} contains no settings: connecting to ${given}`);
  if (source === "default") return void command.setOptionValueWithSource("bootstrap", file.bootstrap(given), "config");
  // --bootstrap overrides the file, as in Kafka's tools. A node's file is valid for every node of its cluster.
  const named = file.values.get("bootstrap.servers");
  if (source === "cli" || !named) return;
  if (brokersOf(named).some((one) => brokersOf(given).includes(one))) return;
  const conflict = `${path} names ${named}, but KONTIKI_BOOTSTRAP is ${given}`;
  // The variable may be forgotten or a deliberate override, and a wrong guess would modify another cluster.
  if (command.getOptionValueSource("commandConfig") === "cli")
    throw new UsageError(`${conflict}: unset the variable, or select the cluster with --bootstrap`);
  note(`${conflict}: using the variable`);
}

/** Normalises a list of brokers for comparison. It need not be valid. */
function brokersOf(list: string): readonly string[] {
  return commaList(list.toLowerCase()).map((one) =>
    one.replace(/^\w+:\/\/|:9092$/g, "").replace(/^localhost\b/, "127.0.0.1"),
  );
}

/** @returns a test for the settings that concern this command, but that it ignores */
function applyRecordSettings(command: ParsedCommand, { values, spelling }: ClientFile): (name: string) => boolean {
  const isTyped = (option: string) => command.getOptionValueSource(option) === "cli";
  const value = (name: string) => values.get(name)?.toLowerCase() ?? "";
  const apply = (name: string, option: string, ...choices: readonly string[]) => {
    if (isTyped(option) || value(name) === "" || value(name) === "inherit") return;
    if (!choices.includes(value(name))) throw new UsageError(`${spelling(name)} must be one of ${choices.join(", ")}`);
    command.setOptionValueWithSource(option, value(name), "config");
  };
  const hasRegistry = command.options.some(({ long }) => long === "--registry");
  const isOfRegistry = (name: string) => hasRegistry && OF_REGISTRY.test(name);
  switch (command.name()) {
    case "produce":
      if (value("transactional.id") !== "")
        throw new UsageError("transactional.id is set, but this command does not use transactions: remove the setting");
      apply("compression.type", "compression", "none", "gzip", "snappy", "lz4", "zstd");
      return (name) => isOfRegistry(name) || OF_PRODUCERS.test(name);
    case "consume": {
      apply("isolation.level", "isolationLevel", "read_uncommitted", "read_committed");
      const hasStart = ["from", "fromBeginning", "last"].some(isTyped);
      const noCommits = ["enable.auto.commit", "enable.auto.offset.store"].find((name) =>
        /^(false|f|0)$/.test(value(name)),
      );
      if (isTyped("group") && noCommits !== undefined)
        throw new UsageError(
          `${spelling(noCommits)} is false, but --group commits offsets: remove the setting or the option`,
        );
      if (isTyped("group") && !hasStart && /^(none|error)$/.test(value("auto.offset.reset")))
        throw new UsageError("auto.offset.reset forbids a default start offset: specify one with --from");
      const overridden = [isTyped("group") && "group.id", hasStart && "auto.offset.reset"];
      return (name) => isOfRegistry(name) || (OF_CONSUMERS.test(name) && !overridden.includes(name));
    }
    case "perf":
      return (name) => OF_BENCHMARKS.test(name);
    default:
      return isOfRegistry;
  }
}
