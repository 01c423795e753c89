/**
 * Adds a schema to a subject, as `kontiki schemas add` does. Imports come from subjects, never from the node's files.
 */
import { quoted } from "../../../platform/format/shell-quoting.js";
import type { AddSchema, Applied, Preview } from "../../../protocol/reports/console-change-forms.js";
import { describeTopic } from "../../../client/admin/topics.js";
import { UsageError, UserError } from "../../../client/cluster/errors.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import type { RegistryClient } from "../../../client/schemas/registry-client.js";
import { breakProblems, planSchemas } from "../../cluster-file/schemas/plan-registrations.js";
import { SchemaRegistrar } from "../../cluster-file/schemas/schema-registrar.js";
import { TYPE_NAMES, type WantedSubject } from "../../cluster-file/schemas/desired-schemas.js";
import { schemaReference } from "../../common/parse-schema-subjects.js";
import { similarSubject } from "../../schemas/subjects.js";
import { typed } from "../form-parsing-helpers.js";
import { withClusterRegistry } from "../subjects.js";
import { checkPreviewed, commandText, digestOf, firstRows } from "./preview.js";
import { permittedTopic } from "./check-topic-permissions.js";

export function previewAddSchema(client: KafkaClient, form: AddSchema): Promise<Preview> {
  return withClusterRegistry(client, async (registry) => {
    const wanted = wantedOf(form);
    const { subject, schema } = wanted;
    const plan = await planOf(registry, wanted);
    const { found, latest, level, added } = plan;
    // Brokers report permissions only for a topic that exists. The registry checks them in any case.
    const topic = subject.replace(/-(key|value)$/, "");
    const hasTopic = (await describeTopic(client, topic)).error === "NONE";
    if (hasTopic) await permittedTopic(client, topic, "write", "add schemas for");
    const similar = latest === null ? await similarSubject(registry, subject) : "";
    const notes = [
      similar !== "" && `Subject ${subject} does not exist yet${similar}`,
      hasTopic && topic === subject && `Serializers look for the schema of topic ${topic} under ${topic}-value.`,
      added !== null &&
        latest !== null &&
        level === "NONE" &&
        "The schema was not checked for compatibility with earlier versions.",
    ];
    const references = (added ?? schema).references.map(
      (one) => `${one.name}=${one.subject}:${one.version ?? "latest"}`,
    );
    const command = commandText("schemas add", subject, [
      ["--type", schema.type.toLowerCase()],
      ...references.map((reference) => ["--reference", reference] as const),
    ]);
    return {
      summary:
        found !== null
          ? `Subject ${subject} already has this schema, as version ${found.version}.`
          : `The schema will be added as ${latest === null ? "the first" : "a new"} version of ${subject}.`,
      columns: ["Type", "Latest version", "Compatibility"],
      ...firstRows(found === null ? [[TYPE_NAMES[schema.type], latest ?? "none", level]] : []),
      notes: notes.filter((note) => note !== false),
      command: `printf '%b' ${quoted(oneLine(schema.text))} | ${command} -`,
      plan: found === null ? digestOf(plan) : null,
    };
  });
}

export function applyAddSchema(client: KafkaClient, form: AddSchema, previewed: string): Promise<Applied> {
  return withClusterRegistry(client, async (registry) => {
    const plan = await planOf(registry, wantedOf(form));
    const { subject } = plan.wanted;
    checkPreviewed(plan, previewed, `subject ${subject} has`);
    const added = await new SchemaRegistrar(registry).register(plan);
    return { summary: `Version ${added?.version} of ${subject} was added, with id ${added?.id}.` };
  });
}

/** Escapes text for `printf %b`, which works in every shell. */
const oneLine = (text: string): string => text.replaceAll(/[\\\n\r\t]/g, (sign) => JSON.stringify(sign).slice(1, -1));

function wantedOf(form: AddSchema) {
  const subject = form.subject.trim();
  if (subject === "") throw new UsageError("subject is missing");
  const type = (["AVRO", "PROTOBUF", "JSON"] as const).find((one) => one === form.type);
  if (type === undefined) throw new UsageError("type: must be AVRO, PROTOBUF or JSON");
  const references = form.references.split("\n").flatMap((line) => typed("references", line, schemaReference) ?? []);
  return { line: 0, subject, level: null, schema: { path: null, type, text: form.schema, references, missing: [] } };
}

/** @throws UserError if the schema is invalid or incompatible */
async function planOf(registry: RegistryClient, wanted: WantedSubject) {
  const { subjects, problems } = await planSchemas(registry, [wanted]);
  const [plan] = subjects;
  const all = [...problems, ...subjects.flatMap(breakProblems)];
  if (plan === undefined || all.length > 0) throw new UserError(all.map(({ message }) => message).join("\n"));
  return plan;
}
