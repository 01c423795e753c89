/** The full names that a schema and its imports declare, and Protobuf's rule for finding one from a scope. */

import { qualify, type Enum, type Field, type Message, type ProtoFile } from "./model.js";
import type { ExtensionFinder } from "./values.js";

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

  /** Takes an extension whose extendee is resolved. @returns the one that has its number, which is the first */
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

  /** Looks for the first part of the name from the innermost scope outward, and for the rest only there. */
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
