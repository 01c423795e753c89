/** Executes subject plans in dependency order. */
import { UserError } from "../../../client/cluster/errors.js";
import type { RegistryClient } from "../../../client/schemas/registry-client.js";
import type { RegisteredSchema } from "../../../client/schemas/responses.js";
import { assert } from "../../../platform/base/assert.js";
import { asRegistered, type SubjectPlan } from "./plan-registrations.js";

/** All methods propagate the errors of `RegistryClient`. */
export class SchemaRegistrar {
  /** The versions that this instance has registered, by subject. */
  readonly #versions = new Map<string, number>();

  constructor(private readonly registry: RegistryClient) {}

  async setLevel({ wanted: { subject }, levelChange }: SubjectPlan): Promise<void> {
    if (levelChange === null) return;
    await (levelChange.to === null
      ? this.registry.removeLevel(subject)
      : this.registry.setLevel(subject, levelChange.to));
  }

  /** @returns the registered version of the desired schema, or null if the plan has no schema */
  async register({ wanted: { subject }, found, added }: SubjectPlan): Promise<RegisteredSchema | null> {
    if (added === null) return found;
    const references = added.references.map((reference) => ({
      ...reference,
      version: reference.version ?? this.#versions.get(reference.subject) ?? null,
    }));
    const schema = asRegistered({ ...added, references });
    assert(schema !== null, "a schema is registered after those that it refers to");
    const id = await this.registry.register(subject, schema);
    const registered = await this.registry.lookUp(subject, schema);
    if (registered === null)
      throw new UserError(
        `the schema was registered with id ${id}, but is not visible under ${subject} yet: try again`,
      );
    this.#versions.set(subject, registered.version);
    return registered;
  }
}
