/** Warnings for a backup, restore or copy that would separate records from their schemas. */
import { SCHEMAS_TOPIC } from "../../protocol/schemas/schemas-topic-name.js";

export const SCHEMAS_LEFT_OUT = `${SCHEMAS_TOPIC} is not included: records that contain a schema id cannot be decoded without that topic; add --topic ${SCHEMAS_TOPIC} to include it`;

export const OTHER_IDS =
  "records refer to schemas by id, and the same id may identify a different schema in this cluster: consumers would then fail, or read wrong values";

/** Two registries cannot be merged, so records must be re-encoded. @param there the cluster with their schemas */
export const encodeAgain = (there: string): string =>
  `to import such records, add their schema with "kontiki schemas add", and pipe "kontiki consume TOPIC --no-follow --json" on ${there} into "kontiki produce TOPIC --input-format json --schema"; the records get new offsets`;
