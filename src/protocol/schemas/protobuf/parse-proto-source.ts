/**
 * Parses `.proto` text. The protobufjs parser is unsuitable: it rounds integers beyond 2^53 in defaults and options,
 * does not distinguish strings from enum value names, and omits map entry messages, which message indexes count.
 *
 * @see https://protobuf.dev/reference/protobuf/proto2-spec/
 */

import { SCHEMA_LIMITS } from "../schema-format-interface.js";
import { integerOf, readOption, word } from "./option-literals.js";
import {
  defaultJsonName,
  EDITIONS,
  hasMapEntryShape,
  isEdition,
  isMapKey,
  LABELS,
  mapEntryName,
  MAX_FIELD_NUMBER,
  MAX_INT32,
  NOT_IN_EDITIONS,
  optionsOf,
  scalarType,
  UNKNOWN_EDITION,
  UNLINKED_ENUM,
  UNLINKED_FIELD,
  UNLINKED_MESSAGE,
  VISIBILITIES,
  type Enum,
  type EnumValue,
  type Field,
  type Import,
  type Literal,
  type Message,
  type Method,
  type MethodSide,
  type Oneof,
  type Option,
  type Options,
  type ProtoFile,
  type Range,
  type Service,
  type Syntax,
} from "./model.js";
import { isIdentifier, Tokens } from "./tokens.js";
import { utf8 } from "./wire.js";

export function readText(text: string): ProtoFile {
  return new TextReader(text).file();
}

interface Declared {
  readonly messages: Message[];
  readonly enums: Enum[];
  readonly extensions: Field[];
}

interface Reserved {
  readonly reservedRanges: Range[];
  readonly reservedNames: string[];
}

class TextReader {
  readonly #tokens: Tokens;
  #syntax: Syntax = "proto2";
  #depth = 0;

  constructor(text: string) {
    this.#tokens = new Tokens(text);
  }

  file(): ProtoFile {
    const tokens = this.#tokens;
    if (tokens.take("edition")) this.#syntax = this.#editionLine();
    else if (tokens.take("syntax")) this.#syntax = this.#syntaxLine();
    const declared: Declared = { messages: [], enums: [], extensions: [] };
    const imports: Import[] = [];
    const services: Service[] = [];
    const options: Option[] = [];
    let name = "";
    while (tokens.peek() !== "") {
      if (tokens.take(";") || this.#option(options) || this.#declaration(declared)) continue;
      if (tokens.take("service")) services.push(this.#service());
      else if (tokens.take("import")) imports.push(this.#import());
      else if (name === "" && tokens.take("package")) {
        name = tokens.dottedName();
        tokens.expect(";");
      } else throw tokens.expected("a message, an enum or another declaration");
    }
    return { syntax: this.#syntax, package: name, imports, services, options: optionsOf(options), ...declared };
  }

  #syntaxLine(): Syntax {
    this.#tokens.expect("=");
    const syntax = this.#tokens.bytes().toString();
    if (syntax !== "proto2" && syntax !== "proto3") throw this.#tokens.error('the syntax must be "proto2" or "proto3"');
    this.#tokens.expect(";");
    return syntax;
  }

  #editionLine(): Syntax {
    this.#tokens.expect("=");
    const name = this.#tokens.bytes().toString();
    const edition = EDITIONS.find((known) => known === name);
    if (edition === undefined) throw this.#tokens.error(UNKNOWN_EDITION);
    this.#tokens.expect(";");
    return edition;
  }

  #import(): Import {
    const kinds = ["public", this.#syntax === "2024" ? "option" : "weak"] as const;
    const kind = kinds.find((keyword) => this.#tokens.take(keyword)) ?? "plain";
    const path = this.#tokens.bytes().toString();
    this.#tokens.expect(";");
    return { path, kind };
  }

  /** Parses a `message`, `enum` or `extend` declaration. Returns false if none comes next. */
  #declaration(into: Declared): boolean {
    const tokens = this.#tokens;
    const isPrefixed = this.#syntax === "2024" && /^(message|enum)$/.test(tokens.peekSecond());
    const visibility = isPrefixed ? VISIBILITIES.find((keyword) => tokens.take(keyword)) : undefined;
    if (tokens.take("message")) into.messages.push({ ...this.#message(tokens.identifier()), visibility });
    else if (tokens.take("enum")) into.enums.push({ ...this.#enum(), visibility });
    else if (tokens.take("extend")) {
      const extendee = tokens.dottedName();
      this.#block(null, () => into.extensions.push({ ...this.#field(into.messages, null), extendee }));
    } else return false;
    return true;
  }

  /** Parses statements in braces. @param options collects the option statements; null if options are not allowed */
  #block(options: Option[] | null, statement: () => void): void {
    this.#tokens.expect("{");
    while (!this.#tokens.take("}")) {
      if (this.#tokens.peek() === "") throw this.#tokens.expected('"}"');
      if (!this.#tokens.take(";") && (options === null || !this.#option(options))) statement();
    }
  }

  #message(name: string): Message {
    const tokens = this.#tokens;
    if (++this.#depth > SCHEMA_LIMITS.depth)
      throw tokens.error(`messages are nested deeper than ${SCHEMA_LIMITS.depth} levels`);
    const message = emptyMessage(name);
    const options: Option[] = [];
    this.#block(options, () => {
      if (this.#declaration(message)) return;
      if (tokens.take("reserved")) this.#reserved(message, MAX_FIELD_NUMBER);
      else if (tokens.take("oneof")) {
        const own: Option[] = [];
        const oneof = { name: tokens.identifier(), options: optionsOf(own) };
        message.oneofs.push(oneof);
        this.#block(own, () => message.fields.push(this.#field(message.messages, oneof)));
      } else if (tokens.take("extensions")) {
        const ranges = this.#ranges(MAX_FIELD_NUMBER);
        const shared = optionsOf(this.#bracketedOptions());
        for (const range of ranges) message.extensionRanges.push({ ...range, options: shared });
        tokens.expect(";");
      } else message.fields.push(this.#field(message.messages, null));
    });
    this.#depth--;
    // Confluent's serializer for Java writes the entries of maps as messages.
    const isMapEntry = flag(options, "map_entry") === true && hasMapEntryShape(message.fields);
    return { ...message, options: optionsOf(options), isMapEntry, isDeclaredEntry: isMapEntry };
  }

  /** @param siblings collects the message that a map or group field implicitly declares */
  #field(siblings: Message[], oneof: Oneof | null): Field {
    const tokens = this.#tokens;
    const label = LABELS.find((candidate) => tokens.take(candidate));
    if (label !== undefined && oneof !== null) throw tokens.error("a field in a oneof cannot have a label");
    const typeName = tokens.dottedName();
    if (isEdition(this.#syntax) && (label === "optional" || label === "required" || typeName === "group"))
      throw tokens.error(NOT_IN_EDITIONS);
    const entry = typeName === "map" && tokens.take("<") ? this.#mapEntryFields() : null;
    if (entry !== null && (label !== undefined || oneof !== null))
      throw tokens.error("a map field cannot have a label or be in a oneof");
    const name = tokens.identifier();
    tokens.expect("=");
    const number = this.#integer();
    const field: Field = {
      ...this.#plainField(typeName, typeName === "group" ? name.toLowerCase() : name, number, this.#bracketedOptions()),
      label: label ?? "optional",
      isProto3Optional: label === "optional" && this.#syntax === "proto3",
      oneof,
    };
    if (typeName === "group") {
      siblings.push(this.#message(name));
      return { ...field, type: "group", typeName: name };
    }
    tokens.expect(";");
    if (entry === null) return field;
    const options = optionsOf([{ path: ["map_entry"], value: word("true") }]);
    // protoc copies a map's features to its key and value.
    const features = field.options.list.filter(({ path }) => path[0] === "features");
    const fields = entry.map((part) => ({ ...part, options: optionsOf(features) }));
    siblings.push({ ...emptyMessage(mapEntryName(name)), fields, options, isMapEntry: true });
    return { ...field, label: "repeated", typeName: mapEntryName(name) };
  }

  #mapEntryFields(): Field[] {
    if (!isMapKey(scalarType(this.#tokens.peek())))
      throw this.#tokens.expected("an integer type, bool or string as the key of a map");
    const key = this.#plainField(this.#tokens.next(), "key", 1, []);
    this.#tokens.expect(",");
    const value = this.#plainField(this.#tokens.dottedName(), "value", 2, []);
    this.#tokens.expect(">");
    return [key, value];
  }

  #plainField(typeName: string, name: string, number: number, options: readonly Option[]): Field {
    const type = scalarType(typeName);
    const jsonName = valueOf(options, "json_name");
    if (jsonName !== null && jsonName.kind !== "string") throw this.#tokens.error("json_name must be a string");
    return {
      name,
      number,
      label: "optional",
      type,
      typeName: type === null ? typeName : "",
      extendee: "",
      defaultValue: valueOf(options, "default"),
      jsonName: jsonName === null ? defaultJsonName(name) : utf8(jsonName.bytes),
      oneof: null,
      isProto3Optional: false,
      isPacked: flag(options, "packed") ?? this.#syntax === "proto3",
      syntax: this.#syntax,
      options: optionsOf(options.filter(({ path }) => path[0] !== "default" && path[0] !== "json_name")),
      ...UNLINKED_FIELD,
    };
  }

  #enum(): Enum {
    const tokens = this.#tokens;
    const name = tokens.identifier();
    const reserved: Reserved = { reservedRanges: [], reservedNames: [] };
    const values: EnumValue[] = [];
    const options: Option[] = [];
    this.#block(options, () => {
      if (tokens.take("reserved")) return this.#reserved(reserved, MAX_INT32);
      const valueName = tokens.identifier();
      tokens.expect("=");
      values.push({ name: valueName, number: this.#integer(), options: optionsOf(this.#bracketedOptions()) });
      tokens.expect(";");
    });
    return { name, values, options: optionsOf(options), ...reserved, ...UNLINKED_ENUM };
  }

  #service(): Service {
    const name = this.#tokens.identifier();
    const methods: Method[] = [];
    const options: Option[] = [];
    this.#block(options, () => methods.push(this.#method()));
    return { name, methods, options: optionsOf(options) };
  }

  #method(): Method {
    const tokens = this.#tokens;
    tokens.expect("rpc");
    const name = tokens.identifier();
    const input = this.#methodSide();
    tokens.expect("returns");
    const output = this.#methodSide();
    const options: Option[] = [];
    if (!tokens.take(";")) this.#block(options, () => tokens.expect("option"));
    return { name, input, output, options: optionsOf(options) };
  }

  #methodSide(): MethodSide {
    this.#tokens.expect("(");
    const side = { isStream: this.#tokens.take("stream"), typeName: this.#tokens.dottedName() };
    this.#tokens.expect(")");
    return side;
  }

  #reserved(into: Reserved, max: number): void {
    if (this.#tokens.isAtString()) {
      do into.reservedNames.push(this.#tokens.bytes().toString());
      while (this.#tokens.take(","));
    } else if (isEdition(this.#syntax) && isIdentifier(this.#tokens.peek())) {
      do into.reservedNames.push(this.#tokens.identifier());
      while (this.#tokens.take(","));
    } else for (const range of this.#ranges(max)) into.reservedRanges.push(range);
    this.#tokens.expect(";");
  }

  #ranges(max: number): Range[] {
    const ranges: Range[] = [];
    do {
      const first = this.#integer();
      ranges.push({ first, last: !this.#tokens.take("to") ? first : this.#tokens.take("max") ? max : this.#integer() });
    } while (this.#tokens.take(","));
    return ranges;
  }

  #integer(): number {
    const value = integerOf((this.#tokens.take("-") ? "-" : "") + this.#tokens.peek());
    if (value === null || BigInt.asIntN(32, value) !== value) throw this.#tokens.expected("a 32-bit integer");
    this.#tokens.next();
    return Number(value);
  }

  #option(into: Option[]): boolean {
    if (!this.#tokens.take("option")) return false;
    into.push(readOption(this.#tokens));
    this.#tokens.expect(";");
    return true;
  }

  #bracketedOptions(): Option[] {
    const options: Option[] = [];
    if (!this.#tokens.take("[")) return options;
    do options.push(readOption(this.#tokens));
    while (this.#tokens.take(","));
    this.#tokens.expect("]");
    return options;
  }
}

interface OpenMessage extends Declared, Reserved {
  readonly name: string;
  readonly fields: Field[];
  readonly oneofs: Oneof[];
  readonly extensionRanges: (Range & { readonly options: Options })[];
}

function emptyMessage(name: string): OpenMessage & typeof UNLINKED_MESSAGE {
  const reserved = { reservedRanges: [], reservedNames: [], extensionRanges: [] };
  return { name, fields: [], oneofs: [], messages: [], enums: [], extensions: [], ...reserved, ...UNLINKED_MESSAGE };
}

function valueOf(options: readonly Option[], name: string): Literal | null {
  return options.findLast(({ path }) => path.length === 1 && path[0] === name)?.value ?? null;
}

function flag(options: readonly Option[], name: string): boolean | null {
  const value = valueOf(options, name);
  return value?.kind === "word" ? value.text === "true" : null;
}
