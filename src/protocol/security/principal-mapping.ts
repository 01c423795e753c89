/**
 * `ssl.principal.mapping.rules`: maps the subject of a certificate to a principal's name, as Kafka does. The first rule
 * whose pattern matches the whole subject applies: `RULE:pattern/replacement/`, followed by `L` or `U` for lower or
 * upper case, or `DEFAULT` for the subject as it is.
 */
import { isError } from "../../platform/base/cross-realm-type-checks.js";
import { LinearRegex, type Groups } from "./linear-regex.js";
import type { Principal } from "./principal.js";

export interface PrincipalRules {
  /**
   * @param subject in RFC 2253 format, such as `CN=alice,O=Example`
   * @returns null if no rule matches, in which case the client is not authenticated
   */
  nameOf(subject: string): string | null;
}

/**
 * Maps a certificate subject to its principal name, or null if no rule matches. Earlier versions did not escape `=` in
 * a value as Java does, and stored ACLs, including deny rules, may use that legacy form. The legacy and current forms
 * of different subjects never collide, because only the legacy form has an unescaped `=` in a value.
 */
export function certificateNames(
  rules: PrincipalRules,
  subject: string,
): Pick<Principal, "name" | "formerName"> | null {
  const former = rules.nameOf(subject.replace(/\\([^])/g, (escaped, letter) => (letter === "=" ? "=" : escaped)));
  const name = rules.nameOf(subject) ?? former; // the rules may have been written for the legacy form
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

/**
 * Parses a replacement string. As in Java, `$12` means group 1 followed by "2" if there are fewer than 12 groups. As in
 * Kafka, a reference to a missing group remains literal text.
 */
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

/** Replaces every match like Java's `replaceAll`, which may find partial matches even if the whole text matches. */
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
