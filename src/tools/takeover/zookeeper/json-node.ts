/** Parses and validates the JSON in znodes. Messages never quote a znode, because some contain credentials. */
import { type NodeId, nodeId } from "../../../platform/base/branded-id-types.js";
import type { Values } from "../types.js";
import { rejectTakeover, type Znode } from "./tree.js";

/** Each method throws TakeoverRejected if the znode does not have the expected form. */
export class JsonNode {
  private constructor(
    readonly path: string,
    readonly fields: Readonly<Record<string, unknown>>,
  ) {}

  /** A znode without data is treated as an empty object, because Kafka creates many such znodes. */
  static of(path: string, { data }: Znode): JsonNode {
    return JsonNode.#from(path, data.length === 0 ? {} : parse(data), "content");
  }

  static #from(path: string, value: unknown, what: string): JsonNode {
    if (typeof value !== "object" || value === null || Array.isArray(value)) unreadable(path, what);
    return new JsonNode(path, value as Record<string, unknown>); // checked above
  }

  get keys(): string[] {
    return Object.keys(this.fields);
  }

  has(key: string): boolean {
    return (this.fields[key] ?? null) !== null;
  }

  text(key: string): string {
    const value = this.fields[key];
    return typeof value === "string" ? value : unreadable(this.path, `"${key}"`);
  }

  matching(key: string, pattern: RegExp): string {
    return pattern.test(this.text(key)) ? this.text(key) : unreadable(this.path, `"${key}"`);
  }

  int(key: string): number {
    const value = this.fields[key];
    return isInt(value) ? value : unreadable(this.path, `"${key}"`);
  }

  /** A missing object is an empty one. */
  object(key: string): JsonNode {
    return JsonNode.#from(this.path, this.fields[key] ?? {}, `"${key}"`);
  }

  /** A missing list is an empty one. */
  objects(key: string): JsonNode[] {
    return this.#list(key).map((item) => JsonNode.#from(this.path, item, `"${key}"`));
  }

  /** A missing list is an empty one. Kafka's -1 for no broker is left out. */
  ids(key: string): NodeId[] {
    const ids = this.#list(key).map((id) => (isInt(id) ? id : unreadable(this.path, `"${key}"`)));
    return ids.filter((id) => id >= 0).map(nodeId);
  }

  texts(): Values {
    return Object.fromEntries(this.keys.sort().map((key) => [key, this.text(key)]));
  }

  #list(key: string): readonly unknown[] {
    const value = this.fields[key] ?? [];
    return Array.isArray(value) ? (value as unknown[]) : unreadable(this.path, `"${key}"`);
  }
}

export function unreadable(path: string, what: string): never {
  return rejectTakeover(
    "unknown-znode",
    `${path} in ZooKeeper is not in Apache Kafka's format (invalid ${what}): correct that znode, or migrate this cluster with kontiki copy`,
  );
}

function parse(data: Uint8Array): unknown {
  try {
    return JSON.parse(Buffer.from(data).toString("utf8"));
  } catch {
    return null;
  }
}

function isInt(value: unknown): value is number {
  return typeof value === "number" && (value | 0) === value;
}
