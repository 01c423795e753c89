/** Resolves schema references to the texts that the parser needs. */
import { SCHEMA_LIMITS, type SchemaSource } from "../../../protocol/schemas/schema-format-interface.js";
import { REGISTRY_LIMITS } from "../limits.js";
import { rejectCall } from "../errors.js";
import type { Content, Reference } from "./schema-content-and-hash.js";
import type { RegistryState, Version } from "./registry-state.js";

export interface Import {
  readonly name: string;
  readonly version: Version;
}

/**
 * Resolves references transitively, dependencies first. If a name occurs twice, the first schema wins.
 *
 * @param onSubject called before a subject is read
 */
export function importsOf(
  state: RegistryState,
  references: readonly Reference[],
  onSubject?: (subject: string) => void,
): readonly Import[] {
  const [imports, seen] = [new Array<Import>(), new Set<string>()];
  let size = 0;
  const follow = (reference: Reference): void => {
    const { name, subject } = reference;
    if (seen.has(name)) return;
    seen.add(name);
    onSubject?.(subject);
    const version = state.version(subject, reference.version) ?? rejectReference(reference);
    size += version.content.text.length;
    if (seen.size > SCHEMA_LIMITS.imports || size > REGISTRY_LIMITS.importsBytes) {
      const limits = `${SCHEMA_LIMITS.imports} schemas or ${REGISTRY_LIMITS.importsBytes} bytes`;
      rejectCall("invalidSchema", `Invalid schema: its direct and indirect references exceed ${limits}`);
    }
    version.content.references.forEach(follow);
    imports.push({ name, version });
  };
  references.forEach(follow);
  return imports;
}

export function rejectReference({ subject, version }: Reference): never {
  rejectCall(
    "invalidSchema",
    `Invalid schema: No schema reference found for subject "${subject}" and version ${version}`,
  );
}

export function sourceOf({ text }: Content, imports: readonly Import[]): SchemaSource {
  return { text, imports: imports.map(({ name, version }) => ({ name, text: version.content.text })) };
}
