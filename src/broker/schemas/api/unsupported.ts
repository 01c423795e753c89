/** Rejects requests whose outcome would depend on a feature of Confluent's registry that is not implemented. */
import {
  encrypts,
  fieldsOf,
  isOff,
  itemsOf,
  rulesOf,
  UNSUPPORTED_SETTINGS,
  unsupportedSettings,
} from "../../../protocol/schemas/unsupported-confluent-features.js";
import { rejectCall } from "../errors.js";
import { canonical, type Content, type JsonObject } from "../state/schema-content-and-hash.js";
import { importsOf } from "../state/resolve-schema-references.js";
import { unsupportedInForce } from "../state/effective-compatibility-and-mode.js";
import type { RegistryState, Version } from "../state/registry-state.js";

/**
 * Only these parameters are rejected. Parameters unknown to Confluent are ignored, since released clients send some.
 */
const PARAMETERS = [
  "aliases",
  "findTags",
  "ruleType",
  "resourceType",
  "associationType",
  "lifecycle",
  "recursive",
] as const;
const SCHEMA_FIELDS = ["schemaTagsToAdd", "schemaTagsToRemove", "propagateSchemaTags"] as const;

export function checkParameters(query: URLSearchParams): void {
  const name = PARAMETERS.find((one) => query.getAll(one).some((value) => !/^(false)?$/i.test(value)));
  if (name !== undefined) rejectCall("notPermitted", `This registry does not implement the parameter ${name}.`);
}

/** Tags select the fields that rules encrypt. */
export function checkSchemaFields(body: JsonObject): void {
  const name = SCHEMA_FIELDS.find((one) => !isOff(body[one]));
  if (name !== undefined)
    rejectCall(
      "notPermitted",
      `This registry does not implement "${name}". Put the tags in the schema or its metadata.`,
    );
}

/** Accepts a new version only if no stored but unsupported setting would modify or validate it. */
export function checkNewVersion(state: RegistryState, subject: string, content: Content): void {
  const config = unsupportedInForce(state, subject);
  const name = unsupportedSettings(config).find((one) => !satisfies(content, one, config[one]));
  if (name !== undefined) rejectSetting(subject, name, "Nothing was registered");
}

/** Checks a version that a producer is about to write with. Reads by id or number do not depend on settings. */
export function forProducer(state: RegistryState, found: Version): Version {
  const { subject, version, content } = found;
  const config = unsupportedInForce(state, subject);
  if (config["alias"] !== undefined) rejectSetting(subject, "alias", `Version ${version} is not the aliased schema`);
  for (const name of ["overrideRuleSet", "defaultRuleSet"]) {
    // A schema's rule replaces the default rule of the same name.
    const isCovered = (rule: JsonObject) =>
      rulesOf(content.ruleSet).some(
        (own) => own["name"] === rule["name"] && (name === "defaultRuleSet" || encrypts(own)),
      );
    const missing = rulesOf(config[name]).find(
      (rule) => encrypts(rule) && !isCovered(rule) && selectsFields(state, rule, content, config),
    );
    if (missing === undefined) continue;
    const lack = `Version ${version} lacks its encryption rule ${JSON.stringify(missing["name"])}`;
    rejectSetting(subject, name, `${lack}, so producers would write unencrypted data`);
  }
  return found;
}

/** A rule without tags applies to everything. All three formats write a tag as a quoted string. */
function selectsFields(state: RegistryState, rule: JsonObject, content: Content, config: JsonObject): boolean {
  const tags = itemsOf(rule["tags"]).map((tag) => JSON.stringify(tag));
  const texts = [
    content.text,
    canonical([content.metadata, config["defaultMetadata"], config["overrideMetadata"]]),
    ...importsOf(state, content.references).map(({ version }) => version.content.text),
  ];
  return tags.length === 0 || tags.some((tag) => texts.some((text) => text.includes(tag)));
}

/** Whether the content already has everything that the setting would merge into it. */
function satisfies({ metadata, ruleSet }: Content, name: string, value: unknown): boolean {
  const matches = (own: unknown, wanted: unknown) =>
    own !== undefined && (name.startsWith("default") || canonical(own) === canonical(wanted));
  if (name.endsWith("RuleSet"))
    return rulesOf(value).every((rule) =>
      rulesOf(ruleSet).some((own) => own["name"] === rule["name"] && matches(own, rule)),
    );
  if (!name.endsWith("Metadata")) return false;
  return Object.entries(fieldsOf(value)).every(([part, wanted]) =>
    Array.isArray(wanted)
      ? wanted.every((item) => itemsOf(metadata?.[part]).includes(item))
      : Object.entries(fieldsOf(wanted)).every(([key, item]) => matches(fieldsOf(metadata?.[part])[key], item)),
  );
}

function rejectSetting(subject: string, name: string, consequence: string): never {
  const path = `/config/${encodeURIComponent(subject)}`;
  const field = name.endsWith("RuleSet") ? "ruleSet" : name.endsWith("Metadata") ? "metadata" : null;
  const keep = field === null ? "" : ` To keep it, register the schema with that value as "${field}".`;
  rejectCall(
    "notPermitted",
    `Subject '${subject}' has the setting ${name}, which this registry does not implement. ${consequence}. ` +
      `GET ${path}?defaultToGlobal=true shows the setting.${keep} ` +
      `To clear the setting, send ${JSON.stringify({ [name]: UNSUPPORTED_SETTINGS[name] })} to PUT ${path}.`,
  );
}
