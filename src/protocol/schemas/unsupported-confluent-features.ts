/** Features of Confluent's registry that a migrated `_schemas` can contain and that Kontiki does not implement. */

type Fields = { readonly [name: string]: unknown };

/** Each unsupported setting, with the value that turns it off. */
export const UNSUPPORTED_SETTINGS: Fields = {
  alias: "",
  compatibilityGroup: "",
  validateFields: false,
  defaultMetadata: {},
  overrideMetadata: {},
  defaultRuleSet: {},
  overrideRuleSet: {},
};

/** Confluent stores the configuration that applies to all contexts under this subject. */
export const GLOBAL_CONTEXT = ":.__GLOBAL:";

export const isInContext = (subject: string): boolean => subject.startsWith(":.");

export const unsupportedSettings = (config: Fields): readonly string[] =>
  Object.keys(UNSUPPORTED_SETTINGS).filter((name) => !isOff(config[name]));

/** Clients send an unused field as null, false or empty. The depth bounds the recursion. */
export function isOff(value: unknown, depth = 4): boolean {
  if (typeof value !== "object" || value === null) return value == null || value === false || value === "";
  return depth > 0 && Object.values(value).every((member) => isOff(member, depth - 1));
}

export const fieldsOf = (value: unknown): Fields =>
  typeof value === "object" && value !== null ? (value as Fields) : {};

export const itemsOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);

/** Lists the rules of a rule set, in the order in which Confluent hashes them. */
export const rulesOf = (ruleSet: unknown): readonly Fields[] =>
  ["migrationRules", "domainRules", "encodingRules"].flatMap((kind) => itemsOf(fieldsOf(ruleSet)[kind]).map(fieldsOf));

export const encrypts = ({ type, disabled }: Fields): boolean =>
  typeof type === "string" && /^ENCRYPT/i.test(type) && disabled !== true;
