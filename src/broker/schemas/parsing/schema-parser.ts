/** The interface to the parser thread. It caches fingerprints, so that known schemas are not parsed again. */
import type { SchemaType } from "../../../protocol/schemas/schema-format-interface.js";
import type { PendingCall } from "../registry-request-queue.js";
import { rejectCall, RegistryRejection } from "../errors.js";
import { type Content, isSchemaType } from "../state/schema-content-and-hash.js";
import { type Import, importsOf, sourceOf } from "../state/resolve-schema-references.js";
import type { RegistryState } from "../state/registry-state.js";
import {
  type Compared,
  type Fingerprints,
  type JobResult,
  type Printed,
  type PrintQuestion,
  sha256,
} from "./parse-compare-worker-job.js";
import type { ParserThread } from "./thread.js";

/** A schema from a request, with its resolved references. */
export interface Candidate {
  readonly content: Content & { readonly type: SchemaType };
  readonly imports: readonly Import[];
}

export class SchemaParser {
  /** An LRU cache, keyed by the digest of the posted schema. The least recently used entry is first. */
  readonly #posted = new Map<string, Fingerprints>();
  /** Null if the stored text cannot be parsed. */
  readonly #stored = new WeakMap<Content, Fingerprints | null>();

  constructor(
    private readonly state: RegistryState,
    private readonly thread: ParserThread,
    private readonly postedMax: number,
  ) {}

  get cachedCount(): number {
    return this.#posted.size;
  }

  /** Parses the schema lazily and at most once. Cached fingerprints need no parsing. */
  posted(call: PendingCall, candidate: Candidate, form: "stored" | "normalized"): PostedSchema {
    const { content, imports } = candidate;
    let digest: string | undefined;
    let printing: Promise<Printed> | undefined;
    const digested = async (): Promise<string> => {
      if (digest === undefined) await call.pause();
      return (digest ??= digestOf(content.type, imports, sha256(content.text)));
    };
    const print = async (): Promise<Printed> => {
      const source = sourceOf(content, imports);
      const key = await digested();
      const printed = valueOf(
        await this.thread.ask(call, { ask: "print", type: content.type, source, form, how: "strict" }),
      );
      const { fingerprints } = printed;
      this.#remember(key, fingerprints);
      // A registration stores the printed text, and printing that again changes nothing.
      this.#remember(digestOf(content.type, imports, fingerprints.stored), fingerprints);
      return printed;
    };
    return {
      print: () => (printing ??= print()),
      fingerprints: async () => this.#recall(await digested()) ?? (await (printing ??= print())).fingerprints,
    };
  }

  /** Reprints a stored schema once, because the registry that stored it may have formatted it differently. */
  async fingerprintsOf(call: PendingCall, content: Content): Promise<Fingerprints | null> {
    const known = this.#stored.get(content);
    if (known !== undefined) return known;
    try {
      const imports = importsOf(this.state, content.references);
      let fingerprints = this.#recall(digestOf(content.type, imports, sha256(content.text))) ?? null;
      if (fingerprints === null) {
        const result = await this.#printStored(call, content, null);
        if ("value" in result) fingerprints = result.value.fingerprints;
      }
      this.#stored.set(content, fingerprints);
      return fingerprints;
    } catch (error) {
      // A version that exceeds a limit or has missing references must not block its subject.
      if (error instanceof RegistryRejection && error.kind === "invalidSchema") return null;
      throw error;
    }
  }

  async formatted(call: PendingCall, content: Content, form: "serialized" | "resolved"): Promise<string> {
    return valueOf(await this.#printStored(call, content, form)).text;
  }

  /** Finds the first flaw of the candidate that the old schema does not have. */
  async newFlaw(call: PendingCall, { content, imports }: Candidate, old: Content): Promise<string | null> {
    const sources = {
      source: sourceOf(content, imports),
      earlier: sourceOf(old, importsOf(this.state, old.references)),
    };
    return valueOf(
      await this.thread.ask(call, { ask: "print", type: content.type, ...sources, form: null, how: "strict" }),
    ).flaw;
  }

  compare(
    call: PendingCall,
    { content, imports }: Candidate,
    old: Content,
    directions: { readonly backward: boolean; readonly forward: boolean },
  ): Promise<JobResult<Compared>> {
    const sources = { source: sourceOf(content, imports), old: sourceOf(old, importsOf(this.state, old.references)) };
    return this.thread.ask(call, { ask: "compare", type: content.type, ...sources, ...directions });
  }

  async #printStored(call: PendingCall, content: Content, form: PrintQuestion["form"]): Promise<JobResult<Printed>> {
    const { type, references } = content;
    if (!isSchemaType(type)) return { invalid: `Invalid schema type ${type}` };
    const source = sourceOf(content, importsOf(this.state, references));
    return this.thread.ask(call, { ask: "print", type, source, form, how: "lenient" });
  }

  #recall(digest: string): Fingerprints | undefined {
    const fingerprints = this.#posted.get(digest);
    if (fingerprints !== undefined) this.#remember(digest, fingerprints);
    return fingerprints;
  }

  #remember(digest: string, fingerprints: Fingerprints): void {
    this.#posted.delete(digest);
    this.#posted.set(digest, fingerprints);
    if (this.#posted.size > this.postedMax) this.#posted.delete(this.#posted.keys().next().value ?? digest);
  }
}

/** Both methods reject a schema that fails even lenient parsing. */
export interface PostedSchema {
  fingerprints(): Promise<Fingerprints>;
  print(): Promise<Printed>;
}

function digestOf(type: string, imports: readonly Import[], textHash: string): string {
  return sha256(JSON.stringify([type, textHash, imports.map(({ name, version }) => [name, version.id, version.guid])]));
}

function valueOf<Value>(result: JobResult<Value>): Value {
  return "value" in result ? result.value : rejectCall("invalidSchema", `Invalid schema: ${result.invalid}`);
}
