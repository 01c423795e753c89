/** Parses schema subjects and references from command-line options and console forms. */
import { UsageError } from "../../client/cluster/errors.js";
import type { WantedReference } from "../cluster-file/schemas/desired-schemas.js";
import { INT32_MAX, wholeNumber } from "./parse-option-values.js";

/** Parses `orders-value` or `orders-value:3`. A null version means the latest. @throws UsageError */
export function subjectAndVersion(text: string): { readonly subject: string; readonly version: number | null } {
  const [, subject = text, version = "latest"] = /^(.*):(\d+|latest)$/s.exec(text) ?? [];
  if (subject === "" || Number(version) === 0)
    throw new UsageError("must be SUBJECT or SUBJECT:VERSION, such as orders-value:3");
  return { subject, version: version === "latest" ? null : wholeNumber(version, [1, INT32_MAX]) };
}

/** Splits at the last `=`, because the name may be a URL that contains `=`. @throws UsageError */
export function schemaReference(text: string): WantedReference {
  const cut = text.lastIndexOf("=");
  if (cut < 1 || cut === text.length - 1)
    throw new UsageError("must be NAME=SUBJECT or NAME=SUBJECT:VERSION, such as money.proto=money:2");
  return { name: text.slice(0, cut), ...subjectAndVersion(text.slice(cut + 1)) };
}
