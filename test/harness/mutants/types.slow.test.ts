import * as path from "node:path";
import ts from "typescript";
import { expect, test } from "vitest";
import type { Mutant } from "./patch.mjs";
import { mutants, mutated, readSource, root } from "./sources.js";

test("every mutant type-checks", () => {
  // Applies as many mutants as possible to one program, since patches to the same file rarely overlap.
  let left: readonly Mutant[] = mutants;
  for (let layer = 1; left.length > 0; layer++) {
    const texts = new Map<string, string>();
    const later: Mutant[] = [];
    for (const mutant of left) {
      try {
        for (const [file, text] of mutated(mutant, (name) => texts.get(name) ?? readSource(name)))
          texts.set(file, text);
      } catch {
        later.push(mutant); // Another mutant has changed the same lines.
      }
    }
    expect(typeErrors(texts), `layer ${layer}`).toEqual([]);
    expect(later.length).toBeLessThan(left.length);
    left = later;
  }
}, 180_000);

/** Returns the type errors in these files, given the mutated texts. Names that a mutant leaves unused are ignored. */
function typeErrors(texts: ReadonlyMap<string, string>): readonly string[] {
  const config = ts.getParsedCommandLineOfConfigFile(
    path.join(root, "tsconfig.build.json"),
    { noEmit: true, noUnusedLocals: false, noUnusedParameters: false, incremental: false },
    { ...ts.sys, onUnRecoverableConfigFileDiagnostic: () => undefined },
  );
  if (config === undefined) throw new Error("tsconfig.build.json cannot be read");
  const { tsBuildInfoFile: _, ...options } = config.options;
  const host = ts.createCompilerHost(options);
  const over = new Map([...texts].map(([file, text]) => [path.join(root, file), text]));
  const readFile = host.readFile.bind(host);
  host.readFile = (file) => over.get(path.resolve(file)) ?? readFile(file);
  const files = [...over.keys()];
  const program = ts.createProgram(files, options, host);
  return files.flatMap((file) => {
    const source = program.getSourceFile(file);
    return [...program.getSyntacticDiagnostics(source), ...program.getSemanticDiagnostics(source)].map(
      (one) => `${path.relative(root, file)}: ${ts.flattenDiagnosticMessageText(one.messageText, "\n")}`,
    );
  });
}
