/**
 * Editions replace labels, groups and `packed` with features. Linking turns the features that affect records back into
 * those properties, so the codec and the comparison treat all syntaxes alike. Editions 2023 and 2024 have the same
 * defaults for them, and each can be set only on a file and on the field or enum itself.
 *
 * @see https://protobuf.dev/editions/features/
 */

import type { Reject } from "./semantic-checks.js";
import { allMessages, isEdition, type Field, type Option, type Options, type ProtoFile } from "./model.js";

/** Returns options in canonical form. @param type an options message, such as FieldOptions */
type Interpret = (options: Options, type: string) => readonly Option[];

export function applyFeatures(file: ProtoFile, interpret: Interpret, reject: Reject): void {
  const messages = allMessages(file);
  const enums = [file, ...messages].flatMap((container) => container.enums);
  if (!isEdition(file.syntax)) {
    for (const type of enums) type.isClosed = file.syntax === "proto2";
    return;
  }
  const inherited = interpret(file.options, "FileOptions");
  for (const type of enums)
    type.isClosed = featureIn([...interpret(type.options, "EnumOptions"), ...inherited], "enum_type") === "CLOSED";
  for (const field of file.extensions) apply(field, false);
  for (const message of messages) {
    if (interpret(message.options, "MessageOptions").some(({ path }) => RECORD_FEATURE.test(path.join("."))))
      reject(message.fullName, "this feature can be set only on a file, a field or an enum");
    for (const field of [...message.fields, ...message.extensions]) apply(field, message.isMapEntry);
  }

  function apply(field: Field, isInMap: boolean): void {
    const own = interpret(field.options, "FieldOptions");
    const feature = (name: string) => featureIn(own, name) ?? featureIn(inherited, name);
    if (own.some(({ path }) => path[0] === "packed"))
      reject(field.fullName, "editions use features.repeated_field_encoding instead of packed");
    field.isPacked = feature("repeated_field_encoding") !== "EXPANDED";
    if (isInMap) return;
    if (field.message?.isMapEntry === false && feature("message_encoding") === "DELIMITED") field.type = "group";
    if (field.label === "repeated" || field.oneof !== null || field.extendee !== "") {
      if (featureIn(own, "field_presence") !== undefined)
        reject(field.fullName, "a repeated field, an extension or a field of a oneof cannot set its presence");
      return;
    }
    if (feature("field_presence") === "LEGACY_REQUIRED") field.label = "required";
    field.isImplicit = feature("field_presence") === "IMPLICIT";
    if (field.isImplicit && (field.defaultValue !== null || field.enum?.isClosed))
      reject(field.fullName, "a field with implicit presence cannot have a default or a closed enum");
  }
}

const RECORD_FEATURE = /^features\.(field_presence|enum_type|repeated_field_encoding|message_encoding)$/;

function featureIn(options: readonly Option[], name: string): string | undefined {
  const value = options.find(({ path }) => path[0] === "features" && path[1] === name)?.value;
  return value?.kind === "word" ? value.text : undefined;
}
