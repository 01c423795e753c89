/** A schema registry leader on an in-memory log, with a manual clock and a minimal schema language. */
import { MemoryBudget } from "../../../../src/platform/world/memory-budget.js";
import { TimeSlices } from "../../../../src/platform/world/time-slices.js";
import { createRegistryLeader } from "../../../../src/broker/schemas/leader.js";
import { schemaJobOf } from "../../../../src/broker/schemas/parsing/parse-compare-worker-job.js";
import type { RegistryLeader, RegistryLog, Rights } from "../../../../src/broker/schemas/registry-interfaces.js";
import type { OwnWorker, World } from "../../../../src/platform/world/world.js";
import {
  SchemaError,
  type SchemaFormat,
  type SchemaType,
} from "../../../../src/protocol/schemas/schema-format-interface.js";

/**
 * A schema is a list of fields. `a?` is optional, `@a` needs the import `a`, and `A` passes only a lenient parser. A
 * reader needs all its fields that are not optional.
 */
export const WORDS: SchemaFormat<readonly string[]> = {
  parse({ text, imports }, how) {
    if (text === "fault") throw new TypeError("a fault of the parser");
    if (text === "deep") return WORDS.parse({ text, imports }, how);
    const fields = text.trim().split(/\s+/);
    for (const field of fields) {
      if (!(how === "strict" ? /^@?[a-z0-9\u20ac]+\??$/ : /^@?\w+\??$/).test(field))
        throw new SchemaError(`bad field ${field}`);
      if (field.startsWith("@") && !imports.some(({ name }) => name === field.slice(1)))
        throw new SchemaError(`no import ${field}`);
    }
    return fields;
  },
  print: (fields, form) => (form === "normalized" ? fields.toSorted() : fields).join(form === "serialized" ? "+" : " "),
  incompatibilities: (reader, writer) =>
    reader
      .filter((field) => !field.endsWith("?") && !writer.includes(field))
      .map((field) => ({
        kind: "MISSING",
        path: `/${field}`,
        message: `The reader's schema needs ${field}, the writer's schema lacks it`,
      })),
  codec() {
    throw new SchemaError("no records");
  },
};

export interface StoredRecord {
  readonly key: string;
  readonly value: string | null;
}

export interface Reply {
  readonly status: number;
  readonly body: unknown;
}

export class RegistryStage {
  records: StoredRecord[] = [];
  readonly warnings: string[] = [];
  readonly threads = { started: 0, ended: 0, jobs: 0 };
  /** These hooks are awaited before the log appends a batch, and before the parser thread runs a job. */
  beforeWrite: () => unknown = () => undefined;
  beforeJob: () => unknown = () => undefined;
  bytesMax = Infinity;
  leader: RegistryLeader;
  readonly memoryBudget = new MemoryBudget({ processBytes: 2 ** 32, heapBytes: 2 ** 31 });
  readonly #timers = new Set<{ readonly atMs: number; readonly fn: () => void }>();
  #nowMs = 0;

  constructor(private readonly formatOf: (type: SchemaType) => SchemaFormat = () => WORDS) {
    this.leader = this.#newLeader();
  }

  get timers(): number {
    return this.#timers.size;
  }

  /** @param line a method and a target. @param body a string stands for `{ schema }` */
  async call(line: string, body?: unknown, may: Rights = () => true): Promise<Reply> {
    const [method = "", target = ""] = line.split(" ");
    const text = body === undefined ? "" : JSON.stringify(typeof body === "string" ? { schema: body } : body);
    const response = await this.leader.handle({ method, target, body: text }, may);
    const isBare = response.status === 200 && /\/schema(\?|$)/.test(target);
    return { status: response.status, body: isBare ? response.body : JSON.parse(response.body) };
  }

  /** Returns the response body, or the error code. */
  async ask(line: string, body?: unknown, may?: Rights): Promise<unknown> {
    const reply = await this.call(line, body, may);
    return reply.status === 200 ? reply.body : (reply.body as { error_code: number }).error_code;
  }

  /** Appends a record as another writer would. Objects are encoded as JSON. */
  append(key: unknown, value: unknown): void {
    const text = (part: unknown) => (typeof part === "string" ? part : JSON.stringify(part));
    const record = { key: text(key), value: value === null ? null : text(value) };
    this.records.push(record);
    this.#replay(record);
  }

  /** Keeps the last record of each key, and no tombstone. */
  compact(): void {
    const last = new Map(this.records.map((record) => [record.key, record]));
    this.records = this.records.filter((record) => record.value !== null && last.get(record.key) === record);
  }

  reload(): void {
    this.leader.close();
    this.leader = this.#newLeader();
    for (const record of this.records) this.#replay(record);
  }

  /** Advances the clock. Runs all work that waits for no timer, both before and after. */
  async advance(ms: number): Promise<void> {
    await new Promise(setImmediate);
    this.#nowMs += ms;
    for (const timer of [...this.#timers].sort((a, b) => a.atMs - b.atMs))
      if (timer.atMs <= this.#nowMs && this.#timers.delete(timer)) timer.fn();
    await new Promise(setImmediate);
  }

  #replay({ key, value }: StoredRecord): void {
    this.leader.replay(Buffer.from(key), value === null ? null : Buffer.from(value));
  }

  #newLeader(): RegistryLeader {
    const [count, bytesMax] = [() => this.records.length, () => this.bytesMax];
    const log: RegistryLog = {
      get replayed() {
        return count();
      },
      get bytesMax() {
        return bytesMax();
      },
      write: async (records, replayed) => {
        await this.beforeWrite();
        if (replayed !== count()) return "outdated";
        for (const { key, value } of records)
          this.append(Buffer.from(key).toString(), value && Buffer.from(value).toString());
        return "committed";
      },
    };
    const note = (_fields: unknown, message: string) => this.warnings.push(message);
    const world = {
      clock: {
        yield: () => new Promise(setImmediate),
        after: (delayMs: number, fn: () => void) => {
          const timer = { atMs: this.#nowMs + delayMs, fn };
          this.#timers.add(timer);
          return { cancel: () => this.#timers.delete(timer) };
        },
      },
      logger: { warn: note, error: note },
      worker: () => this.#worker(),
      own: () => undefined,
      memoryBudget: this.memoryBudget,
      slices: new TimeSlices(
        { nowMs: () => 0, yield: () => new Promise((resolve) => setImmediate(resolve)) },
        () => undefined,
      ),
    };
    return createRegistryLeader(world as unknown as World, log);
  }

  #worker(): OwnWorker {
    const job = schemaJobOf(this.formatOf);
    this.threads.started++;
    return {
      run: async (_name, input, parameters) => {
        this.threads.jobs++;
        await this.beforeJob();
        return job(input, parameters, new Map());
      },
      end: () => void this.threads.ended++,
    };
  }
}
