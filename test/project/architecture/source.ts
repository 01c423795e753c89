/**
 * Extracts each file's imports, uses of globals and module-level state from its syntax tree, for the architecture
 * rules.
 */
import typescript from "typescript";

// Vitest resolves each use of an import through a proxy, which is too slow for every node of every file.
import ts = typescript;

export interface Source {
  /** Relative to the repository root, with `/` as the separator. */
  readonly path: string;
  readonly text: string;
  readonly tree: ts.SourceFile;
}

export interface Import {
  readonly from: string;
  /** Relative imports as a path from the repository's root (.ts), packages by name, built-in modules with `node:`. */
  readonly module: string;
  /** The imported names; empty if the whole module is imported. */
  readonly names: readonly string[];
  readonly typesOnly: boolean;
}

export function source(path: string, text: string): Source {
  return { path, text, tree: ts.createSourceFile(path, text, ts.ScriptTarget.Latest, true) };
}

/** The file's path as imports resolve it, with .tsx normalized to .ts. */
export const moduleOf = (file: Source) => file.path.replace(/\.tsx$/, ".ts");

/** Cached because several rules need each file's imports. */
const importsByFile = new WeakMap<Source, readonly Import[]>();

export function importsOf(file: Source): readonly Import[] {
  const imports = importsByFile.get(file) ?? readImports(file);
  importsByFile.set(file, imports);
  return imports;
}

function readImports(file: Source): readonly Import[] {
  const found: Import[] = [];
  const add = (module: string, names: readonly string[], typesOnly: boolean) =>
    void found.push({ from: file.path, module: resolve(file.path, module), names, typesOnly });
  walk(file.tree, (node) => {
    if (ts.isImportDeclaration(node) && ts.isStringLiteral(node.moduleSpecifier)) {
      const bindings = node.importClause?.namedBindings;
      const named = bindings !== undefined && ts.isNamedImports(bindings) ? bindings.elements : null;
      const typesOnly =
        node.importClause?.phaseModifier === ts.SyntaxKind.TypeKeyword ||
        (named !== null &&
          named.length > 0 &&
          node.importClause?.name === undefined &&
          named.every((one) => one.isTypeOnly));
      add(node.moduleSpecifier.text, named?.map((one) => (one.propertyName ?? one.name).text) ?? [], typesOnly);
    } else if (
      ts.isExportDeclaration(node) &&
      node.moduleSpecifier !== undefined &&
      ts.isStringLiteral(node.moduleSpecifier)
    ) {
      add(node.moduleSpecifier.text, [], node.isTypeOnly);
    } else if (
      ts.isCallExpression(node) &&
      (node.expression.kind === ts.SyntaxKind.ImportKeyword ||
        (ts.isIdentifier(node.expression) && node.expression.text === "require"))
    ) {
      const [argument] = node.arguments;
      add(argument !== undefined && ts.isStringLiteral(argument) ? argument.text : "(a computed name)", [], false);
    } else if (
      ts.isImportTypeNode(node) &&
      ts.isLiteralTypeNode(node.argument) &&
      ts.isStringLiteral(node.argument.literal)
    ) {
      add(node.argument.literal.text, [], true);
    } else if (
      ts.isImportEqualsDeclaration(node) &&
      ts.isExternalModuleReference(node.moduleReference) &&
      ts.isStringLiteral(node.moduleReference.expression)
    ) {
      add(node.moduleReference.expression.text, [], node.isTypeOnly);
    }
  });
  return found;
}

const BUILT_IN = new Set([
  "assert",
  "async_hooks",
  "buffer",
  "child_process",
  "cluster",
  "crypto",
  "dgram",
  "dns",
  "events",
  "fs",
  "fs/promises",
  "http",
  "http2",
  "https",
  "module",
  "net",
  "os",
  "path",
  "perf_hooks",
  "process",
  "readline",
  "stream",
  "timers",
  "timers/promises",
  "tls",
  "tty",
  "url",
  "util",
  "v8",
  "vm",
  "worker_threads",
  "zlib",
]);

function resolve(from: string, module: string): string {
  if (BUILT_IN.has(module)) return `node:${module}`;
  if (!module.startsWith(".")) return module;
  const parts = from.split("/").slice(0, -1);
  for (const part of module.split("/")) {
    if (part === "..") parts.pop();
    else if (part !== ".") parts.push(part);
  }
  return parts.join("/").replace(/\.js$/, ".ts");
}

/** `@scope/name/inner` belongs to the package `@scope/name`. */
export function packageOf(module: string): string | null {
  if (module.startsWith("node:") || module.startsWith("src/") || module.startsWith("(")) return null;
  return module
    .split("/")
    .slice(0, module.startsWith("@") ? 2 : 1)
    .join("/");
}

/**
 * Finds uses of globals, meaning names that the file does not declare. Includes the syntax node, so that a rule can
 * inspect the usage.
 */
export function globalsUsed(
  file: Source,
  names: Pick<ReadonlySet<string>, "has">,
): readonly { readonly name: string; readonly node: ts.Identifier }[] {
  const declared = new Set<string>();
  const used: { name: string; node: ts.Identifier }[] = [];
  walk(file.tree, (node) => {
    if (!ts.isIdentifier(node)) return;
    const parent = node.parent;
    const declares =
      ((ts.isVariableDeclaration(parent) ||
        ts.isParameter(parent) ||
        ts.isFunctionDeclaration(parent) ||
        ts.isClassDeclaration(parent) ||
        ts.isBindingElement(parent)) &&
        parent.name === node) ||
      ts.isImportSpecifier(parent) ||
      ts.isImportClause(parent) ||
      ts.isNamespaceImport(parent);
    if (declares) declared.add(node.text);
    else if (names.has(node.text) && isValue(node)) used.push({ name: node.text, node });
  });
  return used.filter(({ name }) => !declared.has(name));
}

/** False for a property name, a label or a part of a type. */
function isValue(node: ts.Identifier): boolean {
  const parent = node.parent;
  if (ts.isPropertyAccessExpression(parent)) return parent.expression === node;
  if (
    ts.isPropertyAssignment(parent) ||
    ts.isPropertySignature(parent) ||
    ts.isPropertyDeclaration(parent) ||
    ts.isMethodDeclaration(parent) ||
    ts.isMethodSignature(parent)
  )
    return parent.name !== node;
  if (ts.isGetAccessor(parent) || ts.isSetAccessor(parent)) return false;
  return !ts.isTypeNode(parent) && !ts.isQualifiedName(parent);
}

/** The file's lines, each with its number and whether it contains code, a comment, or both. */
export function classifyLines(file: Source) {
  const lines = file.text.split("\n").map((text, i) => ({ text, number: i + 1, hasCode: false, hasComment: false }));
  const mark = (kind: "hasCode" | "hasComment", start: number, end: number) => {
    const lineAt = (position: number) => file.tree.getLineAndCharacterOfPosition(position).line;
    if (end > start) for (const line of lines.slice(lineAt(start), lineAt(end - 1) + 1)) line[kind] = true;
  };
  const visit = (node: ts.Node): void => {
    if (ts.isJSDoc(node)) return;
    if (!ts.isToken(node)) return node.getChildren().forEach(visit);
    // Only whitespace and comments precede a token, so `//` inside a string is never mistaken for a comment.
    for (const { index, 0: comment } of file.text.slice(node.pos, node.getStart()).matchAll(/\/\/.*|\/\*[^]*?\*\//g))
      mark("hasComment", node.pos + index, node.pos + index + comment.length);
    mark("hasCode", node.getStart(), node.end);
  };
  visit(file.tree);
  return file.text.endsWith("\n") ? lines.slice(0, -1) : lines;
}

export function walk(node: ts.Node, visit: (node: ts.Node) => void): void {
  visit(node);
  ts.forEachChild(node, (child) => walk(child, visit));
}
