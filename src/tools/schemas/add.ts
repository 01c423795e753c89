/** `kontiki schemas add` and `check`. Nothing is changed unless the schema and all its imports would be accepted. */
import { UsageError, UserError } from "../../client/cluster/errors.js";
import type { RegistryClient } from "../../client/schemas/registry-client.js";
import { assert } from "../../platform/base/assert.js";
import { table } from "../../platform/base/terminal-table.js";
import { breakText } from "../cluster-file/schemas/check-compatibility.js";
import { loadSchemas } from "../cluster-file/schemas/load-schema-files.js";
import { planSchemas, type SubjectPlan } from "../cluster-file/schemas/plan-registrations.js";
import { SchemaRegistrar } from "../cluster-file/schemas/schema-registrar.js";
import type { SchemaEntry, WantedSubject } from "../cluster-file/schemas/desired-schemas.js";
import type { CommandResult } from "../common/command-result.js";
import { similarSubject } from "./subjects.js";

/** Returns the subjects of the schema's imports, followed by its own subject. @throws UsageError */
export function wantedSubjects(entry: Omit<SchemaEntry, "line">): readonly WantedSubject[] {
  const { subjects, problems } = loadSchemas([{ ...entry, line: 0 }]);
  if (problems.length > 0) throw new UsageError(problems.map(({ message }) => message).join("\n"));
  return subjects;
}

export async function checkSchema(registry: RegistryClient, wanted: readonly WantedSubject[]): Promise<CommandResult> {
  const { plans, own } = await plansOf(registry, wanted);
  const { subject } = own.wanted;
  const breaks = plans.flatMap((plan) => plan.breaks.map((found) => ({ subject: plan.wanted.subject, ...found })));
  const data = {
    ...{ subject, compatible: breaks.length === 0, compatibility: own.level },
    ...{ latest: own.latest, version: own.found?.version ?? null, breaks },
  };
  if (breaks.length > 0) return { text: breaksText(plans), data, exitCode: 1 };
  if (own.found !== null) return { text: `${subject} has this schema already, as version ${own.found.version}`, data };
  if (own.latest === null)
    return {
      text: `the schema is valid, and ${subject} has no version to compare it with${await similarSubject(registry, subject)}`,
      data,
    };
  if (own.level === "NONE")
    return { text: `the schema is valid, and ${subject} does not check compatibility (NONE)`, data };
  return { text: `the schema is compatible with ${subject} (${own.level})`, data };
}

export async function addSchema(registry: RegistryClient, wanted: readonly WantedSubject[]): Promise<CommandResult> {
  const { plans, own } = await plansOf(registry, wanted);
  if (plans.some(({ breaks }) => breaks.length > 0)) {
    const advice =
      own.breaks.length > 0
        ? "; change the schema, or change the subject's compatibility level with --compatibility"
        : "";
    throw new UserError(`${breaksText(plans)}\nnothing was changed${advice}`);
  }
  const registrar = new SchemaRegistrar(registry);
  const done: { subject: string; version: number; id: number; added: boolean }[] = [];
  const changed: string[] = [];
  for (const plan of plans) {
    const { subject } = plan.wanted;
    try {
      await registrar.setLevel(plan);
      if (plan.levelChange !== null) changed.push(`the compatibility of ${subject} is now ${plan.level}`);
      const registered = await registrar.register(plan);
      assert(registered !== null, "each of these subjects has a schema");
      done.push({ subject, version: registered.version, id: registered.id, added: plan.added !== null });
      if (plan.added !== null) changed.push(`version ${registered.version} was added to ${subject}`);
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      throw error.prepend(`cannot add to ${subject}: `).append(changed.map((line) => `\n  ${line}`).join(""));
    }
  }
  const [imports, last] = [done.slice(0, -1), done.at(-1)];
  assert(last !== undefined, "the subject's own plan is the last");
  const rows = imports.map(({ subject, version, id, added }) => [subject, version, id, added ? "added" : "known"]);
  const what = `version ${last.version} of ${last.subject}, with id ${last.id}`;
  const lines = [
    ...(rows.length > 0 ? [table(["IMPORT", "VERSION", "ID", "STATE"], rows), ""] : []),
    last.added ? `added ${what}` : `this schema is already ${what}`,
    ...(own.levelChange === null ? [] : [`the compatibility of ${last.subject} is now ${own.level}`]),
  ];
  return { text: lines.join("\n"), data: { ...last, compatibility: own.level, imports } };
}

async function plansOf(registry: RegistryClient, wanted: readonly WantedSubject[]) {
  const { subjects: plans, problems } = await planSchemas(registry, wanted);
  const own = plans.at(-1);
  if (problems.length > 0 || own === undefined) throw new UserError(problems.map(({ message }) => message).join("\n"));
  return { plans, own };
}

function breaksText(plans: readonly SubjectPlan[]): string {
  return plans
    .filter(({ breaks }) => breaks.length > 0)
    .flatMap(({ wanted: { subject, schema }, level, breaks }) => [
      `${schema?.path ?? "the schema"} is not compatible with ${subject} (${level}):`,
      ...breaks.map((found) => `  ${breakText(found)}`),
    ])
    .join("\n");
}
