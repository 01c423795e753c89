/** An in-memory registry behind a RegistryClient, and a directory of schemas. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { onTestFinished } from "vitest";
import { RegistryClient } from "../../../src/client/schemas/registry-client.js";
import type { RegistryCall } from "../../../src/protocol/schemas/registry-request-types.js";
import { formatOf } from "../../../src/protocol/schemas/schema-format-lookup.js";
import { RegistryStage } from "../../broker/schemas/leader/stage.js";

export function memoryRegistry() {
  const stage = new RegistryStage(formatOf);
  const calls: RegistryCall[] = [];
  const answer = (call: RegistryCall) => (calls.push(call), stage.leader.handle(call, () => true));
  return { stage, calls, registry: new RegistryClient({ name: "the registry", call: answer }) };
}

/** @returns a function from a file name to its path in the directory */
export function folderWith(files: { readonly [name: string]: string | Uint8Array }): (name: string) => string {
  const folder = mkdtempSync(join(tmpdir(), "kontiki-schemas-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), content);
  }
  return (name) => join(folder, name);
}

/** An Avro record in the namespace `shop`. */
export const record = (name: string, fields: { readonly [name: string]: unknown }): string =>
  JSON.stringify(
    { type: "record", name, namespace: "shop", fields: Object.entries(fields).map(([name, type]) => ({ name, type })) },
    null,
    1,
  );

export const avro = (text: string) => ({ type: "AVRO", text, references: [] }) as const;

export const MONEY = record("Money", { cents: "long" });
export const ORDER = record("Order", { id: "long", price: "Money" });

/** For each schema type, an order that imports a price, in the file layout that the type's tools use. */
export const SHOP = {
  "avro/order.avsc": ORDER,
  "avro/amount.avsc": MONEY,
  "proto/shop/order.proto": `syntax = "proto3";\npackage shop;\n// import "gone.proto";\nimport "shop/money.proto";\nimport "google/protobuf/timestamp.proto";\nmessage Order { int64 id = 1; Money price = 2; }\n`,
  "proto/shop/money.proto": `syntax = "proto3";\npackage shop;\nmessage Money { int64 cents = 1; }\n`,
  "json/order.json": `{"type": "object", "properties": {"id": {"type": "integer"}, "price": {"$ref": "money.json#/definitions/money"}}}`,
  "json/money.json": `{"definitions": {"money": {"type": "object", "properties": {"cents": {"type": "integer"}}}}}`,
} as const;
