/**
 * `ssl.principal.mapping.rules`: maps the subject of a certificate to a principal's name, as Kafka does. The first rule whose pattern matches the whole
 * subject applies: `RULE:pattern/replacement/`, followed by `L` or `U` for lower or upper case, or `DEFAULT` for the subject as it is.
 */
import { isError } from "../../platform/base/realm.js";
import { LinearRegex, type Groups } from "./linear-regex.js";
import type { Principal } from "./principal.js";

export interface PrincipalRules {
  /** @param subject as RFC 2253 writes it, `CN=alice,O=Example`. Null: no rule matches, and the client is not authenticated. */
  nameOf(subject: string): string | null;
}

/**
 * The name of a certificate's principal; null if no rule matches. Earlier builds wrote `=` in a value without Java's backslash, and ACLs that were stored then, such as one that denies,
 * use that form. The two forms of different subjects never collide, since only the former one has a bare `=` in a value.
 */
export function certificateNames(
  rules: PrincipalRules,
  subject: string,
): Pick<Principal, "name" | "formerName"> | null {
  const former = rules.nameOf(subject.replace(/\\([^])/g, (escaped, letter) => (letter === "=" ? "=" : escaped)));
  const name = rules.nameOf(subject) ?? former; // patterns may be written for the former text
  if (name === null) return null;
  return former === null || former === name ? { name } : { name, formerName: former };
}

type Rule = (subject: string) => string | null;

const RULE = /^RULE:((?:\\[^]|[^\\/])*)\/((?:\\[^]|[^\\/])*)\/([LU]?)/;
/** Far longer than subjects of real certificates. */
const SUBJECT_MAX = 4_096;

/** @throws SyntaxError that names the invalid rule */
export function readPrincipalRules(text: string): PrincipalRules {
  const rules: Rule[] = [];
  for (let rest = text.trim(); rest !== "";) {
    const [rule = ""] = /^DEFAULT/.exec(rest) ?? RULE.exec(rest) ?? [];
    const after = rest.slice(rule.length).trimStart();
    if (after !== "" && !after.startsWith(","))
      throw new SyntaxError(`${rest} is neither RULE:pattern/replacement/, optionally followed by L or U, nor DEFAULT`);
    if (rule !== "") rules.push(rule === "DEFAULT" ? (subject) => subject : readRule(rule));
    rest = after.slice(1).trimStart();
  }
  if (rules.length === 0)
    throw new SyntaxError("at least one rule is required to map certificates to principals: use DEFAULT");
  return {
    nameOf(subject) {
      if (subject.length > SUBJECT_MAX) return null;
      for (const rule of rules) {
        const name = rule(subject);
        if (name !== null) return name;
      }
      return null;
    },
  };
}

function readRule(rule: string): Rule {
  const [, pattern = "", replacement = "", letters] = RULE.exec(rule) ?? [];
  let regex: LinearRegex;
  try {
    regex = new LinearRegex(pattern);
  } catch (error) {
    throw new SyntaxError(`${rule}: ${isError(error) ? error.message : "invalid pattern"}`);
  }
  const parts = readReplacement(rule, replacement, regex);
  return (subject) => {
    const text = [...subject];
    if (regex.find(text, 0, true) === null) return null;
    const name = replaceAll(text, regex, parts);
    return letters === "L" ? name.toLowerCase() : letters === "U" ? name.toUpperCase() : name;
  };
}

/** Literal text, or the number of a group. */
type Part = string | number;

/** As in Java, `$12` is the first group followed by a 2 if there are fewer than twelve. Like Kafka, leaves a reference to a missing group as text. */
function readReplacement(rule: string, text: string, { groupCount, names }: LinearRegex): readonly Part[] {
  const parts: Part[] = [];
  for (const [whole, escaped, name, digits] of text.matchAll(/\\([^])|\$\{(\w+)\}|\$(\d+)|[^]/g)) {
    if (escaped !== undefined) parts.push(escaped);
    else if (name !== undefined) {
      const group = names.get(name);
      if (group === undefined) throw new SyntaxError(`${rule}: capture group ${name} does not exist`);
      parts.push(group);
    } else if (digits !== undefined) {
      let length = digits.length;
      while (length > 1 && Number(digits.slice(0, length)) > groupCount) length--;
      const group = Number(digits.slice(0, length));
      if (group > groupCount) parts.push(whole);
      else parts.push(group, digits.slice(length));
    } else if (whole === "$")
      throw new SyntaxError(`${rule}: a $ must be followed by a group's number, or escaped as \\$`);
    else parts.push(whole);
  }
  return parts;
}

/** As in Java, replaces every match of the pattern within the text, even where it also matches the whole. */
function replaceAll(text: readonly string[], regex: LinearRegex, parts: readonly Part[]): string {
  let made = "";
  let done = 0;
  for (let from = 0; from <= text.length;) {
    const groups = regex.find(text, from);
    if (groups === null) break;
    const [begin = 0, end = 0] = groups;
    made += text.slice(done, begin).join("") + parts.map((part) => caught(part, text, groups)).join("");
    done = end;
    from = end === begin ? end + 1 : end;
  }
  return made + text.slice(done).join("");
}

function caught(part: Part, text: readonly string[], groups: Groups): string {
  if (typeof part === "string") return part;
  const [begin = -1, end = -1] = groups.slice(2 * part, 2 * part + 2);
  return begin < 0 ? "" : text.slice(begin, end).join("");
}
