/** The topic of groups and committed offsets. */
export const OFFSETS_TOPIC = "__consumer_offsets";
