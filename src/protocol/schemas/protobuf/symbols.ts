/** The symbol table of a schema and its imports, with Protobuf's scoped name resolution. */

import { qualify, type Enum, type Field, type Message, type ProtoFile } from "./model.js";
import type { ExtensionFinder } from "./message-value.js";

export type Definition =
  | { readonly kind: "package" }
  | { readonly kind: "message"; readonly message: Message }
  | { readonly kind: "enum"; readonly enum: Enum }
  | { readonly kind: "extension"; readonly field: Field };

/** Whether the declarations of a file may be used. */
export type Visibility = (file: ProtoFile) => boolean;

export class Symbols {
  /** Several files may declare one package, and one file may be imported under two names. */
  readonly #definitions = new Map<string, Map<ProtoFile, Definition>>();
  readonly #extensions = new Map<string, Field>();

  define(fullName: string, file: ProtoFile, definition: Definition): void {
    const byFile = this.#definitions.get(fullName) ?? new Map<ProtoFile, Definition>();
    if (!byFile.has(file)) this.#definitions.set(fullName, byFile.set(file, definition));
  }

  /**
   * Registers an extension whose extendee is resolved.
   * @returns the first extension registered with that field number
   */
  extend(field: Field): Field {
    const key = `${field.extendee} ${field.number}`;
    const first = this.#extensions.get(key) ?? field;
    this.#extensions.set(key, first);
    return first;
  }

  readonly extensionOf: ExtensionFinder = (type, number) => this.#extensions.get(`.${type.fullName} ${number}`);

  get(fullName: string, isVisible: Visibility = () => true): Definition | undefined {
    for (const [file, definition] of this.#definitions.get(fullName) ?? []) if (isVisible(file)) return definition;
    return undefined;
  }

  /**
   * Searches for the name's first component from the innermost scope outward. The rest must resolve within that match.
   */
  resolve(name: string, scope: string, wanted: "type" | "extension", isVisible: Visibility): Definition | undefined {
    if (name.startsWith(".")) return this.get(name.slice(1), isVisible);
    const [first = ""] = name.split(".", 1);
    for (let outer = scope; ; outer = outer.slice(0, Math.max(0, outer.lastIndexOf(".")))) {
      const found = this.get(qualify(outer, first), isVisible);
      if (found !== undefined && first !== name && found.kind !== "extension")
        return this.get(qualify(outer, name), isVisible);
      const kind = found?.kind === "message" || found?.kind === "enum" ? "type" : found?.kind;
      if (first === name && kind === wanted) return found;
      if (outer === "") return undefined;
    }
  }
}
