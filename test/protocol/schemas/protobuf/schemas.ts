/** Helpers for the Protobuf tests. */
import * as fs from "node:fs";
import * as path from "node:path";
import { PROTOBUF } from "../../../../src/protocol/schemas/protobuf/schema-format-adapter.js";

export type Imports = { readonly [name: string]: string };

export function parse(text: string, imports: Imports = {}, how: "strict" | "lenient" = "strict") {
  return PROTOBUF.parse({ text, imports: Object.entries(imports).map(([name, text]) => ({ name, text })) }, how);
}

export const proto2 = (body: string) => `syntax = "proto2"; ${body}`;
export const proto3 = (body: string) => `syntax = "proto3"; ${body}`;

/** test/harness/foreign/buf.sh also checks these files with `buf`. */
export const CORPUS = ["shop", "proto2", "options", "scopes", "edition2023", "edition2024"] as const;

export function corpus(name: (typeof CORPUS)[number]): string {
  return fs.readFileSync(path.join(__dirname, "corpus", `${name}.proto`), "utf8");
}
