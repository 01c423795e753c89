// Steps of made-by.sh that bcfcd22/made-by.mjs lacks. It runs in the directory of the cluster.
//   made-by.mjs BUILD STEP [PID of each node]
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { appendFileSync, existsSync, readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { checksums } from "../../foreign/takeover/compare.mjs";

const [build, step, ...pids] = process.argv.slice(2);
const require = createRequire(join(build, "package.json"));
const { decodeJournal } = require("./dist/broker/log/journal/journal-format.js");

const hasWrites = (file) => existsSync(file) && decodeJournal(readFileSync(file)).redos.length > 0;
const usingBothHalves = () =>
  readdirSync("data").filter((name) => ["kontiki-journal", "kontiki-journal-2"].every((file) => hasWrites(join("data", name, file))));

async function call(method, path, body) {
  const headers = { authorization: `Basic ${btoa("shop:shop-secret")}`, "content-type": "application/json" };
  const response = await fetch(`http://127.0.0.1:20132${path}`, { method, headers, body: JSON.stringify(body) });
  assert(response.ok, `${path}: ${await response.text()}`);
}
const register = (subject, schema, more) => call("POST", `/subjects/${subject}/versions`, { schema, ...more });
const record = (name, ...fields) => JSON.stringify({ type: "record", name, fields });
const invoice = (...more) =>
  register("invoices-value", record("Invoice", { name: "id", type: "long" }, { name: "customer", type: "Customer" }, ...more), {
    references: [{ name: "Customer", subject: "Customer", version: 1 }],
  });

const steps = {
  async schemas() {
    await register("Customer", record("Customer", { name: "name", type: "string" }));
    await invoice();
    await register("visits-value", 'syntax = "proto3"; message Visit { string page = 1; }', { schemaType: "PROTOBUF" });
    await call("PUT", "/config", { compatibility: "FULL" });
  },

  async "more-schemas"() {
    await invoice({ name: "note", type: "string", default: "" });
    await call("PUT", "/config/notes-value", { compatibility: "NONE" });
    for (const type of ["string", "number", "object"]) await register("notes-value", JSON.stringify({ type }), { schemaType: "JSON" });
    for (const version of ["1", "2", "2?permanent=true"]) await call("DELETE", `/subjects/notes-value/versions/${version}`);
    await call("PUT", "/mode/visits-value", { mode: "READONLY" });
  },

  /** Both halves have writes only briefly after a switch, so the nodes are frozen and inspected after each request. */
  async "power-loss"() {
    const producer = new (require("kafkajs").Kafka)({ brokers: ["127.0.0.1:20092"], logLevel: 0 }).producer();
    await producer.connect();
    const signal = (name) => pids.forEach((pid) => process.kill(Number(pid), name));
    for (let n = 0; n < 2_000 && (n < 100 || usingBothHalves().length === 0); n++) {
      signal("SIGCONT");
      const timestamp = Date.now();
      const messages = Array.from({ length: 8 }, (_, partition) => ({ partition, timestamp, key: `${n}`, value: `small ${n} of ${partition}`.padEnd(400, ".") }));
      const results = await producer.send({ topic: "small", acks: -1, messages });
      signal("SIGSTOP");
      for (const { partition, baseOffset } of results) {
        const { key, value } = messages[partition];
        const line = { topic: "small", partition, offset: Number(baseOffset), timestamp, key: btoa(key), value: btoa(value), how: "plain" };
        appendFileSync("ledger", `${JSON.stringify(line)}\n`);
      }
    }
    execFileSync("xfs_io", ["-x", "-c", "shutdown", "data"]);
    process.exit(0);
  },

  "both-halves"() {
    console.log(`both halves of the journal have writes in: ${usingBothHalves()}`);
    assert(usingBothHalves().length > 0);
  },

  checksums: () => console.log(JSON.stringify(Object.fromEntries(checksums(["data"])), null, 2)),
};
await steps[step]();
