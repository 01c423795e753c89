/** Prints a linked file as `.proto` text, using only information that its descriptor also contains. */

import { groupBy } from "../../../platform/base/group-by.js";
import { SCHEMA_LIMITS, SchemaError } from "../schema-format-interface.js";
import { printLiteral, printOption, quote } from "./option-literals.js";
import { indexedEntries } from "./message-index.js";
import {
  defaultJsonName,
  isEdition,
  isGroup,
  mapEntryName,
  mapOf,
  MAX_FIELD_NUMBER,
  MAX_INT32,
  writtenLabel,
  type Container,
  type Enum,
  type Exportable,
  type Field,
  type Message,
  type MethodSide,
  type Options,
  type ProtoFile,
  type Range,
  type Reserving,
  type Service,
} from "./model.js";
import { isIdentifier } from "./tokens.js";

/**
 * "declared" keeps the declared map entries that message indexes depend on, and "folded" prints every map as `map<>`.
 * "sorted" is like "folded", and also sorts every list whose order is insignificant. Messages keep their order, because
 * records refer to them by index.
 */
type Order = "declared" | "folded" | "sorted";

export function printText(file: ProtoFile, order: Order): string {
  return new TextPrinter(order).file(file);
}

/** Fields that are printed together: one field, a oneof, or extensions of one message. */
type Run = readonly Field[];

class TextPrinter {
  readonly #order: Order;
  readonly #lines: string[] = [];
  #bytes = 0;
  #margin = "";
  #wantsGap = false;
  #isEdition = false;

  constructor(order: Order) {
    this.#order = order;
  }

  file(file: ProtoFile): string {
    this.#isEdition = isEdition(file.syntax);
    this.#line(`${this.#isEdition ? "edition" : "syntax"} = "${file.syntax}";`);
    if (file.package !== "") this.#line(`package ${file.package};`);
    this.#wantsGap = true;
    // Option imports must come last.
    for (const { path, kind } of this.#sorted(file.imports, ({ path, kind }) => `${Number(kind === "option")}${path}`))
      this.#line(`import ${kind === "plain" ? "" : `${kind} `}${quoteText(path)};`);
    this.#wantsGap = true;
    this.#options(file.options);
    this.#members(file, []);
    for (const service of this.#sorted(file.services, ({ name }) => name)) this.#service(service);
    return `${this.#lines.join("\n")}\n`;
  }

  /**
   * A map or group field implicitly declares a message at its position. Explicit messages are therefore interleaved
   * with the fields, so that every message keeps its index.
   */
  #members(container: Container, fields: readonly Field[]): void {
    const extensions = this.#sorted(
      this.#sorted(container.extensions, ({ number }) => number),
      ({ extendee }) => extendee,
    );
    const siblings = new Set(container.messages);
    const kept = new Set(this.#order === "declared" ? indexedEntries(container) : []);
    const inlined = new Map<Field, Message>();
    for (const field of [...fields, ...extensions])
      if (
        field.message !== null &&
        declaresItsType(field) &&
        !kept.has(field.message) &&
        siblings.delete(field.message)
      )
        inlined.set(field, field.message);

    let next = 0;
    const waiting = container.messages.map((message) => (siblings.has(message) ? message : null));
    const printWaiting = () => {
      for (let message = waiting[next]; message !== null && message !== undefined; message = waiting[++next])
        this.#block(`${prefixOf(message)}message ${message.name}`, () => this.#messageBody(message));
    };
    const runs = [...groupBy(fields, (field) => field.oneof ?? field).values(), ...extensionRuns(extensions, inlined)];
    for (const run of runs) {
      // Extensions follow the messages, since kafkajs' client takes the first declaration as the record's type.
      if (run[0]?.extendee !== "") printWaiting();
      for (const _ of run.filter((field) => inlined.has(field))) {
        printWaiting();
        next++;
      }
      this.#run(run, inlined);
    }
    printWaiting();
    for (const type of this.#sorted(container.enums, ({ name }) => name)) this.#enum(type);
  }

  #run(run: Run, inlined: ReadonlyMap<Field, Message>): void {
    const printFields = () => run.forEach((field) => this.#field(field, inlined.get(field)));
    const { oneof = null, extendee = "" } = run[0] ?? {};
    if (extendee !== "") this.#block(`extend ${extendee}`, printFields);
    else if (oneof === null) printFields();
    else
      this.#block(`oneof ${oneof.name}`, () => {
        this.#options(oneof.options);
        printFields();
      });
  }

  #field(field: Field, inlined: Message | undefined): void {
    const pseudo: string[] = [];
    if (field.defaultValue !== null) pseudo.push(`default = ${printLiteral(field.defaultValue)}`);
    if (field.jsonName !== defaultJsonName(field.name)) pseudo.push(`json_name = ${quoteText(field.jsonName)}`);
    const tail = `= ${field.number}${bracketed(field.options, pseudo)}`;
    const label = this.#isEdition && field.label !== "repeated" ? "" : (writtenLabel(field)?.concat(" ") ?? "");
    const map = mapOf(field);
    if (inlined === undefined) this.#line(`${label}${typeOf(field)} ${field.name} ${tail};`);
    else if (map !== null) this.#line(`map<${typeOf(map.key)}, ${typeOf(map.value)}> ${field.name} ${tail};`);
    else this.#block(`${label}group ${inlined.name} ${tail}`, () => this.#messageBody(inlined));
  }

  #messageBody(message: Message): void {
    this.#options(message.options);
    this.#reserved(message, MAX_FIELD_NUMBER);
    for (const range of this.#sorted(message.extensionRanges, ({ first }) => first))
      this.#line(`extensions ${printRange(range, MAX_FIELD_NUMBER)}${bracketed(range.options)};`);
    this.#members(
      message,
      this.#sorted(message.fields, ({ number }) => number),
    );
  }

  #enum(type: Enum): void {
    this.#block(`${prefixOf(type)}enum ${type.name}`, () => {
      this.#options(type.options);
      this.#reserved(type, MAX_INT32);
      // The first value is the default, and so it stays the first.
      for (const value of [...type.values.slice(0, 1), ...this.#sorted(type.values.slice(1), ({ number }) => number)])
        this.#line(`${value.name} = ${value.number}${bracketed(value.options)};`);
    });
  }

  #service(service: Service): void {
    const side = ({ isStream, typeName }: MethodSide) => `(${isStream ? "stream " : ""}${typeName})`;
    this.#block(`service ${service.name}`, () => {
      this.#options(service.options);
      for (const { name, input, output, options } of this.#sorted(service.methods, ({ name }) => name)) {
        const head = `rpc ${name}${side(input)} returns ${side(output)}`;
        if (options.list.length === 0) this.#line(`${head};`);
        else this.#block(head, () => this.#options(options));
      }
    });
  }

  #reserved({ reservedRanges, reservedNames }: Reserving, max: number): void {
    const ranges = this.#sorted(reservedRanges, ({ first }) => first).map((range) => printRange(range, max));
    const isBare = this.#isEdition && reservedNames.every(isIdentifier);
    const names = this.#sorted(reservedNames, (name) => name).map((name) => (isBare ? name : quoteText(name)));
    for (const list of [ranges, names]) if (list.length > 0) this.#line(`reserved ${list.join(", ")};`);
  }

  #options({ list }: Options): void {
    for (const option of list) this.#line(`option ${printOption(option)};`);
    if (list.length > 0) this.#wantsGap = true;
  }

  #block(head: string, body: () => void): void {
    this.#wantsGap = true;
    this.#line(`${head} {`);
    this.#margin += "  ";
    body();
    this.#margin = this.#margin.slice(2);
    this.#wantsGap = false;
    this.#line("}");
    this.#wantsGap = true;
  }

  #line(text: string): void {
    const gap = this.#wantsGap && this.#lines.at(-1)?.endsWith("{") === false ? "\n" : "";
    const line = gap + this.#margin + text;
    this.#wantsGap = false;
    this.#bytes += Buffer.byteLength(line) + 1;
    if (this.#bytes > SCHEMA_LIMITS.textBytes)
      throw new SchemaError(`With fully qualified names, the schema is larger than ${SCHEMA_LIMITS.textBytes} bytes`);
    this.#lines.push(line);
  }

  #sorted<T>(items: readonly T[], keyOf: (item: T) => string | number): readonly T[] {
    if (this.#order !== "sorted") return items;
    return items.toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : keyOf(a) > keyOf(b) ? 1 : 0));
  }
}

/** Whether the `group` or `map<>` syntax fully declares the field's message type. */
function declaresItsType(field: Field): boolean {
  if (isGroup(field)) return true;
  const entry = field.message;
  if (entry === null || mapOf(field) === null || field.extendee !== "") return false;
  const isBare = entry.options.list.length + entry.messages.length + entry.enums.length + entry.extensions.length === 1;
  return isBare && entry.name === mapEntryName(field.name);
}

/** Each group starts a new `extend` block, so that a message can be printed between two groups. */
function extensionRuns(extensions: readonly Field[], inlined: ReadonlyMap<Field, Message>): Run[] {
  const runs: Field[][] = [];
  for (const field of extensions) {
    const run = runs.at(-1);
    if (run?.[0]?.extendee === field.extendee && !inlined.has(field)) run.push(field);
    else runs.push([field]);
  }
  return runs;
}

function prefixOf({ visibility }: Exportable): string {
  return visibility === undefined ? "" : `${visibility} `;
}

function typeOf(field: Field): string {
  return field.typeName || (field.type ?? "");
}

function bracketed({ list }: Options, pseudo: readonly string[] = []): string {
  const all = [...pseudo, ...list.map(printOption)];
  return all.length === 0 ? "" : ` [${all.join(", ")}]`;
}

function printRange({ first, last }: Range, max: number): string {
  return first === last ? `${first}` : `${first} to ${last === max ? "max" : last}`;
}

function quoteText(text: string): string {
  return quote(Buffer.from(text));
}
