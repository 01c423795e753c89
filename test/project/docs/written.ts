/**
 * The generated sections of the pages in docs/. Each is a function that returns its text, which `pages.test.ts`
 * inserts.
 */
import { existsSync, readdirSync } from "node:fs";
import { join, posix } from "node:path";
import { pathToFileURL } from "node:url";
import { BROKER_SETTINGS } from "../../../src/controller/metadata/broker-settings.js";
import { GROUP_SETTINGS } from "../../../src/controller/metadata/group-settings.js";
import { TOPIC_SETTINGS } from "../../../src/controller/metadata/topic-settings.js";
import { ADVERTISED, APIS } from "../../../src/protocol/wire/supported-apis.js";
import { EVENTS } from "../../../src/platform/world/log-event-names.js";
import { INVARIANTS } from "../../../src/testing/simulator/invariants/all.js";
import { RULES } from "../../../src/testing/simulator/oracle/oracle.js";
import { FOLDERS, INWARD } from "../architecture/rules.js";
import { kafkaDeclarations } from "../../golden.js";
import { ROOT, text as read } from "./files.js";

/** Returns a section's new text. Receives the current text in order to preserve its handwritten parts. */
export type Part = (before: string) => string | Promise<string>;

export const PARTS: { readonly [name: string]: Part } = {
  folders,
  "merged modules": mergedModules,
  invariants,
  "rules for clients": rulesForClients,
  "APIs spoken": apisSpoken,
  "what is left out": leftOut,
  "APIs not spoken": apisNotSpoken,
  "our settings": ourSettings,
  "Kafka's settings": kafkaSettings,
  "ZooKeeper's settings": zookeeperSettings,
  "topic settings": topicSettings,
  "topic settings without effect": idleTopicSettings,
  "group settings": groupSettings,
  "refused settings": refusedSettings,
  events,
  "the pipeline's topic": wholeFile("yaml", "test/harness/foreign/pipeline/cluster.yaml"),
};

const WIDTH = 110;
const NO_BREAK = "\u00a0";

// ---- architecture.md

const FOLDER_COLUMN = 18;

/**
 * Lists the ten top-level directories with their imports and subdirectories. The handwritten descriptions are
 * preserved.
 */
function folders(before: string): string {
  const descriptions = folderDescriptions(before);
  const indent = " ".repeat(FOLDER_COLUMN);
  const row = (path: string, label: string) =>
    wrapped(descriptions.get(path) ?? "(say here what it is for)", label.padEnd(FOLDER_COLUMN), indent);
  const groups = FOLDERS.map((folder) => {
    const parts = Object.keys(INWARD).filter((part) => topOf(part) === folder && existsSync(join(ROOT, "src", part)));
    const imported = parts.flatMap((part) => INWARD[part] ?? []).map(topOf);
    const imports = FOLDERS.filter((other) => other !== folder && imported.includes(other));
    return [
      row(folder, `${folder}/`),
      ...(imports.length === 0 ? [] : [`${indent}(imports ${imports.join(", ")})`]),
      ...parts.filter((part) => part !== folder).map((part) => row(part, `  ${posix.basename(part)}/`)),
    ].join("\n");
  });
  return ["```text", groups.join("\n\n"), "```"].join("\n");
}

const topOf = (part: string) => part.replace(/\/.*/, "");

/** Parses the descriptions from that list, keyed by the directory's path in src/. */
function folderDescriptions(list: string): ReadonlyMap<string, string> {
  const descriptions = new Map<string, string>();
  let folder = "";
  for (const [, indent, name = "", text = ""] of list.matchAll(/^( {2})?([\w-]+)\/ +(.*(?:\n {3,}[^ (].*)*)/gm)) {
    if (indent === undefined) folder = name;
    descriptions.set(indent === undefined ? name : `${folder}/${name}`, text.replaceAll(/\s+/g, " "));
  }
  return descriptions;
}

// ---- upgrading.md

interface Forwarding {
  releasedModules(): readonly { readonly from: string; readonly to: string | null }[];
}

/** Lists the modules of bcfcd22 that have no forwarding file, grouped by their directory in dist/. */
async function mergedModules(): Promise<string> {
  const forwarding = (await import(pathToFileURL(join(ROOT, ".ci/compat/forward.mjs")).href)) as Forwarding;
  const merged = forwarding.releasedModules().flatMap(({ from, to }) => (to === null ? [from] : []));
  const lines = [...new Set(merged.map((module) => posix.dirname(module)))].sort().map((folder) => {
    const names = merged.filter((module) => posix.dirname(module) === folder).map((module) => posix.basename(module));
    return wrapped(names.join(" "), `${folder}/: `, "    ");
  });
  return ["```text", ...lines, "```"].join("\n");
}

// ---- invariants.md

/** Lists the invariants, grouped by the headings in all.ts. */
function invariants(): string {
  const source = read("src/testing/simulator/invariants/all.ts");
  const list = /INVARIANTS: [^=]*= \[\n([^]*?)\n\];/.exec(source)?.[1] ?? "";
  const left = [...INVARIANTS];
  return list
    .split("\n")
    .map((line) => {
      const heading = /^ *\/\/ (.*)/.exec(line)?.[1];
      if (heading !== undefined) return `\n**${heading.charAt(0).toUpperCase()}${heading.slice(1)}**\n`;
      const one = left.shift();
      return one === undefined ? "" : property(one);
    })
    .join("\n")
    .trim();
}

function rulesForClients(): string {
  return RULES.map(property).join("\n");
}

/** Formats the fields that invariants and client rules share. */
function property(one: { readonly name: string; readonly source: string; readonly says: string }): string {
  return wrapped(`\`${one.name}\`: ${one.says} (${one.source})`, "- ", "  ");
}

// ---- protocol.md

interface KafkaRequest {
  readonly apiKey: number;
  readonly type: string;
  readonly name: string;
  readonly validVersions: string;
  readonly listeners?: readonly string[];
  /** The latest version is advertised only if the broker is configured to enable it. */
  readonly latestVersionUnstable?: boolean;
}

/** The requests that Apache Kafka brokers serve. */
function kafkaRequests(): readonly KafkaRequest[] {
  const { messages } = kafkaDeclarations<{ readonly messages: readonly KafkaRequest[] }>("messages.json");
  return messages
    .filter((one) => one.type === "request" && one.validVersions !== "none" && one.listeners?.includes("broker"))
    .sort((a, b) => a.apiKey - b.apiKey);
}

function apisSpoken(): string {
  const theirs = new Map(kafkaRequests().map((one) => [one.apiKey, offered(one)]));
  const rows = APIS.map(({ name, request }) => {
    const shown = ADVERTISED.find((one) => one.key === request.key);
    const versions = range(...request.versions);
    const note =
      shown !== undefined && shown.min < request.versions[0] ? ` (advertised as ${range(shown.min, shown.max)})` : "";
    const kafka = theirs.get(request.key) ?? "none";
    return [String(request.key), name, versions + note + (kafka === versions ? "" : ` (Kafka 4.4: ${kafka})`)];
  });
  return table(["Key", "API", "Versions"], rows);
}

function offered({ validVersions, latestVersionUnstable }: KafkaRequest): string {
  const [min = 0, max = min] = validVersions.split("-").map(Number);
  return range(min, latestVersionUnstable === true ? max - 1 : max);
}

function range(min: number, max: number): string {
  return min === max ? String(min) : `${min}-${max}`;
}

/** The sentence that begins with "Not supported:" in the opening comment of an API's file. */
function leftOut(): string {
  const files = readdirSync(join(ROOT, "src/broker/server/api"));
  return APIS.flatMap(({ name, request }) => {
    const file = files.find((one) => Number(/^\d+/.exec(one)?.[0]) === request.key) ?? "";
    const comment = /\/\*\*([^]*?)\*\//.exec(read(`src/broker/server/api/${file}`))?.[1] ?? "";
    const words = comment.replaceAll(/\s*\n \*\s*/g, " ");
    const sentence = /Not supported: ([^]*?\.)(?=\s+[A-Z]|\s*$)/.exec(words)?.[1];
    return sentence === undefined ? [] : [wrapped(`${name}: ${sentence}`, "- ", "  ")];
  }).join("\n");
}

function apisNotSpoken(): string {
  const ours = new Set<number>(APIS.map(({ request }) => request.key));
  const names = kafkaRequests()
    .filter((one) => !ours.has(one.apiKey))
    .map((one) => `${one.name.replace(/Request$/, "")}${NO_BREAK}(${one.apiKey})`);
  return wrapped(`${names.join(", ")}.`).replaceAll(NO_BREAK, " ");
}

// ---- events.md

function events(): string {
  return Object.entries(EVENTS)
    .map(([name, says]) => wrapped(`\`${name}\`: ${says}`, "- ", "  "))
    .join("\n");
}

// ---- configuration.md

function ourSettings(): string {
  return BROKER_SETTINGS.filter((one) => one.name.startsWith("kontiki."))
    .map((one) => {
      const change = one.update === "read-only" ? "" : ", dynamic";
      return wrapped(`\`${one.name}\` (${given(one.default)}${change}): ${one.says ?? "(no description)"}`, "- ", "  ");
    })
    .join("\n");
}

function kafkaSettings(): string {
  const rows = BROKER_SETTINGS.filter(
    (one) => one.use === "applied" && one.coordinator !== "zookeeper" && !one.name.startsWith("kontiki."),
  );
  return table(
    ["Setting", "Default", "Update mode"],
    rows.map((one) => [`\`${one.name}\``, shownDefault(one), one.update]),
  );
}

/** Lists the Kafka 3.9 settings that apply in ZooKeeper mode. The handwritten descriptions are preserved. */
function zookeeperSettings(before: string): string {
  const words = new Map(
    [...before.matchAll(/^\| `([^`]+)` +\|[^|]*\| (.*?) +\|$/gm)].map(([, name, text]) => [name, text]),
  );
  const rows = BROKER_SETTINGS.filter(
    (one) => one.use === "applied" && one.coordinator === "zookeeper" && !one.name.startsWith("kontiki."),
  );
  return table(
    ["Setting", "Default", "Description"],
    rows.map((one) => [`\`${one.name}\``, given(one.default), words.get(one.name) ?? "(say here what it is)"]),
  );
}

function topicSettings(): string {
  const rows = TOPIC_SETTINGS.filter((one) => one.use !== "none" && one.internal !== true);
  return table(
    ["Setting", "Default", "Broker default setting"],
    rows.map((one) => [
      `\`${one.name}\``,
      shownDefault(one),
      one.synonyms.map(({ name }) => `\`${name}\``).join(", ") || "none",
    ]),
  );
}

function idleTopicSettings(): string {
  const names = TOPIC_SETTINGS.filter((one) => one.use === "none").map((one) => `\`${one.name}\``);
  return wrapped(`${names.join(", ")}.`);
}

function groupSettings(): string {
  return table(
    ["Setting", "Default", "Broker default setting", "Bounds"],
    GROUP_SETTINGS.map(({ name, default: value, broker, minSetting: least, maxSetting: most }) => [
      `\`${name}\``,
      given(value),
      broker === undefined ? "" : `\`${broker}\``,
      [least, most].flatMap((bound) => (bound === undefined ? [] : [`\`${bound}\``])).join(", "),
    ]),
  );
}

function refusedSettings(): string {
  const names = BROKER_SETTINGS.filter((one) => one.use === "guard" && one.coordinator !== "zookeeper").map(
    (one) => `\`${one.name}\``,
  );
  return wrapped(`${names.join(", ")}.`);
}

const LONGEST_DEFAULT = 30;

function given(value: string | null): string {
  if (value === null || value === "") return "none";
  return value.length > LONGEST_DEFAULT ? "as in Kafka" : value;
}

// ---- text

/** Formats a table with aligned columns. */
function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const widths = head.map((title, i) => Math.max(title.length, ...rows.map((row) => row[i]?.length ?? 0)));
  const line = (cells: readonly string[]) => `| ${cells.map((cell, i) => cell.padEnd(widths[i] ?? 0)).join(" | ")} |`;
  return [line(head), `|${widths.map((width) => "-".repeat(width + 2)).join("|")}|`, ...rows.map(line)].join("\n");
}

/** Matches a space outside inline code. */
const BETWEEN_WORDS = / (?=(?:[^`]*`[^`]*`)*[^`]*$)/;

function wrapped(text: string, first = "", next = ""): string {
  const lines: string[] = [];
  let line = first;
  let isEmpty = true;
  for (const word of text.split(BETWEEN_WORDS)) {
    if (!isEmpty && line.length + 1 + word.length > WIDTH) {
      lines.push(line);
      line = next;
      isEmpty = true;
    }
    line += isEmpty ? word : ` ${word}`;
    isEmpty = false;
  }
  return [...lines, line].join("\n");
}

function wholeFile(language: string, path: string): Part {
  return () => ["```" + language, read(path).trimEnd(), "```"].join("\n");
}

/** The replication defaults depend on the size of the cluster or the topic. */
function shownDefault(setting: { readonly name: string; readonly default: string | null }): string {
  if (setting.name.endsWith(".replication.factor")) return "up to 3";
  return /^min\.insync\.replicas$|\.min\.isr$/.test(setting.name) ? "2, or 1" : given(setting.default);
}
