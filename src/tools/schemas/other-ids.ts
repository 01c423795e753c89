/** What backups, restores and copies say where records and their schemas would be parted. Pure. */
import { SCHEMAS_TOPIC } from "../../protocol/schemas/topic.js";

export const SCHEMAS_LEFT_OUT = `${SCHEMAS_TOPIC} is left out: records that name a schema cannot be read without it; --topic ${SCHEMAS_TOPIC} adds it`;

export const OTHER_IDS =
  "a record names its schema by an id, which may stand for another schema in this cluster: consumers would then fail, or read wrong values";

/** Two registries cannot be merged, so the records have to be encoded again. @param there the cluster that has their schemas */
export const encodeAgain = (there: string): string =>
  `to bring such records here, add their schema with "kontiki schemas add", and pipe "kontiki consume TOPIC --no-follow --json" at ${there} into "kontiki produce TOPIC --input-format json --schema"; they get new offsets`;
