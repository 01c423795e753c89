/** Summarizes a `_schemas` topic for the checks before a copy, without keeping schema text. Performs no I/O. */
import { createHash } from "node:crypto";
import { counted } from "../../platform/base/plurals.js";
import { someNames } from "../../platform/format/lists.js";
import {
  encrypts,
  fieldsOf,
  isInContext,
  rulesOf,
  unsupportedSettings,
} from "../../protocol/schemas/unsupported-confluent-features.js";

interface VersionSummary {
  readonly subject: string;
  readonly id: number;
  readonly digest: string;
  readonly isEncrypted: boolean;
}

export class SchemaSummary {
  /** Includes soft-deleted versions, because records still use their ids. */
  readonly #versions = new Map<string, VersionSummary>();
  /** The names of unsupported settings, by subject. */
  readonly #settings = new Map<string, readonly string[]>();

  add(key: Uint8Array | null, value: Uint8Array | null): void {
    const { keytype, subject: given, version } = parsed(key);
    const subject = typeof given === "string" ? given : "all subjects";
    if (keytype === "CONFIG") this.#settings.set(subject, unsupportedSettings(parsed(value)));
    if (keytype !== "SCHEMA") return;
    const versionKey = JSON.stringify([subject, version]);
    const { id, schema, ruleSet } = parsed(value);
    if (value === null) this.#versions.delete(versionKey);
    if (typeof id !== "number" || typeof schema !== "string") return;
    const digest = createHash("sha256").update(schema).digest("base64");
    this.#versions.set(versionKey, { subject, id, digest, isEncrypted: rulesOf(ruleSet).some(encrypts) });
  }

  /** One sentence for each feature that Kontiki's registry does not serve. */
  unserved(): readonly string[] {
    const inContexts = this.#subjects(({ subject }) => isInContext(subject));
    const encrypted = this.#subjects(({ isEncrypted }) => isEncrypted);
    const settings = [...this.#settings].flatMap(([subject, names]) => names.map((name) => `${name} of ${subject}`));
    const findings = [
      [
        inContexts,
        "subject",
        "in a schema context, whose records cannot be decoded and may be misread if the schema is looked up by id alone",
      ],
      [encrypted, "subject", "with encryption rules, for which clients cannot fetch keys"],
      [settings, "setting", "that would block new versions"],
    ] as const;
    return findings
      .filter(([names]) => names.length > 0)
      .map(([names, noun, effect]) => `${counted(names.length, noun)} ${effect}: ${someNames(names)}`);
  }

  /** The subjects of these topics with an id that refers to a different schema in the other registry. */
  conflicts(other: SchemaSummary, topics: ReadonlySet<string>): readonly string[] {
    const served = [...other.#versions.values()].filter(({ subject }) => !isInContext(subject));
    const ids = new Set(served.map(({ id }) => id));
    const schemas = new Set(served.map(({ id, digest }) => `${id} ${digest}`));
    // A subject is TOPIC-key, TOPIC-value or TOPIC-RECORDNAME.
    return this.#subjects(
      ({ subject, id, digest }) =>
        topics.has(subject.replace(/-[^-]*$/, "")) && ids.has(id) && !schemas.has(`${id} ${digest}`),
    );
  }

  #subjects(matches: (version: VersionSummary) => boolean): readonly string[] {
    return [...new Set([...this.#versions.values()].filter(matches).map(({ subject }) => subject))];
  }
}

/** Registries skip a record that is not JSON. */
function parsed(bytes: Uint8Array | null) {
  try {
    return fieldsOf(bytes === null ? null : JSON.parse(Buffer.from(bytes).toString()));
  } catch {
    return {};
  }
}
