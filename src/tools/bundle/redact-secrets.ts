/**
 * Redacts secrets from a support bundle. Brokers withhold settings that they know to be sensitive, but a password can
 * also appear in a URL, a misspelled setting, a client id or an error message. All bundle text therefore passes through
 * this module, which performs no I/O.
 */
import type { Config } from "../../client/admin/configs.js";

export const HIDDEN = "[hidden]";

/** Very long tokens are omitted entirely. They are unreadable, and would slow down the patterns below. */
const LONG_WORD = /\S{1000,}/g;
/**
 * Shorter passwords are not redacted: they may be ordinary words, which a reader could infer from the gaps in the text.
 */
const OWN_MIN_LENGTH = 8;

const SECRET_NAME = String.raw`(?:pas+w?o?r?d|pas+phrase|pwd|secret|token|credentials?|jaas[._-]config|(?:api|access|private|secret|keystore)[._-]?key)`;

const PATTERNS: readonly (readonly [RegExp, string])[] = [
  [/-----BEGIN [A-Z0-9 ]+-----(?:[^]*?-----END [A-Z0-9 ]+-----|.*(?:\n[\w+/=]{16,})*)/g, HIDDEN],
  [/[\w.$]*LoginModule\b.*/g, HIDDEN],
  [/\b(?:required|requisite|sufficient|optional)\s+\w+\s*=\s*["'\\].*/g, HIDDEN], // JAAS options for any login module
  [/(:\/\/)\S*@/g, `$1${HIDDEN}@`],
  // Matches `user:password@host` without a URL scheme, but not `User:` principals.
  [/(?<![\w.~%+-])(?!User:)[\w.~%+-]+:(?!\/\/)[^\s@,]+@(?=[\w[])/g, `${HIDDEN}@`],
  [/(:\/\/[^\s?#]*[?#])[^\s"]+/g, `$1${HIDDEN}`],
  [/\b(Bearer|Basic)\s+[\w.~+/=-]{8,}/g, `$1 ${HIDDEN}`],
  [/\beyJ[\w-]{4,}\.[\w.-]+/g, HIDDEN], // a JSON Web Token
  [/\b(?:AKIA|ASIA)[A-Z0-9]{16}\b/g, HIDDEN],
  [
    new RegExp(
      String.raw`(${SECRET_NAME}(?:\\?"\s*:\s*| ?= ?|:(?! )))(?:\\".*?\\"|"(?:[^"\\\n]|\\.)*"|'[^'\n]*'|[^\s"]+)`,
      "gi",
    ),
    `$1${HIDDEN}`,
  ],
];

/** @param own the secrets with which this command authenticates */
export function scrubbed(text: string, own: readonly string[] = []): string {
  let rest = text;
  for (const secret of own) if (secret.length >= OWN_MIN_LENGTH) rest = rest.replaceAll(secret, HIDDEN);
  rest = rest.replace(LONG_WORD, (word) => `[${word.length} characters omitted]`);
  for (const [pattern, by] of PATTERNS) rest = rest.replace(pattern, by);
  return rest.replace(/[\u0000-\u0009\u000b-\u001f\u007f-\u009f\u202a-\u202e\u2066-\u2069]/g, "\ufffd");
}

/** Returns a copy of plain data with secrets redacted from every string, and bigints converted to numbers. */
export function scrubbedData(data: unknown, own: readonly string[] = []): unknown {
  if (typeof data === "string") return scrubbed(data, own);
  if (typeof data === "bigint") return Number(data);
  if (Array.isArray(data)) return data.map((one) => scrubbedData(one, own));
  if (typeof data !== "object" || data === null) return data;
  return Object.fromEntries(Object.entries(data).map(([key, one]) => [scrubbed(key, own), scrubbedData(one, own)]));
}

const PLAIN_TYPES: readonly Config["type"][] = ["boolean", "int", "short", "long", "double"];
const TEXT_TYPES: readonly Config["type"][] = ["string", "list", "class"];
const SUSPECT = /pass|pwd|secret|token|key|jaas|credential|auth(?!orizer)/i;
const HARMLESS =
  /\.(location|type|algorithm|class|file|url|mechanisms?|name|names|protocol|rules|audience|issuer)$|\.client\.auth$/;

/** A value is shown only if the broker knows its setting, and neither its type nor its name suggests a secret. */
export function shownValue({
  name,
  value,
  isSensitive,
  type,
}: Pick<Config, "name" | "value" | "isSensitive" | "type">): string {
  if (isSensitive) return HIDDEN;
  if (value === null || value === "") return "";
  if (PLAIN_TYPES.includes(type)) return value;
  const isSafe = TEXT_TYPES.includes(type) && (!SUSPECT.test(name) || HARMLESS.test(name));
  return isSafe ? scrubbed(value) : HIDDEN;
}
