/**
 * Benchmarks and other scripts load modules from dist/ by path. The compiler does not check these paths when a module
 * moves.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import ts from "typescript";
import { expect, test } from "vitest";

const ROOT = resolve(__dirname, "../../..");
/** These scripts use the package's public interface or the layout of a released build. */
const NOT_CHECKED = /^test\/harness\/(runners|released\/[0-9a-f]{7,})\//;
/** A path in dist/ begins with one of these directories, from the current or a released build. */
const FOLDERS = new Set([
  ...readdirSync(join(ROOT, "src")),
  ...(readFileSync(join(ROOT, ".ci/compat/released-modules.txt"), "utf8").match(/^[\w-]+(?=\/)/gm) ?? []),
]);

interface Load {
  /** The path in src/, without the file extension. */
  readonly module: string;
  readonly names: readonly string[];
}

const parse = (file: string, text = readFileSync(file, "utf8")) =>
  ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true);

/**
 * Recognizes "../dist/a/b.js" and `${dist}/a/b.js`, and also "a/b.js" or "a/b" where a function prepends the directory.
 */
function moduleIn(text: string, isImport: boolean): string | null {
  const inDist = /(?:^|\/)dist\/([\w/-]+)\.js$/.exec(text)?.[1];
  if (inDist !== undefined || isImport) return inDist ?? null;
  const [, module = "", folder = ""] = /^(?:\.?\/)?(([\w-]+)\/[\w/-]+)(?:\.js)?$/.exec(text) ?? [];
  return FOLDERS.has(folder) ? module : null;
}

/**
 * Returns the names imported from the module at this path literal, or null if nothing indicates that the module is
 * loaded.
 */
function namesTaken(literal: ts.Node): string[] | null {
  let node = literal.parent;
  if (ts.isImportDeclaration(node)) {
    const bindings = node.importClause?.namedBindings;
    const elements = bindings !== undefined && ts.isNamedImports(bindings) ? bindings.elements : [];
    return elements.map(({ name, propertyName = name }) => propertyName.text);
  }
  const wrappers = [ts.isTemplateSpan, ts.isTemplateExpression, ts.isCallExpression, ts.isAwaitExpression];
  while (ts.isParenthesizedExpression(node) || wrappers.some((is) => is(node))) node = node.parent;
  if (ts.isPropertyAccessExpression(node) && /^\(?(await |require\()/.test(node.getText())) return [node.name.text];
  if (!ts.isVariableDeclaration(node)) return null;
  if (ts.isObjectBindingPattern(node.name))
    return node.name.elements.map(({ name, propertyName = name }) => propertyName.getText());
  if (!/^require\(/.test(node.initializer?.getText() ?? "")) return null;
  const uses = new RegExp(`(?<![\\w./-])${node.name.getText()}\\.(\\w+)\\(`, "g");
  return Array.from(node.getSourceFile().text.matchAll(uses), ([, name = ""]) => name);
}

function loadsOf(script: ts.SourceFile): Load[] {
  const loads: Load[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isStringLiteralLike(node) || ts.isTemplateTail(node)) {
      const module = moduleIn(node.text, ts.isImportDeclaration(node.parent));
      const names = module === null ? null : namesTaken(node);
      if (module !== null && (names !== null || node.text.endsWith(".js"))) loads.push({ module, names: names ?? [] });
    }
    ts.forEachChild(node, visit);
  };
  visit(script);
  return loads;
}

const exported = new Map<string, readonly string[]>();

/** The values that a source exports, without its types. */
function exportsOf(file: string): readonly string[] {
  const bound = (name: ts.BindingName): string[] =>
    ts.isIdentifier(name)
      ? [name.text]
      : name.elements.flatMap((element) => (ts.isBindingElement(element) && element.name ? bound(element.name) : []));
  const ofStatement = (statement: ts.Statement): readonly string[] => {
    if (ts.isExportDeclaration(statement) && !statement.isTypeOnly) {
      const { exportClause: clause, moduleSpecifier: from } = statement;
      if (clause !== undefined && !ts.isNamedExports(clause)) return [clause.name.text];
      if (clause !== undefined) return clause.elements.filter((part) => !part.isTypeOnly).map(({ name }) => name.text);
      return from && ts.isStringLiteral(from) ? exportsOf(join(dirname(file), from.text.replace(/js$/, "ts"))) : [];
    }
    if (!statement.getText().startsWith("export ")) return [];
    if (ts.isVariableStatement(statement)) return statement.declarationList.declarations.flatMap((d) => bound(d.name));
    const isValue = ts.isFunctionDeclaration(statement) || ts.isClassDeclaration(statement);
    return isValue && statement.name ? [statement.name.text] : [];
  };
  const names = exported.get(file) ?? parse(file).statements.flatMap(ofStatement);
  exported.set(file, names);
  return names;
}

function errorsOf({ module, names }: Load): string[] {
  const source = join(ROOT, "src", `${module}.ts`);
  if (!existsSync(source)) return [`there is no src/${module}.ts`];
  return names.filter((name) => !exportsOf(source).includes(name)).map((name) => `${module} exports no ${name}`);
}

function scriptsIn(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory())
      return entry.name === "node_modules" || NOT_CHECKED.test(`${path}/`) ? [] : scriptsIn(path);
    return /\.[cm]js$|\/check-data$/.test(path) ? [path] : [];
  });
}

test("each module that a script loads from dist/ exists and exports the names that the script uses", () => {
  const loads = scriptsIn("test").flatMap((script) => {
    const text = readFileSync(join(ROOT, script), "utf8");
    return /\bdist\b/i.test(text) ? loadsOf(parse(script, text)).map((load) => ({ script, load })) : [];
  });
  expect(loads.length).toBeGreaterThan(100);
  expect(loads.flatMap(({ script, load }) => errorsOf(load).map((error) => `${script}: ${error}`))).toEqual([]);
});

test.each([
  ['import { assert, a as b } from "../../../dist/platform/base/assert.js";', "platform/base/assert exports no a"],
  ['const { a } = require(join(DIST, "platform/base/assert.js"));', "platform/base/assert exports no a"],
  ['const { a: b } = await built("platform/base/assert");', "platform/base/assert exports no a"],
  ["require(`${dist}/platform/base/assert.js`).a();", "platform/base/assert exports no a"],
  ['const all = require("../dist/platform/base/assert.js"); all.a();', "platform/base/assert exports no a"],
  ['const { Queue } = require("../dist/queue.js");', "queue exports no Queue"],
  ['const { assert } = ours("./base/assert.js");', "there is no src/base/assert.ts"],
  ['spawn("node", ["dist/gone.js"]);', "there is no src/gone.ts"],
])("the check detects the error in %s", (script, error) => {
  expect(loadsOf(parse("script.mjs", script)).flatMap(errorsOf)).toEqual([error]);
});
