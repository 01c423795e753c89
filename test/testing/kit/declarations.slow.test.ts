import { join } from "node:path";
import ts from "typescript";
import { expect, test } from "vitest";

const ROOT = join(__dirname, "../../..");

test("the types of all entry points compile with TypeScript's default libraries, without skipLibCheck", () => {
  const entries = ["index", "testing", "queue", "testcontainers"].map((name) => join(ROOT, `dist/${name}.d.ts`));
  const program = ts.createProgram(entries, {
    strict: true,
    module: ts.ModuleKind.Node16,
    target: ts.ScriptTarget.ES2022,
    types: ["node"],
    typeRoots: [join(ROOT, "node_modules/@types")],
  });
  const ours = program.getSourceFiles().filter(({ fileName }) => !fileName.includes("/node_modules/"));
  const errors = ours.flatMap((file) =>
    program
      .getSemanticDiagnostics(file)
      .map(({ messageText }) => `${file.fileName}: ${ts.flattenDiagnosticMessageText(messageText, " ")}`),
  );
  expect(ours.length).toBeGreaterThan(entries.length);
  // users of that entry point install testcontainers themselves
  expect(errors.filter((one) => !one.includes("Cannot find module 'testcontainers'"))).toEqual([]);
  // files that are not modules would declare globals
  expect(ours.filter((file) => !ts.isExternalModule(file)).map(({ fileName }) => fileName)).toEqual([]);
});
