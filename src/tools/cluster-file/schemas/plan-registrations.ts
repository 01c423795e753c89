/**
 * Determines which of the desired schemas a registry lacks and whether it would accept them, without changing anything.
 *
 * A registry can only check a schema whose imports are already registered, and only under the current compatibility
 * level. Compatibility is therefore also checked locally. The registry's result takes precedence when it is available.
 */
import {
  hasRegistryCode,
  REGISTRY_CODES,
  RegistryResponseError,
  unlessMissing,
} from "../../../client/schemas/errors.js";
import type { RegistryClient } from "../../../client/schemas/registry-client.js";
import type { Level } from "../../../protocol/schemas/compatibility-levels.js";
import type { RegisteredSchema, Schema, SchemaReference } from "../../../client/schemas/responses.js";
import { listed } from "../../../platform/format/lists.js";
import {
  SchemaError,
  type SchemaImport,
  type SchemaSource,
} from "../../../protocol/schemas/schema-format-interface.js";
import { formatOf } from "../../../protocol/schemas/schema-format-lookup.js";
import type { Problem } from "../cluster-file.js";
import { type Break, breaksOf, breakText, comparedVersions, type TypedSource } from "./check-compatibility.js";
import { TYPE_NAMES, type WantedReference, type WantedSchema, type WantedSubject } from "./desired-schemas.js";

export interface SubjectPlan {
  readonly wanted: WantedSubject;
  /** The change of compatibility level, if any. A null level means the registry's default. */
  readonly levelChange: { readonly from: Level | null; readonly to: Level | null } | null;
  /** The effective compatibility level after `levelChange`. */
  readonly level: Level;
  /** Null for a subject without versions. */
  readonly latest: number | null;
  /** The registered version that already matches the desired schema. */
  readonly found: RegisteredSchema | null;
  /** The schema to register. A reference without a version points to a schema registered earlier in the same plan. */
  readonly added: WantedSchema | null;
  readonly breaks: readonly Break[];
}

export interface SchemasPlan {
  /** In dependency order: each subject follows the subjects that it references. */
  readonly subjects: readonly SubjectPlan[];
  /** Errors of subjects that could not be planned. Nothing may be changed unless this and all `breaks` are empty. */
  readonly problems: readonly Problem[];
}

/** Aborts the planning of one subject. An empty message means that the error was reported for a referenced subject. */
class Unplanned extends Error {}

/** @throws NoRegistry, or a transport error */
export async function planSchemas(registry: RegistryClient, wanted: readonly WantedSubject[]): Promise<SchemasPlan> {
  const planner = new Planner(registry, wanted);
  for (const subject of wanted) await planner.plan(subject, []);
  return { subjects: planner.plans, problems: planner.problems };
}

/** Returns one problem per incompatibility. */
export function breakProblems({ wanted: { line, subject, schema }, level, breaks }: SubjectPlan): readonly Problem[] {
  const what = `subject ${subject}: ${schema?.path ?? "the schema"} breaks ${level} compatibility`;
  return breaks.map((found) => ({ line, message: `${what}: ${breakText(found)}` }));
}

/** @returns null if the version of any reference is still unknown */
export function asRegistered({ type, text, references }: WantedSchema): Schema | null {
  const isKnown = (reference: WantedReference): reference is SchemaReference => reference.version !== null;
  return references.every(isKnown) ? { type, text, references } : null;
}

interface Planned {
  readonly plan: SubjectPlan;
  /** The schema's text and imports. Null if there is nothing to register. */
  readonly source: TypedSource | null;
}

class Planner {
  readonly plans: SubjectPlan[] = [];
  readonly problems: Problem[] = [];
  readonly #wanted: ReadonlyMap<string, WantedSubject>;
  readonly #planned = new Map<string, Planned | null>();
  #defaultLevel: Level | null = null;

  constructor(
    private readonly registry: RegistryClient,
    wanted: readonly WantedSubject[],
  ) {
    this.#wanted = new Map(wanted.map((subject) => [subject.subject, subject]));
  }

  /** @param trail the chain of referencing subjects, for cycle detection @returns null if planning failed */
  async plan(wanted: WantedSubject, trail: readonly string[]): Promise<Planned | null> {
    const { line, subject } = wanted;
    let planned = this.#planned.get(subject);
    if (planned !== undefined) return planned;
    try {
      planned = await this.#plan(wanted, [...trail, subject]);
      this.plans.push(planned.plan);
    } catch (error) {
      if (!(error instanceof Unplanned || error instanceof SchemaError || isAboutSubject(error))) throw error;
      const why = error instanceof RegistryResponseError ? error.detail : error.message;
      if (why !== "") this.problems.push({ line, message: `subject ${subject}: ${why}` });
      planned = null;
    }
    this.#planned.set(subject, planned);
    return planned;
  }

  async #plan(wanted: WantedSubject, trail: readonly string[]): Promise<Planned> {
    const { registry } = this;
    const { subject } = wanted;
    const from = await registry.levelOf(subject);
    const to = wanted.level === "default" ? null : (wanted.level ?? from);
    const level = to ?? (this.#defaultLevel ??= await registry.defaultLevel());
    const versions = ((await unlessMissing(registry.versions(subject))) ?? []).toSorted((a, b) => a - b);
    const levelChange = from === to ? null : { from, to };
    if (levelChange?.to === null) await this.#requireOnlyLevel(subject);
    const plan = { wanted, levelChange, level, latest: versions.at(-1) ?? null, found: null, added: null, breaks: [] };
    if (wanted.schema === null) return { plan, source: null };

    const added = { ...wanted.schema, references: await this.#withVersions(wanted.schema.references, trail) };
    const schema = asRegistered(added);
    const found = schema && versions.length > 0 ? await registry.lookUp(subject, schema).catch(ifInvalid) : null;
    if (found !== null) return { plan: { ...plan, found }, source: null };

    const source = await this.#sourceOf(added);
    await this.#requireValid(subject, added, source, plan.latest);
    const compared = comparedVersions(level, versions);
    const result = schema && compared.length > 0 && !levelChange ? await registry.check(subject, schema) : null;
    const breaks = result?.isCompatible === true ? [] : await this.#breaks(subject, level, source, compared);
    const reported = result?.isCompatible === false && breaks.length === 0 ? [reportedBreak(result.messages)] : [];
    return { plan: { ...plan, added, breaks: [...breaks, ...reported] }, source };
  }

  /** The API removes a subject's level only together with its other settings, which may include encryption rules. */
  async #requireOnlyLevel(subject: string): Promise<void> {
    const [own, shared] = [await this.registry.config(subject), await this.registry.config(null)];
    const lost = Object.keys(own).filter(
      (name) =>
        name !== "compatibilityLevel" &&
        own[name] != null &&
        JSON.stringify(own[name]) !== JSON.stringify(shared[name]),
    );
    if (lost.length === 0) return;
    const request = `DELETE /config/${encodeURIComponent(subject)}`;
    throw new Unplanned(
      `reverting to the default compatibility would also remove the subject's ${listed(lost)}: specify a compatibility level, or send ${request} to the registry`,
    );
  }

  /**
   * Validates the schema as the registry would: leniently if `validateNewSchemas` is off, and by default tolerating
   * defects that the latest version already has.
   */
  async #requireValid(subject: string, added: WantedSchema, source: TypedSource, latest: number | null): Promise<void> {
    if (flawOf(added, source, "strict") === null) return;
    const { registry } = this;
    const validates = (await unlessMissing(registry.config(subject)))?.["validateNewSchemas"];
    const earlier =
      latest === null || validates != null
        ? undefined
        : await registry.sourceOf(await registry.version(subject, latest));
    const flaw = flawOf(added, source, validates === false ? "lenient" : "strict", earlier);
    if (flaw !== null) throw new Unplanned(flaw);
  }

  async #withVersions(references: readonly WantedReference[], trail: readonly string[]) {
    const resolved: WantedReference[] = [];
    for (const reference of references)
      resolved.push({ ...reference, version: await this.#versionOf(reference, trail) });
    return resolved;
  }

  async #versionOf({ name, subject, version }: WantedReference, trail: readonly string[]): Promise<number | null> {
    const wanted = this.#wanted.get(subject);
    if (version === null && wanted?.schema != null) {
      if (trail.includes(subject))
        throw new Unplanned(`circular schema references: ${[...trail, subject].join(" -> ")}`);
      const planned = await this.plan(wanted, trail);
      if (planned === null) throw new Unplanned();
      return planned.plan.found?.version ?? null;
    }
    const known = await unlessMissing(this.registry.version(subject, version ?? "latest"));
    if (known !== null) return known.version;
    const what = version === null ? `subject ${subject}` : `version ${version} of ${subject}`;
    throw new Unplanned(
      `the reference ${name} points to ${what}, which does not exist: add the referenced schema first`,
    );
  }

  async #sourceOf({ type, text, references }: WantedSchema): Promise<TypedSource> {
    const imports = new Map<string, SchemaImport>();
    for (const { name, subject, version } of references) {
      const imported =
        version === null
          ? this.#planned.get(subject)?.source
          : await this.registry.sourceOf(await this.registry.version(subject, version));
      if (imported == null) throw new Unplanned();
      for (const each of [...imported.imports, { name, text: imported.text }])
        if (!imports.has(each.name)) imports.set(each.name, each);
    }
    return { type, text, imports: [...imports.values()] };
  }

  /** Returns the incompatibilities with the newest conflicting version. */
  async #breaks(subject: string, level: Level, next: TypedSource, versions: readonly number[]) {
    for (const version of versions) {
      const earlier = await this.registry.version(subject, version);
      const breaks = breaksOf(level, next, { type: earlier.type, ...(await this.registry.sourceOf(earlier)) }, version);
      if (breaks.length > 0) return breaks;
    }
    return [];
  }
}

/** Whether the error is specific to one subject. Other errors would repeat for every subject. */
const isAboutSubject = (error: unknown): error is RegistryResponseError =>
  error instanceof RegistryResponseError && (error.status === 403 || error.status === 422);

/** Ignores the registry's invalid-schema error, because the local parser reports the problem with the file name. */
function ifInvalid(error: unknown): null {
  if (hasRegistryCode(error, REGISTRY_CODES.invalidSchema)) return null;
  throw error;
}

function flawOf(
  { path, type, missing }: WantedSchema,
  source: TypedSource,
  how: "strict" | "lenient",
  earlier?: SchemaSource,
): string | null {
  try {
    formatOf(type).parse(source, how, earlier);
    return null;
  } catch (error) {
    if (!(error instanceof SchemaError)) throw error;
    const lacking = missing.filter((name) => error.message.includes(name.replace(type === "AVRO" ? /.*\./ : /^/, "")));
    const beside = path === null ? "" : "put its file in the same directory, or ";
    const advice =
      lacking.length === 0 ? "" : `; to import ${listed(lacking)}, ${beside}specify a reference to its subject`;
    return `${path ?? "the schema"} is not valid ${TYPE_NAMES[type]}: ${error.message}${advice}`;
  }
}

/** Filters the registry's messages, because Confluent's registry includes the entire previous schema in them. */
function reportedBreak(messages: readonly string[]): Break {
  const reasons = messages.filter((message) => !/^\{(oldSchema|validateFields|compatibility)\b/.test(message));
  const message = reasons.join("; ") || "the registry reported no reason";
  return { version: null, direction: null, kind: "INCOMPATIBLE", path: "", message };
}
