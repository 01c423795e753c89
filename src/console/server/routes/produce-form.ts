/** Parses the form for producing a record from a request body. */
import type { ProduceRecord, TypedBytes } from "../../../protocol/reports/console-change-forms.js";
import { UsageError } from "../../../client/cluster/errors.js";
import { INT32_MAX, wholeNumber } from "../../../tools/common/parse-option-values.js";
import { type Body, required, text, texts } from "../json-body-fields.js";

const FORMS = ["text", "hex", "null", "same", "schema"] as const;

/** @throws UsageError */
export function produceFormOf(body: Body): ProduceRecord {
  const { headers = [], source = null } = body;
  if (headers !== null && !Array.isArray(headers)) throw new UsageError("headers: must be a list");
  return {
    topic: required(body, "topic"),
    partition: text(body, "partition"),
    key: bytesOf(body["key"], "key"),
    value: bytesOf(body["value"], "value"),
    headers:
      headers
        ?.map((one) => fieldsOf(one, "header"))
        .map((one) => ({ name: text(one, "name"), value: bytesOf(one["value"], "header") })) ?? null,
    source: source === null ? null : sourceOf(fieldsOf(source, "source")),
  };
}

function bytesOf(value: unknown, name: string): TypedBytes {
  const fields = fieldsOf(value, name);
  const as = FORMS.find((one) => one === fields["as"]);
  if (as === undefined) throw new UsageError(`${name}: "as" must be one of ${FORMS.join(", ")}`);
  return { as, ...texts(fields, "text", "subject", "message") };
}

function sourceOf(fields: Body): ProduceRecord["source"] {
  return {
    topic: required(fields, "topic"),
    partition: wholeNumber(required(fields, "partition"), [0, INT32_MAX]),
    offset: wholeNumber(required(fields, "offset"), [0, Number.MAX_SAFE_INTEGER]),
  };
}

function fieldsOf(value: unknown, name: string): Body {
  if (typeof value !== "object" || value === null) throw new UsageError(`${name}: must be an object`);
  return value as Body; // each field is checked where it is read
}
