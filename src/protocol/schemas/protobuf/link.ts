/** Links a file after its imports: assigns full names, resolves types, and interprets defaults and options. */

import { SchemaError } from "../schema-format-interface.js";
import { checkFile, type Reject } from "./semantic-checks.js";
import { applyFeatures } from "./edition-features.js";
import { allMessages, qualify } from "./model.js";
import type { Container, Declaration, Field, Message, Option, Options, ProtoFile } from "./model.js";
import { canonicalDefault, interpretOptions } from "./canonicalize-options.js";
import type { Definition, Symbols, Visibility } from "./symbols.js";
import { isIdentifier } from "./tokens.js";

/** Every use of a type repeats its full name, so a long one would make a small schema large. */
export const MAX_FULL_NAME_LENGTH = 512;

export interface Linking {
  readonly symbols: Symbols;
  /** Selects the file itself, its imports, and their public imports. */
  readonly isVisible: Visibility;
  /** The imports that are neither schema references nor built in. */
  readonly missing: readonly string[];
  readonly how: "strict" | "lenient";
  /** @param name such as FieldOptions */
  readonly optionsType: (name: string) => Message;
}

export function linkFile(file: ProtoFile, linking: Linking): void {
  new Linker(file, linking).link();
}

class Linker {
  readonly #file: ProtoFile;
  readonly #linking: Linking;
  /** The options already interpreted. Extension ranges declared in one statement share an options object. */
  readonly #interpreted = new Set<Options>();

  constructor(file: ProtoFile, linking: Linking) {
    this.#file = file;
    this.#linking = linking;
  }

  link(): void {
    const file = this.#file;
    let scope = "";
    for (const part of file.package === "" ? [] : file.package.split(".")) {
      scope = fullNameOf(scope, { name: part });
      this.#linking.symbols.define(scope, file, { kind: "package" });
    }
    this.#declare(file, scope);

    const messages = allMessages(file);
    this.#resolveFields(file, scope, []);
    for (const message of messages) this.#resolveFields(message, message.fullName, message.fields);
    applyFeatures(file, (options, type) => this.#standardOptions(options, type), this.#reject);
    if (this.#linking.how === "strict") checkFile(file, this.#reject);

    this.#options(file.options, "FileOptions", qualify(scope, "(file)"));
    this.#memberOptions(file);
    for (const message of messages) this.#messageOptions(message);
    this.#services();
  }

  #declare(container: Container, scope: string): void {
    for (const message of container.messages) {
      message.fullName = this.#define(scope, message, { kind: "message", message });
      message.localName = message.fullName.slice(qualify(this.#file.package, "").length);
      const lastFirst = message.fields.toReversed();
      const keyed = <K>(keyOf: (field: Field) => K) => lastFirst.map((field) => [keyOf(field), field] as const);
      message.fieldsByNumber = new Map(keyed(({ number }) => number));
      message.fieldsByKey = new Map([...keyed(({ jsonName }) => jsonName), ...keyed(({ name }) => name)]);
      for (const field of message.fields) field.fullName = fullNameOf(message.fullName, field);
      for (const oneof of message.oneofs) fullNameOf(message.fullName, oneof);
      this.#declare(message, message.fullName);
    }
    for (const type of container.enums) {
      type.fullName = this.#define(scope, type, { kind: "enum", enum: type });
      type.names = new Map(type.values.toReversed().map(({ number, name }) => [number, name]));
      type.numbers = new Map(type.values.map(({ number, name }) => [name, number]));
      for (const value of type.values) fullNameOf(type.fullName, value);
      if (type.numbers.has("option") || type.numbers.has("reserved"))
        throw invalid(type.fullName, 'a value cannot be named "option" or "reserved"');
    }
    for (const field of container.extensions) field.fullName = this.#define(scope, field, { kind: "extension", field });
  }

  #define(scope: string, declaration: Declaration, definition: Definition): string {
    const { symbols, isVisible } = this.#linking;
    const fullName = fullNameOf(scope, declaration);
    if (symbols.get(fullName, (file) => file !== this.#file && isVisible(file)) !== undefined)
      this.#reject(fullName, "an import declares this name too");
    symbols.define(fullName, this.#file, definition);
    return fullName;
  }

  #resolveFields(container: Container, scope: string, fields: readonly Field[]): void {
    const siblings = new Set<Message | null>(container.messages);
    for (const field of [...fields, ...container.extensions]) {
      const isGroup = field.type === "group";
      if (field.type === null || isGroup) this.#resolveType(field, scope);
      if (isGroup && !(siblings.delete(field.message) && field.message?.name.toLowerCase() === field.name))
        throw invalid(
          field.fullName,
          "a group's message type must be declared in the same scope and have the group's name",
        );
      this.#default(field);
    }
    for (const field of container.extensions) {
      field.extendee = this.#messageName(field.extendee, scope, field.fullName);
      const first = this.#linking.symbols.extend(field);
      if (first.fullName !== field.fullName)
        this.#reject(field.fullName, `field number ${field.number} is already used by ${first.fullName}`);
    }
  }

  #resolveType(field: Field, scope: string): void {
    const found = this.#findType(field.typeName, scope, field.fullName);
    field.message = found?.kind === "message" ? found.message : null;
    field.enum = found?.kind === "enum" ? found.enum : null;
    const type = field.message ?? field.enum;
    if (type === null) return;
    field.type ??= field.message === null ? "enum" : "message";
    field.typeName = `.${type.fullName}`;
  }

  #messageName(name: string, scope: string, location: string): string {
    const found = this.#findType(name, scope, location);
    if (found?.kind === "enum") this.#reject(location, `${name} is not a message`);
    return found?.kind === "message" ? `.${found.message.fullName}` : name;
  }

  #findType(name: string, scope: string, location: string): Definition | undefined {
    const { symbols, isVisible, missing } = this.#linking;
    if (name.length > MAX_FULL_NAME_LENGTH + 1 || !name.replace(/^\./, "").split(".").every(isIdentifier))
      throw invalid(location, `${JSON.stringify(name.slice(0, 60))} is not the name of a type`);
    const found = symbols.resolve(name, scope, "type", isVisible);
    if (found?.kind === "message" || found?.kind === "enum") return found;
    const hidden = symbols.resolve(name, scope, "type", () => true);
    if (hidden?.kind === "message" || hidden?.kind === "enum") {
      this.#reject(location, `the type ${name} is declared in a file that is not imported`);
      return hidden;
    }
    const advice = missing.length === 0 ? "" : `; the schema has no reference for the import ${missing[0]}`;
    this.#reject(location, `the type ${name} is not declared${advice}`);
    return undefined;
  }

  #default(field: Field): void {
    if (field.defaultValue === null) return;
    try {
      field.defaultValue = canonicalDefault(field, field.defaultValue);
    } catch (error) {
      if (!(error instanceof SchemaError)) throw error;
      this.#reject(field.fullName, `invalid default: ${error.message}`);
      field.defaultValue = null;
    }
  }

  #messageOptions(message: Message): void {
    const { fullName } = message;
    this.#options(message.options, "MessageOptions", fullName);
    for (const field of message.fields) this.#options(field.options, "FieldOptions", field.fullName);
    for (const oneof of message.oneofs) this.#options(oneof.options, "OneofOptions", qualify(fullName, oneof.name));
    for (const range of message.extensionRanges) this.#options(range.options, "ExtensionRangeOptions", fullName);
    this.#memberOptions(message);
  }

  #memberOptions({ extensions, enums }: Container): void {
    for (const field of extensions) this.#options(field.options, "FieldOptions", field.fullName);
    for (const type of enums) {
      this.#options(type.options, "EnumOptions", type.fullName);
      for (const value of type.values) this.#options(value.options, "EnumValueOptions", type.fullName);
    }
  }

  #services(): void {
    for (const service of this.#file.services) {
      const scope = fullNameOf(this.#file.package, service);
      this.#options(service.options, "ServiceOptions", scope);
      for (const method of service.methods) {
        const location = fullNameOf(scope, method);
        for (const side of [method.input, method.output])
          side.typeName = this.#messageName(side.typeName, scope, location);
        this.#options(method.options, "MethodOptions", location);
      }
    }
  }

  /** @param location the full name of the declaration with the options; names resolve from its enclosing scope */
  #options(options: Options, typeName: string, location: string): void {
    if (options.list.length + options.bytes.length === 0 || this.#interpreted.has(options)) return;
    this.#interpreted.add(options);
    const { symbols, isVisible, optionsType } = this.#linking;
    const scope = location.slice(0, Math.max(0, location.lastIndexOf(".")));
    const reject = (reason: string) => this.#reject(location, reason);
    interpretOptions(options, optionsType(typeName), { symbols, isVisible, scope, reject });
  }

  /** Interprets a copy of the options to read their features, which are needed before custom options can be encoded. */
  #standardOptions(options: Options, typeName: string): readonly Option[] {
    if (options.list.length + options.bytes.length === 0) return [];
    const { symbols, isVisible, optionsType } = this.#linking;
    const copy = { ...options };
    interpretOptions(copy, optionsType(typeName), { symbols, isVisible, scope: "", reject: () => undefined });
    return copy.list;
  }

  readonly #reject: Reject = (location, reason) => {
    if (this.#linking.how === "strict") throw invalid(location, reason);
  };
}

/** Validates names even in lenient mode, because a descriptor's names are arbitrary text and are printed verbatim. */
function fullNameOf(scope: string, { name }: { readonly name: string }): string {
  const fullName = qualify(scope, name);
  if (fullName.length > MAX_FULL_NAME_LENGTH)
    throw invalid(`${fullName.slice(0, 60)}…`, `a full name can have at most ${MAX_FULL_NAME_LENGTH} characters`);
  if (!isIdentifier(name)) throw invalid(scope || "(file)", `${JSON.stringify(name)} is not a valid name`);
  return fullName;
}

function invalid(location: string, reason: string): SchemaError {
  return new SchemaError(`Invalid Protobuf at ${location}: ${reason}`);
}
