/** Handles the `schemas` section for `kontiki apply` and `kontiki export`. */
import { Retriable, UserError } from "../../client/cluster/errors.js";
import { NoRegistry, RegistryResponseError } from "../../client/schemas/errors.js";
import type { RegistryClient } from "../../client/schemas/registry-client.js";
import { someNames } from "../../platform/format/lists.js";
import type { Problem } from "../cluster-file/cluster-file.js";
import type { Change } from "../cluster-file/plan-cluster-changes.js";
import { breakProblems, planSchemas, type SubjectPlan } from "../cluster-file/schemas/plan-registrations.js";
import { SchemaRegistrar } from "../cluster-file/schemas/schema-registrar.js";
import type { WantedSubject } from "../cluster-file/schemas/desired-schemas.js";
import { latestSchemas, readableText } from "../schemas/subjects.js";
import type { Status } from "./execute-plan.js";

/**
 * Splits a long schema into chunks. At up to four bytes per character, each stays below the file's 32 KiB value limit.
 */
const PIECE = /[^]{1,8000}/gu;
const VALUE_MAX_BYTES = 32_000;

export interface SchemaChanges {
  readonly changes: readonly Change[];
  readonly problems: readonly Problem[];
  readonly notes: readonly string[];
  /** Stops at the first error. */
  carryOut(): Promise<{ readonly statuses: ReadonlyMap<Change, Status>; readonly problems: readonly Problem[] }>;
}

/** @throws UserError */
export async function planSchemaChanges(
  registry: RegistryClient,
  wanted: readonly WantedSubject[],
): Promise<SchemaChanges> {
  const { subjects, problems } = await planSchemas(registry, wanted).catch((error: unknown) => {
    if (!(error instanceof NoRegistry)) throw error;
    return { subjects: [], problems: [{ line: wanted[0]?.line ?? null, message: `schemas: ${error.message}` }] };
  });
  const steps = subjects.flatMap((plan) => changesOf(plan).map((change) => ({ plan, change })));
  const rejections = [...problems, ...subjects.flatMap(breakProblems)];
  for (const { wanted: subject } of new Set(steps.map(({ plan }) => plan))) {
    const mode = (await registry.mode(subject.subject).catch(ifRejected)) ?? "READWRITE";
    const message = `subject ${subject.subject}: the registry rejects changes in ${mode} mode`;
    if (mode !== "READWRITE") rejections.push({ line: subject.line, message });
  }
  return {
    changes: steps.map(({ change }) => change),
    problems: rejections,
    notes: subjects.flatMap(({ wanted: { subject }, found, latest }) =>
      found === null || found.version === latest
        ? []
        : `subject ${subject} already has this schema as version ${found.version}; the latest version remains ${latest}`,
    ),
    carryOut: () => carryOut(new SchemaRegistrar(registry), steps),
  };
}

/** Ignores an error response, because not every registry supports modes. */
function ifRejected(error: unknown): null {
  if (error instanceof RegistryResponseError) return null;
  throw error;
}

function changesOf({ wanted: { line, subject: name }, levelChange, latest, added }: SubjectPlan): readonly Change[] {
  const changes: Change[] = [];
  if (levelChange !== null)
    changes.push({ kind: "configure-subject", line, name, config: [{ name: "compatibility", ...levelChange }] });
  if (added !== null) changes.push({ kind: "add-schema", line, name, type: added.type, latest });
  return changes;
}

async function carryOut(
  registrar: SchemaRegistrar,
  steps: readonly { readonly plan: SubjectPlan; readonly change: Change }[],
) {
  const statuses = new Map<Change, Status>(steps.map(({ change }) => [change, "skipped"]));
  for (const { plan, change } of steps) {
    try {
      await (change.kind === "add-schema" ? registrar.register(plan) : registrar.setLevel(plan));
      statuses.set(change, "done");
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      const isOpen = error instanceof Retriable || (error instanceof RegistryResponseError && error.status >= 500);
      statuses.set(change, isOpen ? "unknown" : "failed");
      return { statuses, problems: [{ line: change.line, message: `subject ${change.name}: ${error.message}` }] };
    }
  }
  return { statuses, problems: [] };
}

/**
 * Exports the latest version of each subject. References to a latest version omit the version number, because the
 * target registry restarts numbering at 1.
 */
export async function exportSchemas(
  registry: RegistryClient,
  note?: (text: string) => void,
): Promise<{ readonly [subject: string]: object }> {
  const all = await latestSchemas(registry);
  const withRules = all.filter(({ rules = [] }) => rules.length > 0).map(({ subject }) => subject);
  if (withRules.length > 0)
    note?.(
      `the schema rules of ${someNames(withRules)} are not exported: with a registry created from this file, producers will not apply these encryption or validation rules; use "kontiki backup" to preserve them`,
    );
  const latest = new Map(all.map(({ subject, version }) => [subject, version]));
  const entries = all.map((schema): [string, object] => {
    const references = schema.references.map(({ version, ...named }) =>
      latest.get(named.subject) === version ? named : { ...named, version },
    );
    const text = readableText(schema);
    return [
      schema.subject,
      {
        type: schema.type,
        ...(schema.level !== null && { compatibility: schema.level }),
        ...(references.length > 0 && { references }),
        schema: Buffer.byteLength(text) > VALUE_MAX_BYTES ? schema.text.match(PIECE) : text,
      },
    ];
  });
  return Object.fromEntries(entries);
}
