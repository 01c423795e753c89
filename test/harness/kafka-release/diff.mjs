/** Lists the API versions, errors and settings that a Kafka version has and the current build of Kontiki lacks. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { main, runJava } from "./java.mjs";

const USAGE = `Usage: npm run -s kafka:diff -- VERSION [--json]

Lists the stable API versions, errors and public settings of that Kafka version that Kontiki lacks.`;

await main(USAGE, { json: { type: "boolean" } }, async (version, { json }, work) => {
  const { APIS } = await import("../../../dist/protocol/wire/supported-apis.js");
  const { ERROR_CODES } = await import("../../../dist/protocol/wire/errors.js");
  const { BROKER_SETTINGS } = await import("../../../dist/controller/metadata/broker-settings.js");
  const { TOPIC_SETTINGS } = await import("../../../dist/controller/metadata/topic-settings.js");
  const { GROUP_SETTINGS } = await import("../../../dist/controller/metadata/group-settings.js");
  const declared = { broker: BROKER_SETTINGS, topic: TOPIC_SETTINGS, group: GROUP_SETTINGS };

  runJava(version, work, "Catalog", []);
  const kafka = JSON.parse(readFileSync(join(work, "out/catalog.json"), "utf8"));
  const apis = kafka.apis.flatMap(({ key, name, min, max, listeners }) => {
    const request = APIS.find((api) => api.request.key === key)?.request;
    const missing = range(min, max).filter((one) => request?.speaks(one) !== true);
    const supported = request === undefined ? [] : range(...request.versions);
    return missing.length === 0 ? [] : [{ key, name, missing, supported, listeners }];
  });
  const errors = kafka.errors.filter(({ code, name }) => ERROR_CODES[name] !== code);
  const settings = kafka.settings.filter(({ scope, name }) => !declared[scope].some((one) => one.name === name));

  if (json) return console.log(JSON.stringify({ kafka: version, apis, errors, settings }, null, 2));
  const sections = Object.entries({ "API versions": apis, Errors: errors, Settings: settings });
  console.log(
    sections.map(([title, rows]) => table(`${title} of Kafka ${version} that Kontiki lacks`, rows)).join("\n\n"),
  );
});

function range(min, max) {
  return Array.from({ length: max - min + 1 }, (_, index) => min + index);
}

function table(title, rows) {
  if (rows.length === 0) return `${title}: none`;
  const header = Object.keys(rows[0]).map((key) => key.toUpperCase());
  const cells = [header, ...rows.map((row) => Object.values(row).map((value) => String(value ?? "") || "-"))];
  const widths = header.map((_, column) => Math.max(...cells.map((row) => row[column].length)));
  const lines = cells.map((row) =>
    row
      .map((cell, column) => cell.padEnd(widths[column]))
      .join("  ")
      .trimEnd(),
  );
  return [`${title}: ${rows.length}`, ...lines].join("\n");
}
