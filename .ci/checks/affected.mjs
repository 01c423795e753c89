// Finds the test files that depend on changed files. It scans text: a compiler would take longer than the tests.
import { posix } from "node:path";

/** These apply to every test, although none imports them. */
const GLOBAL = /^(package-lock\.json|tsconfig\.json|test\/(vitest\.config|claim-ports|keep-logs)\.mts)$/;
/** These tests find the manual's pages by listing directories. */
const PAGE_TESTS = "test/project/docs/";
const SCRIPT = /\.([cm]?[jt]s|tsx)$/;
const TYPE_IMPORT = /^(?:import|export) type (?:\{[^}]*\}|[\w* ]+) from "[^"]+"/gm;
/** Prettier uses single quotes only for strings that contain double quotes, such as samples of code. */
const CODE_SAMPLE = /(?<=[\s[(])'[^'\n]*'/g;
const IMPORT = /(?<=\b(?:from |import |import\(|require\()")\.[^"]*/g;
const QUOTED_PATH = /(?<=")[\w./-]*\/[\w.-]*\w(?=\/?")/g;

export const isQuick = (test) => !/\.(smoke|slow|cluster|e2e)\.test\.ts$/.test(test);

/** Adds to a set everything that its members lead to. */
function closure(start, next) {
  const reached = new Set(start);
  for (const path of reached) for (const other of next(path)) reached.add(other);
  return reached;
}

/** Top-level directories are left out, or a test that names "src" or "test" would depend on every file. */
const withDirectories = (paths) => closure(paths, (path) => [posix.dirname(path)].filter((name) => name.includes("/")));

export class ImportGraph {
  #paths;
  /** For each file or directory, the files that import or name it. */
  #dependents = new Map();
  #usersOfBuild = [];

  /**
   * @param paths all files, relative to the repository, including deleted files that something may still import
   * @param read returns a file's text
   */
  constructor(paths, read) {
    this.#paths = withDirectories(paths);
    for (const path of new Set(paths)) if (SCRIPT.test(path)) this.#scan(path, read(path));
  }

  /** @returns the sorted test files that depend on any of these files */
  testsOf(changed) {
    const isGlobal = changed.some((path) => GLOBAL.test(path));
    const reached = isGlobal ? this.#paths : this.#dependentsOf(withDirectories(changed));
    const hasPage = changed.some((path) => path.endsWith(".md"));
    const isAffected = (path) => reached.has(path) || (hasPage && path.startsWith(PAGE_TESTS));
    return [...this.#paths].filter((path) => path.endsWith(".test.ts") && isAffected(path)).sort();
  }

  /** Other processes load dist/ in ways that a scan cannot follow, so only quick tests can do without a build. */
  needsBuild(tests) {
    const reached = this.#dependentsOf(this.#usersOfBuild);
    return tests.some((test) => !isQuick(test) || reached.has(test));
  }

  #dependentsOf(paths) {
    return closure(paths, (path) => this.#dependents.get(path) ?? []);
  }

  #link(dependency, dependent) {
    this.#dependents.set(dependency, (this.#dependents.get(dependency) ?? new Set()).add(dependent));
  }

  /** Tests also depend on the scripts, fixtures and built modules whose paths they contain. */
  #scan(path, text) {
    const isTest = path.startsWith("test/");
    const code = text.replace(TYPE_IMPORT, "").replace(CODE_SAMPLE, "");
    for (const name of code.match(isTest ? QUOTED_PATH : IMPORT) ?? []) {
      if (name.startsWith("src/")) continue; // a rule about the source tree, not a module that is loaded
      const targets = [posix.join(posix.dirname(path), name), ...(name.startsWith("..") ? [] : [name])];
      if (targets.some((target) => /^dist(\/|$)/.test(target))) this.#usersOfBuild.push(path);
      const found = targets.flatMap(sourcesOf).find((target) => this.#paths.has(target));
      if (found !== undefined) this.#link(found, path);
    }
  }
}

/** An import names the compiler's output, and so does a path in dist/. */
function sourcesOf(target) {
  const path = target.replace(/^dist\//, "src/");
  return [path, path.replace(/\.(m?)js$/, ".$1ts"), path.replace(/\.js$/, ".tsx")];
}
