/** Where a registry keeps its state, ours as well as Confluent's. */
export const SCHEMAS_TOPIC = "_schemas";
