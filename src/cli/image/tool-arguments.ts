/** Parses command lines in the syntax of Kafka's scripts. */
import type { Environment } from "../../node/container-image/defaults.js";
import { UsageError } from "../../client/cluster/errors.js";
import { note, takesOneValue } from "../output/stderr-messages.js";

/** The options that select data. */
const SELECTING = /^(topic|group|partitions|entity-type)$/;

export interface Syntax {
  /** Options that take a value and are valid for every action. */
  readonly common?: readonly string[];
  /** Options with a value. */
  readonly valued: readonly string[];
  readonly flags?: readonly string[];
  /** The Kontiki command to suggest for unsupported options. */
  readonly instead: string;
}

export class ToolArguments {
  readonly words: string[] = [];
  readonly #values = new Map<string, string[]>();

  /** @throws UsageError for an unknown option, because ignoring it could change what the command does */
  constructor(
    given: readonly string[],
    readonly syntax: Syntax,
  ) {
    const rest = [...given];
    for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
      const [, name, attached] = /^--?([a-z][\w.-]*)(?:=([^]*))?$/.exec(word) ?? [];
      if (name === undefined) this.words.push(word);
      else if (syntax.flags?.includes(name) === true) {
        // Otherwise --execute=false would execute.
        if (attached !== undefined && attached !== "true") throw this.unsupported(word);
        this.#values.set(name, [""]);
      } else if (!syntax.valued.includes(name) && syntax.common?.includes(name) !== true)
        throw this.unsupported(word.split("=")[0]);
      else {
        const value = attached ?? rest.shift();
        if (value === undefined) throw new UsageError(`${word} requires a value`);
        this.#values.set(name, [...this.all(name), value]);
      }
    }
  }

  has(name: string): boolean {
    return this.#values.has(name);
  }

  all(...names: readonly string[]): readonly string[] {
    return names.flatMap((name) => this.#values.get(name) ?? []);
  }

  one(...names: readonly string[]): string | undefined {
    const [values, [name = ""]] = [this.all(...names), names];
    const ignored = SELECTING.test(name) ? values.filter((value) => value !== values.at(-1)) : [];
    for (const value of ignored) note(`ignoring --${name} ${value}: ${takesOneValue(`--${name}`)}`);
    return values.at(-1);
  }

  required(name: string): string {
    const value = this.one(name);
    if (value === undefined) throw new UsageError(`missing --${name}`);
    return value;
  }

  /** Returns the `name=value` pairs given for these options. */
  pairs(...names: readonly string[]): readonly (readonly [string, string])[] {
    return this.all(...names).map((text) => {
      const cut = text.indexOf("=");
      if (cut < 1) throw new UsageError(`--${names[0]} ${text}: must be name=value`);
      return [text.slice(0, cut), text.slice(cut + 1)];
    });
  }

  /** @throws UsageError for a property that is not known */
  properties(options: readonly string[], known: readonly string[]): ReadonlyMap<string, string> {
    const properties = new Map(this.pairs(...options));
    for (const name of properties.keys()) if (!known.includes(name)) throw this.unsupported(`the property ${name}`);
    return properties;
  }

  /** @throws UsageError unless exactly one of these options is given */
  action(...names: readonly string[]): string {
    const [name, other] = names.filter((one) => this.has(one));
    if (name !== undefined && other === undefined) return name;
    throw new UsageError(
      `specify ${names.length > 1 ? "exactly one of " : ""}${names.map((one) => `--${one}`).join(", ")}`,
    );
  }

  /** @throws UsageError for any other option or word, which the action would ignore */
  allowOnly(action: string, ...names: readonly string[]): void {
    const allowed = [action, ...names, ...(this.syntax.common ?? [])];
    const others = [...this.#values.keys()].filter((name) => !allowed.includes(name));
    const [other] = [...others.map((name) => `--${name}`), ...this.words];
    if (other !== undefined) throw this.unsupported(`${other} with --${action}`);
  }

  /** Formats these options as arguments for another command. */
  copy(...names: readonly string[]): readonly string[] {
    return names.flatMap((name) =>
      this.all(name).map((value) => (this.syntax.valued.includes(name) ? `--${name}=${value}` : `--${name}`)),
    );
  }

  /** @throws UsageError for a regular expression, which would silently match no topic */
  topicName(): string | undefined {
    const name = this.one("topic");
    if (/[*?+|^$[(\\,]/.test(name ?? "")) throw this.unsupported("a pattern in --topic");
    return name;
  }

  unsupported(what = "this"): UsageError {
    return new UsageError(
      `${what} is not supported by this image's emulation of the Kafka tool: use "${this.syntax.instead}"`,
    );
  }
}

/**
 * Handles --zookeeper. The emulated tools connect only to brokers. Old health checks pass the ZooKeeper address of
 * their own container's broker, so that broker is used instead.
 *
 * @returns a note that explains the substitution
 * @throws UsageError for any other ZooKeeper address, because the command would change the wrong cluster
 */
export function insteadOfZooKeeper(given: string, servers: string | undefined, environment: Environment): string {
  if (servers !== undefined)
    throw new UsageError("--zookeeper and --bootstrap-server cannot be combined: use only --bootstrap-server");
  const own = ensembleOf(environment["KAFKA_CFG_ZOOKEEPER_CONNECT"] ?? environment["KAFKA_ZOOKEEPER_CONNECT"] ?? "");
  const named = ensembleOf(given);
  if (named.path !== own.path || !named.servers.some((one) => own.servers.includes(one)))
    throw new UsageError(
      `--zookeeper ${given} is not the KAFKA_ZOOKEEPER_CONNECT of this container, and this tool connects only to brokers: use --bootstrap-server HOST:PORT`,
    );
  return `--zookeeper ${given}: connecting to this container's broker instead`;
}

function ensembleOf(text: string): { readonly servers: readonly string[]; readonly path: string } {
  const [hosts = "", ...path] = text.trim().split("/");
  const servers = hosts
    .toLowerCase()
    .split(/[\s,]+/)
    .filter((one) => one !== "");
  return { servers: servers.map((one) => one.replace(/:2181$/, "")), path: path.filter(Boolean).join("/") };
}
