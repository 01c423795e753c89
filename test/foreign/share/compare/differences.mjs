/**
 * Where our answers differ from Apache Kafka's on purpose. Each is counted and printed with its reason; any other difference fails the run.
 *
 * `matches` gets `{ step, field, kafka, ours, answers, before }`: the field that differs, its two values, both whole answers, and the earlier steps with Kafka's
 * answers. After a difference that `diverges`, the two sides are in different states, and the rest of the sequence is not played.
 */
export const KNOWN = [];
