/** Checks a schema against earlier versions under a compatibility level, and describes each incompatibility. */
import type { Level } from "../../../protocol/schemas/compatibility-levels.js";
import type { Incompatibility, SchemaSource, SchemaType } from "../../../protocol/schemas/schema-format-interface.js";
import { formatOf } from "../../../protocol/schemas/schema-format-lookup.js";
import { TYPE_NAMES } from "./desired-schemas.js";

export interface TypedSource extends SchemaSource {
  readonly type: SchemaType;
}

export interface Break extends Incompatibility {
  /** The conflicting version, or null if the incompatibility and its message come from the registry. */
  readonly version: number | null;
  /** "backward": the new schema cannot read data written with `version`. */
  readonly direction: "backward" | "forward" | null;
}

/** @param versions in ascending order */
export function comparedVersions(level: Level, versions: readonly number[]): readonly number[] {
  if (level === "NONE") return [];
  return level.endsWith("_TRANSITIVE") ? versions.toReversed() : versions.slice(-1);
}

/** @throws SchemaError */
export function breaksOf(level: Level, next: TypedSource, earlier: TypedSource, version: number): readonly Break[] {
  if (next.type !== earlier.type) {
    const message = `version ${version} is ${TYPE_NAMES[earlier.type]}, and the new schema is ${TYPE_NAMES[next.type]}`;
    return [{ version, direction: null, kind: "SCHEMA_TYPE_CHANGED", path: "", message }];
  }
  const format = formatOf(next.type);
  const added = { name: "the new schema", schema: format.parse(next, "lenient") };
  const known = { name: `version ${version}`, schema: format.parse(earlier, "lenient") };
  const compare = (direction: Break["direction"], reader: typeof added, writer: typeof added) =>
    format.incompatibilities(reader.schema, writer.schema).map(({ kind, path, message }): Break => {
      const named = message.replace(/the reader's schema/gi, reader.name).replace(/the writer's schema/gi, writer.name);
      return { version, direction, kind, path, message: named };
    });
  return [
    ...(level.startsWith("FORWARD") ? [] : compare("backward", added, known)),
    ...(level.startsWith("BACKWARD") ? [] : compare("forward", known, added)),
  ];
}

export function breakText({ version, direction, message }: Break): string {
  if (direction === null) return message;
  const what = direction === "backward" ? `cannot read version ${version}` : `cannot be read by version ${version}`;
  return `it ${what}: ${message}`;
}
