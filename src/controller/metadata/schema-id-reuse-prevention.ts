/**
 * Records outlive the topic `_schemas`, and would be decoded with the wrong schema if their ids were assigned again. So
 * the decision that deletes the topic also moves the registry to the next block of ids.
 *
 * The count of deletions is stored as a setting of a broker whose name is not an id. No API shows or changes it, and
 * older builds keep it without reading it.
 */
import type { MetadataImage } from "./image-interfaces.js";
import type { MetadataRecord } from "./records.js";

export const SCHEMA_IDS_ENTRY = "schema-registry";
const DELETIONS = "kontiki.topic.deletions";
const BLOCK_IDS = 1_000_000;
/** An id is an int32. The blocks wrap around, so that a test cluster that is wiped often never runs out of ids. */
const BLOCKS = 2_000;

type Image = Pick<MetadataImage, "config">;

const deletionsIn = (image: Image): number => Number(image.config("broker", SCHEMA_IDS_ENTRY).get(DELETIONS) ?? 0);

export function schemasDeletedRecord(image: Image): MetadataRecord {
  const changes = [{ name: DELETIONS, value: String(deletionsIn(image) + 1) }];
  return { kind: "config-changed", type: "broker", name: SCHEMA_IDS_ENTRY, changes };
}

/** Records from a bucket may have the ids of a registry that is in no backup, so new ids leave the first block. */
export function skipFirstSchemaIds(image: Image): readonly MetadataRecord[] {
  return deletionsIn(image) === 0 ? [schemasDeletedRecord(image)] : [];
}

/**
 * The registry that a restored or copied `_schemas` came from may have assigned more ids afterwards.
 *
 * @param highestId the highest id in the restored or copied records
 * @returns the number above which new schemas get their ids
 */
export function idFloorAfterCopy(highestId: number): number {
  const block = Math.floor(highestId / BLOCK_IDS) + 1;
  return block < BLOCKS ? block * BLOCK_IDS : 0;
}

/**
 * New schemas get ids above this number.
 *
 * @param logStart the log start offset of `_schemas`. Each record that was deleted below it may have assigned an id
 */
export function schemaIdFloor(image: Image, logStart: number): number {
  return (deletionsIn(image) % BLOCKS) * BLOCK_IDS + Math.min(logStart, BLOCK_IDS / 2);
}
