/** The metadata property `confluent:version`. Where a schema has it, the registry sets it to the schema's version. */
import { fieldsOf } from "../../../protocol/schemas/unsupported-confluent-features.js";
import type { JsonObject } from "./schema-content-and-hash.js";

const NAME = "confluent:version";

export const versionProperty = (metadata: JsonObject | undefined): unknown => fieldsOf(metadata?.["properties"])[NAME];

/** @param version undefined removes the property */
export function withVersionProperty(metadata: JsonObject | undefined, version?: number): JsonObject | undefined {
  if (versionProperty(metadata) === undefined) return metadata;
  return { ...metadata, properties: { ...fieldsOf(metadata?.["properties"]), [NAME]: version?.toString() } };
}
