/** One rule a setting, and one place where a text becomes its value: files, the environment, clients and stored metadata are all read here, as Kafka reads them. */
import { amountOf, unitOf } from "../../platform/format/amounts.js";

export interface ValueRule {
  /** The setting's name, which says what a number counts. */
  readonly name?: string;
  readonly type: "int" | "long" | "short" | "double" | "boolean" | "string" | "list" | "class" | "password";
  readonly min?: number;
  readonly max?: number;
  /** Allowed although outside min and max. */
  readonly orIn?: readonly number[];
  readonly oneOf?: readonly string[];
  readonly anyCase?: boolean;
  /** Of the whole text, or of each item of a list. */
  readonly pattern?: RegExp;
  /** A list without items, or a text without letters, is no value. */
  readonly notEmpty?: boolean;
}

/** `text` is the value in the form that is compared: no blanks around it, numbers without sign or zeros in front, booleans in small letters, items parted by commas alone. */
export type Reading = { readonly ok: true; readonly text: string } | { readonly ok: false; readonly wrong: string };

const RANGES = {
  short: [-32768n, 32767n],
  int: [-(2n ** 31n), 2n ** 31n - 1n],
  long: [-(2n ** 63n), 2n ** 63n - 1n],
} as const;

/** The name of a Java class has a package in front; nothing more can be checked here. */
const CLASS = /^[\w$]+(\.[\w$]+)+$/;

export function readValue(rule: ValueRule, given: string): Reading {
  const text = trimmed(given);
  switch (rule.type) {
    case "short":
    case "int":
    case "long": {
      if (!/^[+-]?\d+$/.test(text)) return no(unitIn(rule, text) ?? "must be a whole number");
      if (text.length > 40) return no("has too many digits");
      const n = BigInt(text.replace("+", ""));
      const [min, max] = RANGES[rule.type];
      if (n < min || n > max) return no(`must be from ${min} to ${max}`);
      return within(rule, Number(n)) ?? yes(String(n));
    }
    case "double":
      if (!/^[+-]?(\d+(\.\d*)?|\.\d+)([eE][+-]?\d+)?$/.test(text))
        return no(/^\d+,\d+$/.test(text) ? `must be a number: write ${text.replace(",", ".")}` : "must be a number");
      return within(rule, Number(text)) ?? yes(text);
    case "boolean":
      return /^(true|false)$/i.test(text) ? yes(text.toLowerCase()) : no("must be true or false");
    case "list": {
      const items = [...new Set(listOf(text))];
      if (rule.notEmpty === true && items.length === 0) return no("is empty");
      return items.map((item) => notAllowed(rule, item)).find((wrong) => wrong !== null) ?? yes(items.join(","));
    }
    case "class":
      return CLASS.test(text) ? yes(text) : no("must be the full name of a class");
    case "string":
    case "password":
      if (rule.notEmpty === true && text === "") return no("is empty");
      return notAllowed(rule, text) ?? yes(text);
  }
}

/** @returns what is wrong with the value, or null */
export function invalidReason(rule: ValueRule, value: string): string | null {
  const reading = readValue(rule, value);
  return reading.ok ? null : reading.wrong;
}

/** What was stored or given, as it is compared; a text that is no value (an older build may have taken it) stays what it is. */
export function normalised(rule: ValueRule, value: string): string {
  if (value === "true" || value === "false" || String(Number(value)) === value) return value; // nearly all of them, and this is asked for each partition of a fence
  const reading = readValue(rule, value);
  return reading.ok ? reading.text : value;
}

/** Items of a list value, blanks dropped. */
export function listOf(value: string): readonly string[] {
  return value
    .split(",")
    .map(trimmed)
    .filter((item) => item !== "");
}

/** As Java does it: a line end that came along from a secret or from Windows is none of the value, and neither is any other control character at its ends. */
function trimmed(text: string): string {
  return text.replace(/^[\u0000-\u0020]+|[\u0000-\u0020]+$/g, "");
}

function yes(text: string): Reading {
  return { ok: true, text };
}

function no(wrong: string): Reading {
  return { ok: false, wrong };
}

/** Our commands and files convert units first. Over the wire a value is a plain number, as Kafka has it. */
function unitIn({ name = "" }: ValueRule, text: string): string | null {
  const [unit, amount] = [unitOf(name), amountOf(name, text)];
  if (unit === null) return null;
  return amount === null ? `must be a whole number of ${unit}` : `must be in ${unit}: ${text} is ${amount}`;
}

function within(rule: ValueRule, n: number): Reading | null {
  if (rule.orIn?.includes(n) === true) return null;
  const also = rule.orIn === undefined ? "" : `, or ${rule.orIn.join(", ")}`;
  if (rule.min !== undefined && n < rule.min) return no(`must be at least ${rule.min}${also}`);
  if (rule.max !== undefined && n > rule.max) return no(`must be at most ${rule.max}${also}`);
  return null;
}

function notAllowed(rule: ValueRule, value: string): Reading | null {
  if (rule.pattern !== undefined && !rule.pattern.test(value)) return no("does not have the expected form");
  if (rule.oneOf === undefined) return null;
  const fits =
    rule.anyCase === true
      ? rule.oneOf.some((one) => one.toLowerCase() === value.toLowerCase())
      : rule.oneOf.includes(value);
  return fits ? null : no(`must be one of ${rule.oneOf.join(", ")}`);
}
