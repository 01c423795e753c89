/** The in-memory state built from `_schemas`. Only `replay` modifies it, and it never parses schemas. */
import { unreachable } from "../../../platform/base/assert.js";
import { GLOBAL_CONTEXT, isInContext } from "../../../protocol/schemas/unsupported-confluent-features.js";
import { confluentGuid } from "./confluent-guid.js";
import { guidOf, isSameContent, type JsonObject } from "./schema-content-and-hash.js";
import { ContextIds } from "./context-ids.js";
import { keyOf, readRecord, type RegistryRecord, type SchemaValue, statedGuid } from "./records.js";
import { settingBytes, versionBytes } from "./heap-size-estimates.js";

export interface Version extends SchemaValue {
  readonly guid: string;
}

interface Entry extends Version {
  deleted: boolean;
  /** The locally computed GUID, for lookups by content. `guid` differs only if another registry supplied it. */
  readonly ownGuid: string;
  readonly otherGuid: string | null;
  readonly bytes: number;
}

const NONE: readonly never[] = [];

export class RegistryState {
  /** Each subject's versions in ascending order, including soft-deleted versions. */
  readonly #subjects = new Map<string, Entry[]>();
  readonly #byId = new Map<number, Entry[]>();
  readonly #byGuid = new Map<string, Entry[]>();
  /** Keyed by the referenced version and subject. */
  readonly #referrers = new Map<string, Entry[]>();
  readonly #settings = { CONFIG: new Map<string | null, JsonObject>(), MODE: new Map<string | null, JsonObject>() };
  /** Maps each key to other writers' encodings of it that still have a value in the log. */
  readonly #spellings = new Map<string, string[]>();
  /** The versions that CLEAR_SUBJECT removed but whose records are still in the log, by subject. */
  readonly #cleared = new Map<string, number[]>();
  /** Kept in order, because sorting all subjects for a listing would block the event loop. */
  readonly #sortedSubjects: string[] = [];
  readonly #contextIds = new ContextIds();
  #highestId = 0;
  #storedHighestId = 0;
  #bytes = 0;

  /** The heap usage of settings and versions, including soft-deleted versions. */
  get bytes(): number {
    return this.#bytes + this.#contextIds.bytes;
  }

  /** The highest id ever assigned, including deleted schemas. */
  get highestId(): number {
    return this.#highestId;
  }

  /** The id in the latest HIGHEST_ID record. */
  get storedHighestId(): number {
    return this.#storedHighestId;
  }

  subjects(): readonly string[] {
    return this.#sortedSubjects.slice();
  }

  versions(subject: string): readonly Version[] {
    return this.#subjects.get(subject) ?? NONE;
  }

  liveVersions(subject: string): readonly Version[] {
    return this.versions(subject).filter(({ deleted }) => !deleted);
  }

  latest(subject: string): Version | undefined {
    return this.versions(subject).findLast(({ deleted }) => !deleted);
  }

  version(subject: string, version: number): Version | undefined {
    const versions = this.versions(subject);
    const found = versions[indexOf(versions, version)];
    return found?.version === version ? found : undefined;
  }

  withId(id: number): readonly Version[] {
    return this.#byId.get(id) ?? NONE;
  }

  /** Whether a subject of this name uses the id in some context. */
  isContextId(id: number, subject: string): boolean {
    return this.#contextIds.has(id, subject);
  }

  withGuid(guid: string): readonly Version[] {
    return this.#byGuid.get(guid) ?? NONE;
  }

  referrers(to: Version): readonly Version[] {
    return this.#referrers.get(versionKey(to)) ?? NONE;
  }

  setting(type: "CONFIG" | "MODE", subject: string | null): JsonObject | undefined {
    return this.#settings[type].get(subject);
  }

  otherSpellings(key: string): readonly string[] {
    return this.#spellings.get(key) ?? NONE;
  }

  clearedVersions(subject: string): readonly number[] {
    return this.#cleared.get(subject) ?? NONE;
  }

  /** @returns why the record was skipped, if that merits a warning */
  replay(key: string, value: string | null): "unreadable" | "in a context" | "its id has another schema" | null {
    const record = readRecord(key, value);
    if (record === "skipped") return null;
    if (typeof record === "string") return record;
    if (this.#skipInContext(record)) return "in a context";
    const ownKey = keyOf(record);
    if (key !== ownKey) {
      drop(this.#spellings, ownKey, key);
      if (value !== null) add(this.#spellings, ownKey, key);
    }
    return this.#apply(record) ? null : "its id has another schema";
  }

  /** Each context numbers its own schemas, so they would be mistaken for those of the default context. */
  #skipInContext(record: RegistryRecord): boolean {
    if (record.type === "HIGHEST_ID" || record.subject === null || !isInContext(record.subject)) return false;
    if (record.type !== "SCHEMA") return record.type !== "CONFIG" || record.subject !== GLOBAL_CONTEXT;
    this.#contextIds.set(record.subject, record.version, record.value?.id ?? null);
    // Records carry this id, so no new schema may get it.
    this.#highestId = Math.max(this.#highestId, record.value?.id ?? 0);
    return true;
  }

  #apply(record: RegistryRecord): boolean {
    switch (record.type) {
      case "SCHEMA":
        drop(this.#cleared, record.subject, record.version);
        if (record.value !== null) return this.#put(record.value, versionBytes(record.value));
        this.#remove(record.subject, record.version);
        return true;
      case "CONFIG":
      case "MODE":
        this.#bytes -= settingBytes(record.subject, this.setting(record.type, record.subject));
        this.#bytes += settingBytes(record.subject, record.value);
        if (record.value === null) this.#settings[record.type].delete(record.subject);
        else this.#settings[record.type].set(record.subject, record.value);
        return true;
      case "DELETE_SUBJECT":
        for (const entry of this.#subjects.get(record.subject) ?? NONE)
          entry.deleted ||= entry.version <= record.version;
        return true;
      case "CLEAR_SUBJECT":
        for (const subject of record.subject === null ? this.subjects() : [record.subject]) this.#clear(subject);
        return true;
      case "HIGHEST_ID":
        this.#storedHighestId = record.id;
        this.#highestId = Math.max(this.#highestId, record.id);
        return true;
      default:
        return unreachable(record);
    }
  }

  /** As in Confluent's registry, an id keeps its first schema, because records have already been written with it. */
  #put(value: SchemaValue, bytes: number): boolean {
    const { subject, version, id, deleted, unknown } = value;
    const twin = this.#byId.get(id)?.find((other) => other.subject !== subject || other.version !== version);
    if (twin !== undefined && twin.content.text !== value.content.text) return false;
    this.#remove(subject, version);

    const isShared = twin !== undefined && isSameContent(twin.content, value.content);
    const [content, ownGuid] = isShared ? [twin.content, twin.ownGuid] : [value.content, guidOf(value.content)];
    const guid = statedGuid(value) ?? (isShared ? twin.guid : ownGuid);
    const otherGuid = confluentGuid(value.content);
    const entry: Entry = { subject, version, id, content, deleted, unknown, guid, ownGuid, otherGuid, bytes };

    const versions = this.#subjects.get(subject);
    if (versions === undefined) {
      this.#subjects.set(subject, [entry]);
      this.#sortedSubjects.splice(this.#rankOf(subject), 0, subject);
    } else versions.splice(indexOf(versions, version), 0, entry);
    this.#index(entry, add);
    this.#bytes += bytes;
    this.#highestId = Math.max(this.#highestId, id);
    return true;
  }

  #remove(subject: string, version: number): void {
    const versions = this.#subjects.get(subject) ?? NONE;
    const entry = versions[indexOf(versions, version)];
    if (entry?.version !== version) return;
    drop(this.#subjects, subject, entry);
    if (!this.#subjects.has(subject)) this.#sortedSubjects.splice(this.#rankOf(subject), 1);
    this.#index(entry, drop);
    this.#bytes -= entry.bytes;
  }

  #rankOf(subject: string): number {
    return countBefore(this.#sortedSubjects, (other) => other < subject);
  }

  #clear(subject: string): void {
    for (const { version } of this.versions(subject).filter(({ deleted }) => deleted)) {
      this.#remove(subject, version);
      add(this.#cleared, subject, version);
    }
  }

  #index(entry: Entry, change: typeof add): void {
    change(this.#byId, entry.id, entry);
    change(this.#byGuid, entry.ownGuid, entry);
    if (entry.guid !== entry.ownGuid) change(this.#byGuid, entry.guid, entry);
    if (entry.otherGuid !== null && entry.otherGuid !== entry.guid) change(this.#byGuid, entry.otherGuid, entry);
    for (const reference of entry.content.references) change(this.#referrers, versionKey(reference), entry);
  }
}

function versionKey({ subject, version }: { readonly subject: string; readonly version: number }): string {
  return `${version}/${subject}`;
}

/** The version's index, or its insertion point. */
function indexOf(versions: readonly Version[], version: number): number {
  return countBefore(versions, (other) => other.version < version);
}

function countBefore<Item>(sorted: readonly Item[], isBefore: (item: Item) => boolean): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(sorted[middle] as Item)) low = middle + 1;
    else high = middle;
  }
  return low;
}

function add<Key, Item>(lists: Map<Key, Item[]>, key: Key, item: Item): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [item]);
  else list.push(item);
}

function drop<Key, Item>(lists: Map<Key, Item[]>, key: Key, item: Item): void {
  const list = lists.get(key);
  const at = list?.indexOf(item) ?? -1;
  if (list === undefined || at < 0) return;
  list.splice(at, 1);
  if (list.length === 0) lists.delete(key);
}
