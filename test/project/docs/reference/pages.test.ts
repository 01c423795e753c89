/** The command, metric and library references match the code. `npm run docs` regenerates them. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { makeProgram } from "../../../../src/cli/program.js";
import { commandsPage, everyCommand, optionsOf, pathOf } from "./commands.js";
import { libraryPage, undescribedOptions } from "./library.js";
import { read, ROOT } from "./markdown.js";
import { SECTIONS } from "./metric-sections.js";
import { declaredMetrics, metricsPage, ruleFor } from "./metrics.js";

const metrics = declaredMetrics();

test.each([
  ["commands", commandsPage],
  ["metrics", () => metricsPage(metrics)],
  ["library", libraryPage],
])("the reference of %s matches the code (npm run docs regenerates it)", async (name, write) => {
  await expect(write()).toMatchFileSnapshot(join(ROOT, `docs/reference/${name}.md`));
});

test("every command and each of its options has a description", () => {
  const undescribed = everyCommand(makeProgram()).flatMap((command) => [
    ...(command.description() === "" ? [pathOf(command)] : []),
    ...optionsOf(command)
      .filter((option) => option.description === "")
      .map((option) => `${pathOf(command)} ${option.flags}`),
  ]);
  expect(undescribed).toEqual([]);
});

test("every option of the library has a comment", () => {
  expect(undescribedOptions()).toEqual([]);
});

test("every metric has a rule in metric-sections.ts, and every rule has a metric", () => {
  const names = metrics.map(({ name }) => name);
  expect(names.filter((name) => ruleFor(name) === null)).toEqual([]);
  const patterns = SECTIONS.flatMap(({ rules }) => rules.map(([pattern]) => pattern));
  expect(patterns.filter((pattern) => !names.some((name) => pattern.test(name)))).toEqual([]);
});

test("declaredMetrics reaches every source file that adds metrics", () => {
  const names = metrics.map(({ name }) => name);
  const missed = readdirSync(join(ROOT, "src"), { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".ts"))
    .map((file) => read(join("src", file)))
    .filter((source) => /\bmeter\.observe\(/.test(source))
    .flatMap((source) => source.match(/(?<=["`])(kafka|kontiki|nodejs|process)_\w*/g) ?? [])
    .filter((beginning) => !beginning.startsWith("kafka_client_")) // clients choose these names
    .filter((beginning) => !names.some((name) => name.startsWith(beginning)));
  expect(missed).toEqual([]);
});
