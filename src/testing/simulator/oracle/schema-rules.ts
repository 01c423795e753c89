/** Rules for the client-visible behavior of the schema registry. */
import type { Rule } from "./rule-interface.js";

export const schemaIdOnce: Rule = {
  name: "schema-id-once",
  source: "Confluent's schema registry",
  says: "A schema id is never assigned to a second schema, even after the first schema is deleted.",
  watch(_, violate) {
    const schemas = new Map<number, string>();
    return (entry) => {
      if (entry.f !== "schema" || entry.shown.schema === null) return;
      const { id, schema, broker } = entry.shown;
      const known = schemas.get(id) ?? schema;
      schemas.set(id, known);
      if (known !== schema) violate(`${broker} says that id ${id} is ${schema}, but it was ${known}`);
    };
  },
};

export const schemaKept: Rule = {
  name: "schema-kept",
  source: "Confluent's schema registry",
  says: "After a schema's registration is acknowledged, every broker returns the schema until it is deleted.",
  watch(_, violate) {
    const registeredMs = new Map<number, number>();
    return (entry) => {
      if (entry.f !== "schema") return;
      const { step, id, schema, broker, invokedMs } = entry.shown;
      if (step === "registered") registeredMs.set(id, entry.atMs);
      else if (step === "deleting") registeredMs.delete(id);
      else if (schema === null && (registeredMs.get(id) ?? Infinity) <= invokedMs)
        violate(`${broker} does not know id ${id}, whose registration was acknowledged`);
    };
  },
};
