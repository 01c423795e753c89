/** The topic in which both Kontiki's and Confluent's schema registries store their state. */
export const SCHEMAS_TOPIC = "_schemas";
