/** Writes docs/reference/library.md from what the four entry points export, and from the comments there. */
import { dirname, join } from "node:path";
import ts from "typescript";
import { groupBy } from "../../../../src/platform/base/group-by.js";
import { code, fenced, linkTo, page, read, table } from "./markdown.js";

const ENTRY_POINTS = [
  { name: "kontiki", file: "src/index.ts", about: "an embedded cluster that stores its data on disk", guide: "" },
  {
    name: "kontiki/testing",
    file: "src/testing.ts",
    about: "an in-memory test cluster with fault injection, a controllable clock and snapshots",
    guide: "[Testing](../develop/testing.md)",
  },
  {
    name: "kontiki/queue",
    file: "src/queue.ts",
    about: "a share group consumer, for Kontiki and Apache Kafka",
    guide: "[Queues](../develop/queues.md)",
  },
  {
    name: "kontiki/testcontainers",
    file: "src/testcontainers.ts",
    about: "the test cluster in a container; requires the `testcontainers` package",
    guide: "[Testing](../develop/testing.md)",
  },
] as const;

const INTRODUCTION = `The package has four entry points, for \`import\` and \`require\`, with types. Only these entry points are public API: other files in \`dist/\`
can change with any version.`;

type Declaration = ts.FunctionDeclaration | ts.ClassDeclaration | ts.InterfaceDeclaration | ts.TypeAliasDeclaration;

/** Interfaces that the caller fills in. Their tables have a column for defaults. */
const OPTIONS = /Options$|^Fault$|^QueueTls$/;

export function libraryPage(): string {
  return page("Library", "the declarations that the entry points export, and their comments", [
    INTRODUCTION,
    table(
      ["Entry point", "Main export", "Provides"],
      ENTRY_POINTS.map(({ name, file, about }) => [
        linkTo(name),
        linkTo(nameOf(inReadingOrder(exportsOf(file))[0])),
        about,
      ]),
    ),
    ...ENTRY_POINTS.flatMap(({ name, file, guide }) => {
      const ordered = inReadingOrder(exportsOf(file));
      return [
        `## ${name}`,
        guide === "" ? "" : `See ${guide} for a guide.`,
        ...[...groupBy(ordered, nameOf)].flatMap(([title, parts]) => [`### ${title}`, ...parts.flatMap(blocksOf)]),
      ];
    }),
  ]);
}

/** Options whose declaration has no comment, as `Interface.option`. */
export function undescribedOptions(): readonly string[] {
  return ENTRY_POINTS.flatMap(({ file }) => exportsOf(file))
    .filter((declaration) => ts.isInterfaceDeclaration(declaration))
    .filter((declaration) => OPTIONS.test(nameOf(declaration)))
    .flatMap((declaration) =>
      declaration.members
        .filter((member) => defaultOf(commentOf(member)).meaning === "")
        .map((member) => `${nameOf(declaration)}.${nameOf(member)}`),
    );
}

/** Follows `export … from`, in the order of the source. */
function exportsOf(file: string): readonly Declaration[] {
  const source = ts.createSourceFile(file, read(file), ts.ScriptTarget.Latest, true);
  return source.statements.flatMap((statement) => {
    if (isDeclaration(statement))
      return ts.getCombinedModifierFlags(statement) & ts.ModifierFlags.Export ? [statement] : [];
    if (!ts.isExportDeclaration(statement) || statement.moduleSpecifier === undefined) return [];
    const all = exportsOf(join(dirname(file), statement.moduleSpecifier.getText().replaceAll(/"|js"$/g, "") + "ts"));
    const { exportClause } = statement;
    if (exportClause === undefined || !ts.isNamedExports(exportClause)) return all;
    return all.filter((declaration) => exportClause.elements.some(({ name }) => name.text === nameOf(declaration)));
  });
}

/** Orders callable declarations first, then their options, then the rest in source order. */
function inReadingOrder(declarations: readonly Declaration[]): readonly Declaration[] {
  const main = declarations.find(ts.isFunctionDeclaration) ?? declarations.find(ts.isClassDeclaration);
  const options = declarations.find((declaration) => nameOf(declaration).endsWith("Options"));
  return [...new Set([main, options, ...declarations])].filter((declaration) => declaration !== undefined);
}

function isDeclaration(node: ts.Node): node is Declaration {
  const kinds = [ts.isFunctionDeclaration, ts.isClassDeclaration, ts.isInterfaceDeclaration, ts.isTypeAliasDeclaration];
  return kinds.some((isKind) => isKind(node));
}

const nameOf = (node: ts.NamedDeclaration | undefined) => node?.name?.getText() ?? "";

function blocksOf(declaration: Declaration): readonly string[] {
  const comment = commentOf(declaration);
  if (ts.isFunctionDeclaration(declaration)) return [fenced("ts", signatureOf(declaration)), comment];
  if (ts.isTypeAliasDeclaration(declaration))
    return [comment, fenced("ts", [declaration, ...privateTypesIn(declaration)].map(aliasText).join("\n"))];
  const bases = (declaration.heritageClauses ?? []).flatMap(({ types }) => types.map((type) => code(type.getText())));
  const opening = [comment, bases.length === 0 ? "" : `Extends ${bases.join(" and ")}.`].join(" ").trim();
  const members = [...declaration.members].filter((member) => !nameOf(member).startsWith("#"));
  if (!OPTIONS.test(nameOf(declaration)))
    return [
      opening,
      table(
        ["Member", "Meaning"],
        members.map((member) => [code(signatureOf(member)), commentOf(member)]),
      ),
    ];
  const options = members.filter((member) => ts.isPropertySignature(member)).map(optionRow);
  return [opening, table(["Option", "Type", "Default", "Meaning"], options)];
}

function optionRow(option: ts.PropertySignature): readonly string[] {
  const { meaning, usual } = defaultOf(commentOf(option));
  const type = oneLine(option.type?.getText() ?? "").replace(/ \| undefined$/, "");
  const fallback = option.questionToken === undefined ? "required" : usual;
  return [code(nameOf(option)), code(type.replace(/^\((\(.*)\)$/, "$1")), fallback, meaning];
}

/** Takes the sentence "Default: …" out of a comment. */
function defaultOf(comment: string): { readonly meaning: string; readonly usual: string } {
  const [sentence = "", usual = ""] = /(?:^| )Default: (.*?)\.(?= |$)/.exec(comment) ?? [];
  return { meaning: comment.replace(sentence, "").trim(), usual };
}

/** The text of a function or a member up to its body. */
function signatureOf(node: ts.Node): string {
  const body = node.getChildren().find((child) => ts.isBlock(child));
  const text = node.getText().slice(0, body === undefined ? undefined : body.getStart() - node.getStart());
  return oneLine(text).replaceAll(/^(export |override |async )+|;$/g, "");
}

/** Types and constants that a type alias uses, and that its file does not export. */
function privateTypesIn(alias: ts.TypeAliasDeclaration): readonly ts.Node[] {
  const used = new Set(alias.type.getText().match(/\w+/g));
  return alias
    .getSourceFile()
    .statements.filter((statement) => used.has(/^(?:type|const) (\w+)/.exec(statement.getText())?.[1] ?? ""));
}

const aliasText = (node: ts.Node) => node.getText().replace(/^export /, "");

/** The comment right above a declaration, with its tags as sentences. */
function commentOf(node: ts.Node): string {
  const comment = ts.getJSDocCommentsAndTags(node).findLast((found) => ts.isJSDoc(found));
  return (comment?.getText() ?? "")
    .replaceAll(/^\/\*\*|\*\/$|^ *\*(?!\/)/gm, "")
    .replaceAll(/\s+/g, " ")
    .replaceAll(/@param (\w+) (.*?)\.?(?= @| ?$)/g, "`$1` is $2.")
    .replaceAll(/@throws (.*?)\.?(?= @| ?$)/g, "Throws $1.")
    .trim();
}

const oneLine = (text: string) =>
  text
    .replaceAll(/\breadonly (?=[\w[]+\??:|\[\w+: string\])/g, "")
    .replaceAll(/\s+/g, " ")
    .replaceAll(/(?<=\() |, (?=\))/g, "")
    .trim();
