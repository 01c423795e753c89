/** A file that exports exactly one class is named after its main export. */
import { basename } from "node:path";
import ts from "typescript";
import type { Source } from "./source.js";

/** A class that takes more than this fraction of its file is the main export. */
const DOMINANT = 0.5;
/** A class below this fraction is only a helper of the file's functions, as is an error class. */
const INCIDENTAL = 0.1;

export function checkFileNames(sources: readonly Source[]): string[] {
  return sources.flatMap(({ path, text, tree }) => {
    const exported = tree.statements.filter(isExported);
    const [only, ...others] = exported.filter(ts.isClassDeclaration);
    if (only === undefined || others.length > 0) return [];
    const fraction = only.getWidth(tree) / text.length;
    const isError = /(Error|Fault|Rejected|Retriable)$/.test(only.heritageClauses?.[0]?.getText(tree) ?? "");
    if (exported.length > 1 && (isError || fraction < INCIDENTAL)) return [];
    const candidates = (fraction > DOMINANT && !implementsOwn(only, exported) ? [only] : exported).flatMap(namesOf);
    const file = wordsOf(basename(path).replace(/\.tsx?$/, ""));
    // The directory may supply the other words, as in groups/coordinator.ts for GroupCoordinator.
    if (candidates.some((name) => file.every((word) => wordsOf(name).includes(word)))) return [];
    return [`${path} exports the class ${only.name?.text ?? ""}: name the file after its main export`];
  });
}

function isExported(statement: ts.Statement): boolean {
  const modifiers = ts.canHaveModifiers(statement) ? ts.getModifiers(statement) : undefined;
  return modifiers?.some(({ kind }) => kind === ts.SyntaxKind.ExportKeyword) ?? false;
}

/** An interface can name the file that also holds its only implementation. */
function implementsOwn({ heritageClauses }: ts.ClassDeclaration, exported: readonly ts.Statement[]): boolean {
  const parents = heritageClauses?.flatMap(({ types }) => types.map(({ expression }) => expression)) ?? [];
  return parents.some((parent) => ts.isIdentifier(parent) && exported.flatMap(namesOf).includes(parent.text));
}

function namesOf(statement: ts.Statement): string[] {
  const declarations = ts.isVariableStatement(statement) ? statement.declarationList.declarations : [statement];
  return declarations.flatMap((one) => {
    const name = ts.getNameOfDeclaration(one as ts.Declaration);
    return name !== undefined && ts.isIdentifier(name) ? [name.text] : [];
  });
}

function wordsOf(name: string): string[] {
  return name
    .replaceAll("ZooKeeper", "Zookeeper")
    .split(/[-_]|(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])/)
    .map((word) => word.toLowerCase());
}
