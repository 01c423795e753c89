/**
 * Accessors for the parsed YAML tree. If a node has the wrong shape, they throw a `Mistake` that describes the expected
 * shape.
 */
import { didYouMean } from "../../platform/base/similar-names.js";
import { lineInFile } from "./source-locations.js";
import { type Entry, Mistake, type Tree } from "./yaml.js";

/**
 * Parses one entry with `read`. On a `Mistake`, records the message prefixed with `subject` and returns an empty list.
 */
export type Collect = <T>(subject: string, read: () => readonly T[]) => readonly T[];

const QUOTE_NULL = 'YAML reads null as an empty value; to use it as a name, write "null" in quotes';

/** Normalizes a key, so that `client-id`, `clientId` and `CLIENT_ID` compare equal. */
export const bare = (word: string): string => word.replace(/[-_.\s]/g, "").toLowerCase();

/** @param example a valid mapping to show in the error message */
export function entriesOf(tree: Tree, example: string): readonly Entry[] {
  if (tree.kind === "map") return tree.entries;
  if (tree.kind === "empty") return [];
  throw new Mistake(tree.line, `expected a mapping, as in ${example}`);
}

/** Treats a single value as a one-element list. */
export function itemsOf(tree: Tree): readonly Tree[] {
  return tree.kind === "list" ? tree.items : tree.kind === "empty" ? [] : [tree];
}

export function textOf({ key, value, line }: Entry): string {
  if (value.kind === "text") return value.text;
  if (value.kind === "empty" && value.isNull === true) throw new Mistake(line, `${key} has no value: ${QUOTE_NULL}`);
  throw new Mistake(line, value.kind === "empty" ? `${key} has no value` : `${key} requires a single value`);
}

/** Returns the entry's strings. Rejects an empty list and empty strings. */
export function textsOf(entry: Entry): readonly string[] {
  const texts = itemsOf(entry.value).map((value) => textOf({ ...entry, value }));
  if (texts.length === 0 || texts.includes("")) throw new Mistake(entry.line, `${entry.key} has no value`);
  if (texts.some((text) => text !== text.trim()))
    throw new Mistake(entry.line, `${entry.key}: a name begins or ends with a space`);
  return texts;
}

/** @param synonyms alternative key spellings, normalized with `bare` */
export function fieldsOf<const Name extends string>(
  entries: readonly Entry[],
  names: readonly Name[],
  synonyms: { readonly [bare: string]: NoInfer<Name> } = {},
): { readonly [name in Name]?: Entry } {
  const fields: { [name in Name]?: Entry } = {};
  for (const entry of entries) {
    const word = bare(entry.key);
    const name =
      names.find((one) => bare(one) === word) ?? (Object.hasOwn(synonyms, word) ? synonyms[word] : undefined);
    if (name === undefined) throw new Mistake(entry.line, unknownText(entry, names));
    if (fields[name] !== undefined)
      throw new Mistake(entry.line, `${name} is already defined on line ${lineInFile(fields[name].line)}`);
    fields[name] = entry;
  }
  return fields;
}

/** Like `fieldsOf`, but treats a key without a value as absent, as Kubernetes does. */
export function fieldsIn<const Name extends string>(tree: Tree, names: readonly Name[]) {
  const entries = entriesOf(tree, `{${names[0] ?? ""}: …}`);
  const isLeftOut = ({ key, value }: Entry) => value.kind === "empty" && names.some((one) => bare(one) === bare(key));
  return fieldsOf(
    entries.filter((one) => !isLeftOut(one)),
    names,
  );
}

export function required(entry: Entry | undefined, name: string, line: number): Entry {
  if (entry === undefined) throw new Mistake(line, `${name} is missing`);
  return entry;
}

function unknownText({ key, value }: Entry, names: readonly string[]): string {
  const [, before] = /^([\w.-]+)\s*[:=]/.exec(key) ?? [];
  if (before !== undefined) return `expected a colon and a space after ${before}`;
  // Do not print the key, which may be part of the password.
  if (value.kind === "empty" && names.includes("password"))
    return "found a key without a value: a password that contains a comma must be quoted";
  const isSetting = key.includes(".") && names.includes("config");
  const advice = isSetting ? "settings belong under config" : `expected ${names.join(", ")}`;
  return `unknown key ${key}${didYouMean(key, names) || `; ${advice}`}`;
}

/** Accepts both the mapping form `{orders: {…}}` and the list form `[{name: orders, …}, prices]`. */
export function namedEntries(tree: Tree, example: string): readonly Entry[] {
  if (tree.kind !== "list") return entriesOf(tree, example);
  return tree.items.map((item): Entry => {
    const { line } = item;
    if (item.kind === "text") return { line, key: item.text, value: { kind: "empty", line } };
    if (item.kind === "empty" && item.isNull === true) throw new Mistake(line, QUOTE_NULL);
    const entries = entriesOf(item, example);
    const name = entries.find(({ key }) => bare(key) === "name");
    if (name !== undefined)
      return { line, key: textOf(name), value: { kind: "map", line, entries: entries.filter((one) => one !== name) } };
    const [only] = entries;
    if (entries.length === 1 && only !== undefined && only.value.kind !== "text") return only;
    throw new Mistake(line, `the name is missing; expected an entry such as ${example}`);
  });
}
