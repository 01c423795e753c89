import { JSON_SCHEMA } from "../../../../src/protocol/schemas/json/json-schema.js";

export const DRAFT_4 = "http://json-schema.org/draft-04/schema#";
export const DRAFT_6 = "http://json-schema.org/draft-06/schema#";
export const DRAFT_2019 = "https://json-schema.org/draft/2019-09/schema";
export const DRAFT_2020 = "https://json-schema.org/draft/2020-12/schema";

/** A string is the schema's text. */
export const textOf = (schema: unknown) => (typeof schema === "string" ? schema : JSON.stringify(schema));

export function parse(schema: unknown, imports: object = {}, how: "strict" | "lenient" = "strict") {
  const named = Object.entries(imports).map(([name, other]) => ({ name, text: textOf(other) }));
  return JSON_SCHEMA.parse({ text: textOf(schema), imports: named }, how);
}

/** The kind and path of each reason why the newer schema cannot read the older one's data. */
export function breaks(older: unknown, newer: unknown): string[] {
  return JSON_SCHEMA.incompatibilities(parse(newer), parse(older)).map(({ kind, path }) => `${kind} ${path}`);
}
