/**
 * The architecture rules (docs/internals/architecture.md). Each rule is a function from source files to a list of
 * violations.
 */
import typescript from "typescript";
import {
  classifyLines,
  globalsUsed,
  type Import,
  importsOf,
  moduleOf,
  packageOf,
  type Source,
  walk,
} from "./source.js";

// Vitest resolves each use of an import through a proxy, which is too slow for every node of every file.
import ts = typescript;

/** The ten top-level directories of src/. Each may import only from directories earlier in this list. */
export const FOLDERS: readonly string[] = [
  "platform",
  "protocol",
  "client",
  "controller",
  "broker",
  "node",
  "tools",
  "console",
  "testing",
  "cli",
];

const PLAIN = ["platform/base", "platform/format"];
const WORLD = [...PLAIN, "platform/world"];
const WIRE = [...WORLD, "protocol/wire"];
const [HOST, RECORDS, SECURITY, REPORTS] = [
  "platform/host",
  "protocol/records",
  "protocol/security",
  "protocol/reports",
];
const SCHEMAS = "protocol/schemas";
const CLIENT = ["client/connection", "client/cluster", "client/admin", "client/producer"];
const REGISTRY_CLIENT = [SCHEMAS, "client/schemas"];
const METADATA = ["controller/metadata", "controller/coordination"];
const COORDINATORS = [...METADATA, "controller/raft", "controller/quorum", "controller/zookeeper"];
const REPLICAS = [...METADATA, "broker/log", "broker/replication"];
const BROKER = [
  ...REPLICAS,
  "broker/tier",
  "broker/shards",
  "broker/transactions",
  "broker/share",
  "broker/groups",
  "broker/schemas",
  "broker/server",
];

/** What each subdirectory may import besides itself. Any other import is forbidden. */
export const INWARD: { readonly [part: string]: readonly string[] } = {
  "platform/base": [],
  "platform/format": ["platform/base"],
  "platform/world": PLAIN,
  "platform/host": WORLD,

  "protocol/wire": PLAIN,
  "protocol/records": [...WIRE, SCHEMAS],
  "protocol/security": WIRE,
  "protocol/schemas": [...WIRE, SECURITY],
  "protocol/reports": PLAIN, // types only: the data that commands, the console's server and its page exchange

  "client/connection": [...WIRE, SECURITY], // the client side of Kafka's protocol, without broker code
  "client/cluster": [...WIRE, SECURITY, REPORTS, "client/connection"],
  "client/admin": [...WIRE, RECORDS, SECURITY, REPORTS, "client/connection", "client/cluster"],
  "client/producer": [...WIRE, RECORDS, SECURITY, "client/connection", "client/cluster", "client/admin"],
  "client/schemas": [...WIRE, SECURITY, SCHEMAS, "client/connection", "client/cluster"],
  "client/queue": [...WIRE, RECORDS, SECURITY, ...CLIENT],

  "controller/raft": [...WORLD, REPORTS], // independent of topics
  "controller/metadata": WIRE,
  // excludes raft, so that it works with other coordinators
  "controller/coordination": [...WIRE, REPORTS, "controller/metadata"],
  "controller/quorum": [...WIRE, REPORTS, ...METADATA, "controller/raft"],
  "controller/zookeeper": [...WIRE, REPORTS, ...METADATA, "controller/raft"],

  "broker/log": [...WIRE, RECORDS], // independent of replicas
  "broker/replication": [...WIRE, RECORDS, "client/connection", ...METADATA, "broker/log"],
  "broker/tier": [...WIRE, RECORDS, ...REPLICAS],
  "broker/shards": [...WIRE, RECORDS, ...REPLICAS],
  "broker/transactions": [...WIRE, ...REPLICAS, "broker/shards"],
  "broker/share": [...WIRE, RECORDS, ...REPLICAS, "broker/shards"],
  "broker/groups": [...WIRE, REPORTS, ...REPLICAS, "broker/shards", "broker/share"],
  "broker/schemas": [...WIRE, RECORDS, SECURITY, SCHEMAS, ...REPLICAS, "broker/shards"],
  "broker/server": [...WIRE, RECORDS, SECURITY, SCHEMAS, REPORTS, ...BROKER.filter((part) => part !== "broker/log")],

  "node/metrics": [
    ...[...WIRE, RECORDS, REPORTS, "controller/raft", "controller/quorum"],
    ...BROKER.filter((part) => part !== "broker/shards"),
  ],
  node: [
    ...WIRE,
    HOST,
    RECORDS,
    SECURITY,
    SCHEMAS,
    REPORTS,
    "client/connection",
    ...COORDINATORS,
    ...BROKER,
    "node/metrics",
  ],

  // The definition file that `kontiki apply` reads.
  "tools/cluster-file": [...PLAIN, HOST, SECURITY, "client/cluster", ...REGISTRY_CLIENT, "controller/metadata", "node"],
  // Reads Kafka's files and writes a node's files while both are stopped. Only commands import it.
  "tools/takeover": [...WIRE, HOST, RECORDS, SECURITY, SCHEMAS, REPORTS, ...COORDINATORS, ...BROKER, "node", "tools"],
  tools: [...WIRE, HOST, RECORDS, SECURITY, REPORTS, ...CLIENT, ...REGISTRY_CLIENT, "node", "tools/cluster-file"],

  "console/drawings": [...PLAIN, REPORTS],
  "console/page": [...PLAIN, REPORTS, "console/drawings"], // runs in a browser
  // A cluster client that runs on its own thread, so nothing imports it.
  "console/server": [...WIRE, HOST, SECURITY, REPORTS, ...CLIENT, ...REGISTRY_CLIENT, "node", "tools"],

  "testing/sim-host": WIRE, // the simulated counterpart of host/; needs the protocol only for frame sizes
  // The simulator inspects every component.
  "testing/simulator": [
    ...WIRE,
    RECORDS,
    SCHEMAS,
    REPORTS,
    "client/connection",
    ...COORDINATORS,
    ...BROKER,
    "node",
    ...["client/cluster", "client/admin", "client/producer", "tools"], // to run the real `kontiki tier restore`
    "testing/sim-host",
  ],
  // A cluster inside a test: simulated machines, real clients.
  "testing/kit": [
    ...[...WIRE, HOST, RECORDS, SECURITY, SCHEMAS, "controller/quorum", ...BROKER, "node", "tools/cluster-file"],
    ...["client/schemas", "testing/sim-host", "testing/simulator"],
  ],
  // Comparisons and demonstrations.
  "testing/lab": [
    ...WIRE,
    HOST,
    RECORDS,
    REPORTS,
    "client/connection",
    ...METADATA,
    "controller/zookeeper",
    "node",
    "console/drawings",
  ],

  cli: [
    ...[
      ...WIRE,
      HOST,
      RECORDS,
      SECURITY,
      REPORTS,
      ...CLIENT,
      ...REGISTRY_CLIENT,
      "node",
      "tools",
      "tools/cluster-file",
      "tools/takeover",
      "console/drawings",
    ],
    ...["testing/simulator", "testing/kit", "testing/lab"],
  ],
};

/**
 * The only file in sim-host/ that may access the real environment. It runs the simulation between real macrotasks, and
 * makes the globals throw while the simulation runs.
 */
export const SIM_OUTSIDE = "src/testing/sim-host/deterministic-event-loop.ts";

/** Files that may access the real environment. */
const isHost = (path: string) => path.startsWith("src/platform/host/") || path === SIM_OUTSIDE;

/** The page runs in a browser and may use its APIs. */
const isPage = (path: string) => path.startsWith("src/console/page/");

/** @returns the path's key in INWARD, or null for src/main.ts and the entry points, which may import everything */
export function folderOf(path: string): string | null {
  const [, folder, inner] = /^src\/([^/]+)\/(?:([^/]+)\/)?/.exec(path) ?? [];
  if (folder === undefined) return null;
  return `${folder}/${inner}` in INWARD ? `${folder}/${inner}` : folder;
}

export function checkDirections(sources: readonly Source[]): string[] {
  const complaints: string[] = [];
  for (const one of sources.flatMap(importsOf)) {
    const [from, to] = [folderOf(one.from), folderOf(one.module)];
    if (from === null || !one.module.startsWith("src/")) continue;
    const allowed = INWARD[from];
    if (allowed === undefined) complaints.push(`${one.from}: the folder ${from} has no place in the order`);
    else if (to === null || (to !== from && !allowed.includes(to)))
      complaints.push(`${one.from} imports ${one.module}, which points outward`);
  }
  return complaints;
}

/**
 * Code that may use Kafka message types: brokers and all clients. The rest of the server uses protocol-independent
 * types.
 */
const SPEAKS_KAFKA = [
  "src/protocol/wire/",
  "src/client/",
  "src/broker/server/",
  "src/broker/replication/follower/fetch-messages.ts",
  "src/broker/replication/follower/replica-client.ts",
  "src/node/identify-advertised-server.ts", // a client of other brokers
  // Tools use client/admin, except where they transfer raw batches.
  "src/tools/perf/",
  "src/tools/copy/fetch-and-append-requests.ts",
  "src/tools/records/",
  "src/tools/console-views/records/",
  "src/tools/takeover/kraft/metadata-record.ts", // Kafka's KRaft metadata records
  "src/testing/simulator/",
  "src/testing/kit/",
  "src/testing/lab/",
];

export function checkSpeakers(sources: readonly Source[]): string[] {
  return messageImports(sources)
    .filter(({ from }) => !SPEAKS_KAFKA.some((speaker) => from.startsWith(speaker)))
    .map(({ from, module }) => `${from} imports ${module}: messages begin and end in broker/`);
}

const PRINTS = /^(print|printBytes|printError|overwriteLine|standardInput|exit)$/;

/** A tool returns its results without printing. Its caller (the command line, the console or a test) displays them. */
export function checkSilence(sources: readonly Source[]): string[] {
  return sources
    .filter(({ path }) => /^src\/(tools|client)\//.test(path))
    .flatMap(importsOf)
    .filter(({ module }) => module.startsWith("src/platform/host/"))
    .flatMap(({ from, names }) => names.filter((name) => PRINTS.test(name)).map((name) => `${from} takes ${name}`));
}

/** Returns the entries of SPEAKS_KAFKA that are unnecessary because they import no message type. */
export function silentSpeakers(sources: readonly Source[]): readonly string[] {
  const imports = messageImports(sources);
  return SPEAKS_KAFKA.filter((speaker) => !imports.some(({ from }) => from.startsWith(speaker)));
}

function messageImports(sources: readonly Source[]) {
  return sources
    .flatMap(importsOf)
    .filter(
      ({ from, module }) =>
        module.startsWith("src/protocol/wire/messages/") ||
        (from.startsWith("src/tools/") && module.startsWith("src/protocol/wire/internal/")),
    );
}

/** Finds import cycles between files, including cycles through type-only imports. */
export function checkCycles(sources: readonly Source[]): string[] {
  const edges = new Map(sources.map((file) => [moduleOf(file), importsOf(file).map(({ module }) => module)]));
  const state = new Map<string, "open" | "done">();
  const complaints: string[] = [];
  const visit = (path: string, trail: readonly string[]) => {
    if (state.get(path) === "done" || !edges.has(path)) return;
    if (state.get(path) === "open")
      return void complaints.push([...trail.slice(trail.indexOf(path)), path].join(" → "));
    state.set(path, "open");
    for (const to of edges.get(path) ?? []) visit(to, [...trail, path]);
    state.set(path, "done");
  };
  for (const file of sources) visit(moduleOf(file), []);
  return complaints;
}

/** Finds the files in the `without` directories that `from` loads at run time, including `from` itself. */
export function checkReach(sources: readonly Source[], from: string, without: readonly string[]): string[] {
  const files = new Map(sources.map((file) => [file.path, file]));
  const reached = new Set([from]);
  for (const path of reached) {
    const file = files.get(path);
    if (file !== undefined) for (const one of importsOf(file)) if (!one.typesOnly) reached.add(one.module);
  }
  return [...reached]
    .filter((path) => without.includes(folderOf(path) ?? ""))
    .map((path) => `${from} cannot do without ${path}`);
}

/** Code that issues metadata positions and broker epochs, and the test tools that inspect it. */
const KNOWS_ORDER = /^src\/(controller\/(quorum|zookeeper|metadata)|testing\/(simulator|kit))\//;
const OPAQUE = /(^|\.)(\w*[bB]rokerEpoch|replicaEpoch|image\.position)$/;
const ORDERING = new Set([
  ts.SyntaxKind.LessThanToken,
  ts.SyntaxKind.LessThanEqualsToken,
  ts.SyntaxKind.GreaterThanToken,
  ts.SyntaxKind.GreaterThanEqualsToken,
]);

/**
 * Metadata positions and broker epochs are opaque outside the coordinator that issued them, so other code may not
 * compare their order.
 */
export function checkOpaque(sources: readonly Source[]): string[] {
  const complaints: string[] = [];
  for (const file of sources) {
    if (KNOWS_ORDER.test(file.path)) continue;
    walk(file.tree, (node) => {
      if (!ts.isBinaryExpression(node) || !ORDERING.has(node.operatorToken.kind)) return;
      const operand = [node.left, node.right].map((one) => one.getText()).find((text) => OPAQUE.test(text));
      if (operand !== undefined)
        complaints.push(
          `${file.path}:${lineOf(file, node)} puts ${operand} in an order, which only its coordinator may`,
        );
    });
  }
  return complaints;
}

const PURE_MODULES: { readonly [module: string]: RegExp } = {
  "node:crypto":
    /^(createHash|createHmac|timingSafeEqual|Hash|pbkdf2Sync|createPublicKey|createPrivateKey|X509Certificate|verify|KeyObject)$/,
  "node:zlib": /^([a-zA-Z]+Sync|constants|crc32)$/,
  "node:buffer": /^(Buffer|constants)$/,
  "node:util": /^(TextDecoder|TextEncoder)$/,
};

/** Outside host/, only pure functions of Node's built-in modules may be imported. */
export function checkModules(sources: readonly Source[]): string[] {
  const complaints: string[] = [];
  for (const file of sources) {
    if (isHost(file.path)) continue;
    for (const one of importsOf(file)) {
      if (one.module.startsWith("(")) complaints.push(`${file.path} imports ${one.module}`);
      if (!one.module.startsWith("node:")) continue;
      const pure = PURE_MODULES[one.module];
      if (pure === undefined) complaints.push(`${file.path} imports ${one.module}, which only host/ may`);
      else
        complaints.push(
          ...namesTaken(file, one)
            .filter((name) => !pure.test(name))
            .map((name) => `${file.path} takes ${name} of ${one.module}, which only host/ may`),
        );
    }
  }
  return complaints;
}

/**
 * Returns the imported names. For `import * as zlib`, `import zlib` and `require`, these are the properties that the
 * file reads.
 */
function namesTaken(file: Source, one: Import): readonly string[] {
  if (one.names.length > 0) return one.names;
  const aliases = new Set<string>();
  const names: string[] = [];
  walk(file.tree, (node) => {
    if (
      ts.isImportDeclaration(node) &&
      ts.isStringLiteral(node.moduleSpecifier) &&
      `node:${node.moduleSpecifier.text.replace(/^node:/, "")}` === one.module
    ) {
      const bindings = node.importClause?.namedBindings;
      if (bindings !== undefined && ts.isNamespaceImport(bindings)) aliases.add(bindings.name.text);
      if (node.importClause?.name !== undefined) aliases.add(node.importClause.name.text);
    }
  });
  walk(file.tree, (node) => {
    if (ts.isPropertyAccessExpression(node) && ts.isIdentifier(node.expression) && aliases.has(node.expression.text))
      names.push(node.name.text);
  });
  return aliases.size === 0 ? ["(the whole module)"] : names;
}

const GLOBALS = new Set([
  "setTimeout",
  "setInterval",
  "setImmediate",
  "clearTimeout",
  "clearInterval",
  "clearImmediate",
  "queueMicrotask",
  "process",
  "performance",
  "Date",
  "Math",
  "crypto",
  "console",
  "fetch",
  "WebSocket",
  "Worker",
  "MessageChannel",
  "BroadcastChannel",
  "WeakRef",
  "FinalizationRegistry",
  "globalThis",
  "global",
  "Intl",
  "Atomics",
  "eval",
  "Function",
]);
/**
 * The only file that compiles code at run time. The code is generated solely from declarations, and receives its
 * dependencies as named arguments.
 */
const MAKES_CODE = "src/protocol/wire/generated-code.ts";
const NOT_IN_PAGE = /^(eval|Function|process|global|setImmediate|clearImmediate)$/;
const LOCALE = /^(toLocale\w+|localeCompare)$/;

/**
 * Finds globals that access or depend on the real environment. Pure uses are allowed: `Math.max`, `new Date(wallMs)`,
 * `Date.UTC`.
 */
export function checkGlobals(sources: readonly Source[]): string[] {
  const complaints: string[] = [];
  for (const file of sources) {
    if (isHost(file.path)) continue;
    for (const { name, node } of globalsUsed(file, GLOBALS)) {
      const use = node.parent;
      const property = ts.isPropertyAccessExpression(use) ? use.name.text : null;
      if (name === "Function" && file.path === MAKES_CODE) continue;
      if (isPage(file.path) && !NOT_IN_PAGE.test(name)) continue;
      if (name === "Math" && property !== "random" && property !== null) continue;
      if (
        name === "Date" &&
        (property === "UTC" || property === "parse" || (ts.isNewExpression(use) && (use.arguments?.length ?? 0) > 0))
      )
        continue;
      complaints.push(`${file.path}:${lineOf(file, node)} uses ${name}${property === null ? "" : `.${property}`}`);
    }
    walk(file.tree, (node) => {
      if (!isPage(file.path) && ts.isPropertyAccessExpression(node) && LOCALE.test(node.name.text))
        complaints.push(`${file.path}:${lineOf(file, node)} uses ${node.name.text}, which differs between machines`);
    });
  }
  return complaints;
}

const BUILT_IN_CLASS =
  /^(\w*Error|Promise|Object|Function|Array|Map|Set|Date|RegExp|DataView|Buffer|\w*ArrayBuffer|\w+\d\w*Array)$/;

/** `instanceof` on a built-in class is false for a value from another VM context, as under Jest. */
export function checkInstanceOf(sources: readonly Source[]): string[] {
  return sources
    .filter((file) => file.path !== "src/platform/base/cross-realm-type-checks.ts" && !isPage(file.path))
    .flatMap((file) =>
      globalsUsed(file, { has: (name) => BUILT_IN_CLASS.test(name) })
        .filter(({ node }) => ts.isBinaryExpression(node.parent) && node.parent.right === node)
        .filter(({ node }) => node.parent.getChildAt(1).kind === ts.SyntaxKind.InstanceOfKeyword)
        .map(
          ({ name, node }) =>
            `${file.path}:${lineOf(file, node)} uses instanceof ${name}: see base/cross-realm-type-checks.ts`,
        ),
    );
}

const MAKES_MARKUP =
  /^(innerHTML|outerHTML|dangerouslySetInnerHTML|insertAdjacentHTML|setHTMLUnsafe|createContextualFragment|DOMParser|srcdoc)$/i;

/** The page may use no API that turns text into markup, so records and names are always rendered as text. */
export function checkMarkup(sources: readonly Source[]): string[] {
  const complaints: string[] = [];
  for (const file of sources) {
    if (!isPage(file.path)) continue;
    walk(file.tree, (node) => {
      if ((ts.isIdentifier(node) || ts.isStringLiteral(node)) && MAKES_MARKUP.test(node.text))
        complaints.push(`${file.path}:${lineOf(file, node)} uses ${node.text}, which makes markup of text`);
    });
  }
  return complaints;
}

const FAKED = /^((set|clear)(Timeout|Interval|Immediate)|queueMicrotask|performance)$/;

/** Timers must be imported from host/real-timers.ts, because a test may fake the global timers. */
export function checkTimers(sources: readonly Source[]): string[] {
  return sources
    .filter((file) => file.path.startsWith("src/platform/host/") && file.path !== "src/platform/host/real-timers.ts")
    .flatMap((file) =>
      [
        ...globalsUsed(file, { has: (name) => FAKED.test(name) }).map(({ name }) => name),
        ...importsOf(file).flatMap(({ module }) => (module.startsWith("node:timers") ? [module] : [])),
        ...(file.text.match(/\b(process\.nextTick|performance\.now)\(/g) ?? []),
      ].map((name) => `${file.path} uses ${name}, which a test may have faked: see host/real-timers.ts`),
    );
}

const COLLECTIONS = new Set(["Map", "Set", "WeakMap", "WeakSet", "Array"]);

/** Module-level state outside host/: two nodes in one process would share it. Tables are fine when their type is read-only. */
export function checkModuleState(sources: readonly Source[]): string[] {
  const complaints: string[] = [];
  for (const file of sources) {
    if (isHost(file.path)) continue;
    for (const statement of file.tree.statements) {
      if (ts.isClassDeclaration(statement)) {
        for (const member of statement.members) {
          const kinds = ts.canHaveModifiers(member) ? (ts.getModifiers(member) ?? []).map((one) => one.kind) : [];
          if (
            ts.isPropertyDeclaration(member) &&
            kinds.includes(ts.SyntaxKind.StaticKeyword) &&
            !kinds.includes(ts.SyntaxKind.ReadonlyKeyword)
          )
            complaints.push(`${file.path}:${lineOf(file, member)} has a static property that can change`);
        }
      }
      if (
        !ts.isVariableStatement(statement) ||
        statement.modifiers?.some((one) => one.kind === ts.SyntaxKind.DeclareKeyword) === true
      )
        continue;
      if ((statement.declarationList.flags & ts.NodeFlags.Const) === 0)
        complaints.push(`${file.path}:${lineOf(file, statement)} has a module-level variable`);
      for (const declaration of statement.declarationList.declarations) {
        if (isMutableCollection(declaration))
          complaints.push(
            `${file.path}:${lineOf(file, declaration)} has a module-level collection that can change; give it a read-only type`,
          );
      }
    }
  }
  return complaints;
}

function isMutableCollection(declaration: ts.VariableDeclaration): boolean {
  const value = declaration.initializer;
  const type = declaration.type?.getText() ?? "";
  if (value === undefined || /^(Readonly\w*<|readonly |\{ readonly )/.test(type)) return false;
  // a named type is trusted to be read-only
  if (ts.isArrayLiteralExpression(value)) return type === "" || /\[\]$|^(Array|Map|Set)</.test(type);
  if (ts.isObjectLiteralExpression(value)) return value.properties.length === 0;
  return ts.isNewExpression(value) && ts.isIdentifier(value.expression) && COLLECTIONS.has(value.expression.text);
}

/**
 * Each third-party package may be imported only by its listed files. A path that ends in `/` covers a whole directory.
 */
export function checkPackages(
  sources: readonly Source[],
  homes: { readonly [name: string]: readonly string[] },
): string[] {
  return sources.flatMap(importsOf).flatMap((one) => {
    const name = packageOf(one.module);
    if (name === null) return [];
    return homes[name]?.some((home) => (home.endsWith("/") ? one.from.startsWith(home) : one.from === home)) === true
      ? []
      : [`${one.from} imports the package ${name}, which lives behind ${homes[name]?.join(" and ") ?? "no file yet"}`];
  });
}

/**
 * Comment-only lines do not count, so that the limit never discourages an explanation.
 * @param grown files that already exceed the limit and may not grow further
 */
export function checkLengths(
  sources: readonly Source[],
  mostLines: number,
  grown: { readonly [path: string]: number },
): string[] {
  return sources.flatMap((file) => {
    const limit = grown[file.path] ?? mostLines;
    if (file.text.split("\n").length <= limit) return [];
    const lines = classifyLines(file).filter((line) => line.hasCode || !line.hasComment).length;
    return lines > limit
      ? [`${file.path} has ${lines} lines excluding comments, and the limit is ${limit}: split the file`]
      : [];
  });
}

/** Prettier wraps code but not comments. */
export function checkCommentWidths(sources: readonly Source[], maxColumns: number): string[] {
  return sources
    .filter((file) => file.text.split("\n").some((line) => line.length > maxColumns))
    .flatMap((file) =>
      classifyLines(file)
        .filter((line) => line.hasComment && line.text.length > maxColumns)
        .map((line) => `${file.path}:${line.number}: wrap the comment at ${maxColumns} columns`),
    );
}

function lineOf(file: Source, node: ts.Node): number {
  return file.tree.getLineAndCharacterOfPosition(node.getStart()).line + 1;
}
