/**
 * Parses `sasl.jaas.config`, which holds names and passwords in the syntax of Java's login modules:
 *
 *   org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="secret";
 *
 * Clients and listeners use the same syntax; a listener lists its users as `user_alice="secret"`.
 */

export interface LoginModule {
  /** The class name without its package, such as `PlainLoginModule`. */
  readonly name: string;
  readonly options: ReadonlyMap<string, string>;
}

/** The login modules by section name, such as `KafkaServer` or `external.KafkaServer`. */
export type JaasSections = ReadonlyMap<string, readonly LoginModule[]>;

const FLAGS: ReadonlySet<string> = new Set(["required", "requisite", "sufficient", "optional"]);
/** Whitespace and comments; a quoted string; `=` or `;`; a word. */
const TOKEN =
  /(?<blank>\s+|\/\/[^\n]*|\/\*[^]*?\*\/)|"(?<double>(?:\\[^]|[^"\\\n])*)"|'(?<single>(?:\\[^]|[^'\\\n])*)'|(?<sign>[=;])|(?<word>[^\s=;"']+)/y;
/** Like `TOKEN`, but also matches the braces that enclose the sections of a JAAS file. */
const FILE_TOKEN = new RegExp(TOKEN.source.replace("[=;]", "[=;{}]").replace("[^\\s=;", "[^\\s=;{}"), "y");

type Token = { readonly kind: "text" | "sign"; readonly text: string; readonly isQuoted: boolean };

/** @returns the modules, or an error message that contains no option values */
export function readJaas(text: string): readonly LoginModule[] | { readonly wrong: string } {
  const tokens = tokensOf(text, TOKEN);
  return tokens === null ? OPEN_QUOTE : modulesOf(tokens);
}

const OPEN_QUOTE = { wrong: "a quote is not closed" };

/**
 * Parses a file of Java's `java.security.auth.login.config`: `KafkaServer { module required user_alice="secret"; };`
 *
 * @param properties Java system properties, referenced in the file as `${name}`
 */
export function readJaasFile(
  text: string,
  properties: ReadonlyMap<string, string> = new Map(),
): JaasSections | { readonly wrong: string } {
  const found = tokensOf(text, FILE_TOKEN);
  if (found === null) return OPEN_QUOTE;
  const tokens = found.map((one) => ({ ...one, text: filledIn(one.text, properties) }));
  const sections = new Map<string, readonly LoginModule[]>();
  for (let at = 0; at < tokens.length;) {
    const [name, brace] = tokens.slice(at, at + 2);
    const end = tokens.findIndex((one, i) => i > at && isSign(one, "}"));
    const last = tokens[end + 1];
    if (name?.kind !== "text" || brace === undefined || !isSign(brace, "{") || end < 0)
      return { wrong: `section ${sections.size + 1} is not NAME { ... };` };
    if (last === undefined || !isSign(last, ";")) return { wrong: `a semicolon is missing after ${name.text}` };
    const modules = modulesOf(tokens.slice(at + 2, end));
    if ("wrong" in modules) return { wrong: `${name.text}: ${modules.wrong}` };
    sections.set(name.text, modules);
    at = end + 2;
  }
  const unfilled = tokens.flatMap((one) => PROPERTY.exec(one.text)?.[0] ?? []);
  return unfilled.length > 0 ? { wrong: `no -D option defines ${unfilled.join(", ")}` } : sections;
}

const PROPERTY = /\$\{([^}]*)\}/;

/** Substitutes properties. The caller rejects an unresolved `${name}`, which as a password would be publicly known. */
function filledIn(text: string, properties: ReadonlyMap<string, string>): string {
  return text.replace(new RegExp(PROPERTY, "g"), (whole, name: string) => properties.get(name) ?? whole);
}

/** The module as written in `sasl.jaas.config`. */
export function jaasText({ name, options }: LoginModule): string {
  const quoted = (value: string) => `"${value.replace(/[\\"]/g, "\\$&").replaceAll("\n", "\\n")}"`;
  return [name, "required", ...[...options].map(([option, value]) => `${option}=${quoted(value)}`)].join(" ") + ";";
}

function modulesOf(tokens: readonly Token[]): readonly LoginModule[] | { readonly wrong: string } {
  const modules: LoginModule[] = [];
  for (let at = 0; at < tokens.length;) {
    const end = tokens.findIndex((one, i) => i >= at && isSign(one, ";"));
    if (end < 0) return { wrong: "the final semicolon is missing" };
    const found = moduleOf(tokens.slice(at, end));
    if ("wrong" in found) return found;
    modules.push(found);
    at = end + 1;
  }
  return modules.length > 0 ? modules : { wrong: "no login module is specified" };
}

function moduleOf([className, flag, ...rest]: readonly Token[]): LoginModule | { readonly wrong: string } {
  if (className?.kind !== "text") return { wrong: "no login module is specified" };
  const name = className.text.slice(className.text.lastIndexOf(".") + 1);
  if (flag?.kind !== "text" || !FLAGS.has(flag.text.toLowerCase()))
    return { wrong: `the word "required" is missing after ${name}` };
  const options = new Map<string, string>();
  for (let i = 0; i < rest.length; i += 3) {
    const [key, sign, value] = rest.slice(i, i + 3);
    if (key?.kind !== "text" || key.isQuoted || sign === undefined || !isSign(sign, "=") || value?.kind !== "text")
      return { wrong: `option ${i / 3 + 1} of ${name} is not name="value"` };
    options.set(key.text, value.text);
  }
  return { name, options };
}

function isSign(token: Token, sign: string): boolean {
  return token.kind === "sign" && token.text === sign;
}

/** Null if a quote is not closed. */
function tokensOf(text: string, kinds: RegExp): readonly Token[] | null {
  const tokens: Token[] = [];
  const pattern = new RegExp(kinds);
  while (pattern.lastIndex < text.length) {
    const groups = pattern.exec(text)?.groups;
    if (groups === undefined) return null;
    const { double, single, sign, word } = groups;
    const quoted = double ?? single;
    if (quoted !== undefined) tokens.push({ kind: "text", text: unescape(quoted), isQuoted: true });
    else if (sign !== undefined) tokens.push({ kind: "sign", text: sign, isQuoted: false });
    else if (word !== undefined) tokens.push({ kind: "text", text: word, isQuoted: false });
  }
  return tokens;
}

const SIGNS: { readonly [sign: string]: string } = { n: "\n", r: "\r", t: "\t", b: "\b", f: "\f" };

function unescape(quoted: string): string {
  return quoted.replace(/\\([^])/g, (_, sign: string) => SIGNS[sign] ?? sign);
}
