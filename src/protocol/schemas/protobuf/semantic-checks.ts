/**
 * Semantic checks for a linked `.proto` file. They cover errors that make records ambiguous or that no parser accepts.
 * `protoc` is stricter, but schemas that violate only its extra rules are in use with other libraries.
 */

import { allMessages, MAX_FIELD_NUMBER, qualify } from "./model.js";
import type { Container, Declaration, Enum, Field, Message, ProtoFile, Range, Reserving } from "./model.js";

/** Called with the location and description of each error. */
export type Reject = (location: string, reason: string) => void;

const KEPT_BY_PROTOBUF: Range = { first: 19_000, last: 19_999 };

export function checkFile(file: ProtoFile, reject: Reject): void {
  checkNames(file.package, [...declarationsOf(file), ...file.services], reject);
  for (const service of file.services) checkNames(qualify(file.package, service.name), service.methods, reject);
  const messages = allMessages(file);
  for (const message of messages) checkMessage(message, reject);
  for (const container of [file, ...messages]) {
    for (const type of container.enums) checkEnum(type, reject);
    for (const field of container.extensions) checkField(field, reject);
  }
}

function checkMessage(message: Message, reject: Reject): void {
  checkNames(message.fullName, [...declarationsOf(message), ...message.fields, ...message.oneofs], reject);
  checkReserved(message, message.fields, reject);
  for (const field of message.fields) {
    checkField(field, reject);
    const first = message.fieldsByNumber.get(field.number);
    if (first !== field) reject(field.fullName, `field number ${field.number} is already used by ${first?.name}`);
  }
  for (const { first, last } of [...message.reservedRanges, ...message.extensionRanges])
    if (first < 1 || last < first) reject(message.fullName, `${first} to ${last} is not a range of field numbers`);
  const used = new Set(message.fields.map((field) => field.oneof));
  for (const oneof of message.oneofs)
    if (!used.has(oneof)) reject(qualify(message.fullName, oneof.name), "a oneof must have at least one field");
}

function checkField({ fullName, number, syntax, label, type, defaultValue }: Field, reject: Reject): void {
  if (number < 1 || number > MAX_FIELD_NUMBER || (number >= KEPT_BY_PROTOBUF.first && number <= KEPT_BY_PROTOBUF.last))
    reject(fullName, `a field number must be from 1 to ${MAX_FIELD_NUMBER}, excluding 19000 to 19999`);
  if (syntax !== "proto3") return;
  if (label === "required") reject(fullName, "proto3 does not allow required fields");
  if (type === "group") reject(fullName, "proto3 does not allow groups");
  if (defaultValue !== null) reject(fullName, "proto3 does not allow default values");
}

function checkEnum(type: Enum, reject: Reject): void {
  if (type.values.length === 0) reject(type.fullName, "an enum must have at least one value");
  checkNames(type.fullName, type.values, reject);
  checkReserved(type, type.values, reject);
}

function checkReserved(
  owner: Reserving & { readonly fullName: string },
  members: readonly { readonly name: string; readonly number: number }[],
  reject: Reject,
): void {
  const names = new Set(owner.reservedNames);
  const ranges = owner.reservedRanges.toSorted((a, b) => b.first - a.first);
  for (const { name, number } of members.toSorted((a, b) => a.number - b.number)) {
    while ((ranges.at(-1)?.last ?? Infinity) < number) ranges.pop();
    const location = qualify(owner.fullName, name);
    if ((ranges.at(-1)?.first ?? Infinity) <= number) reject(location, `the number ${number} is reserved`);
    if (names.has(name)) reject(location, "the name is reserved");
  }
}

function checkNames(scope: string, declarations: readonly Declaration[], reject: Reject): void {
  const seen = new Set<string>();
  for (const { name } of declarations) {
    if (seen.has(name)) reject(qualify(scope, name), "the name is declared twice");
    seen.add(name);
  }
}

function declarationsOf({ messages, enums, extensions }: Container): Declaration[] {
  return [...messages, ...enums, ...extensions];
}
