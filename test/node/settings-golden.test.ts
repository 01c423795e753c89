/**
 * Compares settings with Apache Kafka's own configuration code: which values are accepted, how they are parsed, and
 * which addresses are then advertised.
 */
import { isDeepStrictEqual } from "node:util";
import { expect, test } from "vitest";
import { nodeConfig } from "../../src/node/config.js";
import { readProperties } from "../../src/node/properties.js";
import { readSettings, type Settings } from "../../src/node/settings.js";
import { decodeText } from "../../src/platform/base/detect-text-encoding.js";
import { BROKER_SETTINGS } from "../../src/controller/metadata/broker-settings.js";
import { listOf, readValue, type ValueRule } from "../../src/controller/metadata/parse-setting-value.js";
import { TOPIC_SETTINGS } from "../../src/controller/metadata/topic-settings.js";
import { goldenLines } from "../golden.js";

type Value = string | number | boolean | readonly string[] | Readonly<Record<string, string>> | null;

interface Answer {
  readonly scope: "node" | "topic" | "file";
  readonly name: string;
  readonly set: Readonly<Record<string, string>>;
  readonly hex: string;
  readonly ok: boolean;
  readonly value?: Value;
  readonly clientsAreTold?: readonly string[];
}

/** The other settings of the node that produced the vectors. */
const NODE = {
  "node.id": "1",
  "process.roles": "broker,controller",
  "controller.quorum.voters": "1@127.0.0.1:9093",
  "controller.listener.names": "CONTROLLER",
  listeners: "PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093",
  "log.dirs": "data",
};

interface Difference {
  readonly name: string;
  /** A predicate on the value as Kafka parses it. */
  readonly where: (value: Value) => boolean;
  readonly why: string;
}

const always = () => true;
const SAFETY = "safety that is not built yet stops the start, under this name as under every other";

/** Values that Kafka accepts, and that Kontiki deliberately rejects or interprets differently. */
const DELIBERATE: readonly Difference[] = [
  { name: "authorizer.class.name", where: always, why: "one that cannot run here stops the start" },
  { name: "delegation.token.secret.key", where: always, why: SAFETY },
  { name: "security.providers", where: always, why: SAFETY },
  {
    name: "broker.session.timeout.ms",
    where: (value) => Number(value) <= 0,
    why: "with 0 or less every broker would be fenced at once",
  },
  {
    name: "controller.quorum.voters",
    where: (value) => hasTwice(value, /^\d+/),
    why: "a voter given twice is a slip, and a quorum with one voter less than was meant",
  },
  {
    name: "a file",
    where: (value) => JSON.stringify(value).includes("\u00ef\u00bb\u00bf"),
    why: "a byte order mark, as editors on Windows write it, is no part of the first name",
  },
];

function hasTwice(value: Value, part: RegExp): boolean {
  const parts = Array.isArray(value) ? value.map((item) => part.exec(String(item))?.[0]) : [];
  return new Set(parts).size < parts.length;
}

/** The entry of DELIBERATE that explains the difference for this result. */
function reasonFor(answer: Answer): Difference | undefined {
  const name = answer.scope === "file" ? "a file" : answer.name;
  return answer.ok
    ? DELIBERATE.find((difference) => difference.name === name && difference.where(answer.value ?? null))
    : undefined;
}

interface Outcome {
  readonly ok: boolean;
  readonly value?: Value;
  readonly clientsAreTold?: readonly string[];
  readonly wrong?: string;
}

/** Settings that Kontiki does not declare are not compared. `npm run kafka:diff` lists them. */
const ANSWERS = goldenLines<Answer>("settings.ndjson").filter(
  ({ scope, name }) =>
    scope === "file" || (scope === "topic" ? TOPIC_SETTINGS : BROKER_SETTINGS).some((one) => one.name === name),
);

function ours(answer: Answer): Outcome {
  try {
    if (answer.scope === "file")
      return {
        ok: true,
        value: Object.fromEntries(readProperties(decodeText(Buffer.from(answer.hex, "hex")).text).values),
      };
    const [text = ""] = Object.values(answer.set);
    if (answer.scope === "topic") return topicValue(answer.name, text);
    const { settings } = readSettings(new Map(Object.entries({ ...NODE, ...answer.set })));
    const config = nodeConfig(settings, "null"); // The vectors have "null" where Kafka leaves the host name unresolved.
    const told = config.listeners.map(
      ({ name, advertised }) =>
        `${name}://${advertised.host === "" ? config.machineName : advertised.host}:${advertised.port}`,
    );
    return {
      ok: true,
      value: nodeValue(settings, answer.name),
      ...(answer.clientsAreTold === undefined ? {} : { clientsAreTold: told }),
    };
  } catch (error) {
    return { ok: false, wrong: String(error) };
  }
}

function topicValue(name: string, text: string): Outcome {
  const setting = TOPIC_SETTINGS.find((one) => one.name === name);
  if (setting === undefined) return { ok: false, wrong: "unknown" };
  const reading = readValue(setting, text);
  return reading.ok ? { ok: true, value: typed(setting, reading.text) } : { ok: false, wrong: reading.wrong };
}

function nodeValue(settings: Settings, name: string): Value {
  const setting = BROKER_SETTINGS.find((one) => one.name === name);
  const text = settings.explicit(name) ?? setting?.default ?? null;
  return setting === undefined || text === null ? null : typed(setting, text);
}

/** Formats a value as the vectors do: integers that JSON would round are strings. */
function typed(rule: ValueRule, text: string): Value {
  switch (rule.type) {
    case "boolean":
      return text === "true";
    case "list":
      return listOf(text);
    case "short":
    case "int":
    case "long":
    case "double":
      return Number(text);
    default:
      return text;
  }
}

const comparable = (value: Value | undefined): Value | undefined =>
  typeof value === "string" && /^-?\d+$/.test(value) ? Number(value) : value;

function agrees(answer: Answer): boolean {
  const own = ours(answer);
  if (!answer.ok || !own.ok) return own.ok === answer.ok;
  return (
    isDeepStrictEqual(comparable(own.value), comparable(answer.value)) &&
    isDeepStrictEqual(own.clientsAreTold, answer.clientsAreTold)
  );
}

const WEEK: Readonly<Record<string, number>> = {
  ms: 604_800_000,
  millis: 604_800_000,
  seconds: 604_800,
  secs: 604_800,
  minutes: 10_080,
  hours: 168,
};

/**
 * Kafka rejects these two values with units. Kontiki deliberately accepts them in a node's file, and they must yield
 * the correct number.
 */
function isReadAsAmount(answer: Answer): boolean {
  if (answer.scope !== "node" || answer.ok) return false;
  const [text] = Object.values(answer.set);
  const amount = text === "1e3" ? 1_000 : text === "7d" ? WEEK[answer.name.split(".").at(-1) ?? ""] : undefined;
  return amount !== undefined && ours(answer).value === amount;
}

test("every result matches Kafka's configuration code, except for the deliberate differences", () => {
  const others = ANSWERS.filter((answer) => !agrees(answer) && !isReadAsAmount(answer));
  expect(ANSWERS.length).toBeGreaterThan(100);
  expect(others.filter((answer) => reasonFor(answer) === undefined)).toEqual([]);
  const needed = new Set(others.map(reasonFor));
  // Every listed difference must still occur.
  expect(DELIBERATE.filter((difference) => !needed.has(difference)).map((difference) => difference.name)).toEqual([]);
});

test("every setting's default value passes validation and is parsed unchanged", () => {
  const defaults = [...BROKER_SETTINGS, ...TOPIC_SETTINGS].filter((setting) => setting.default !== null);
  const strange = defaults.filter(
    (setting) => !isDeepStrictEqual(readValue(setting, setting.default ?? ""), { ok: true, text: setting.default }),
  );
  expect(strange.map((setting) => setting.name)).toEqual([]);
});
