/**
 * Parses and merges the documents of all input files. An error skips only the affected entry, so one run reports all
 * errors.
 */
import { groupBy } from "../../platform/base/group-by.js";
import { someNames } from "../../platform/format/lists.js";
import type { ClusterFile, Problem, WantedUser } from "./cluster-file.js";
import type { Collect } from "./yaml-field-accessors.js";
import { type Finding, isResource, ONLY_STRIMZI, readResource, secretValue } from "./parse-kubernetes-resources.js";
import { type Agree, agreement, collisions, mergeDocuments } from "./merge.js";
import { locationText, startOf } from "./source-locations.js";
import { readSections, SECTIONS } from "./parse-document-sections.js";
import type { SchemaEntry } from "./schemas/desired-schemas.js";
import { attempt, Mistake, parseDocuments } from "./yaml.js";

export interface Source {
  /** The file name shown in messages. */
  readonly name: string;
  /** The path that was actually read, which can differ from `name` in a mounted volume. */
  readonly path?: string;
  readonly content: Uint8Array | { readonly wrong: string };
  /** Resolves paths that appear in the file. If omitted, paths are used as written. */
  readonly resolve?: (path: string) => string;
}

export interface Reading {
  /** Excludes the entries that have errors. */
  readonly file: ClusterFile;
  readonly problems: readonly Problem[];
  /** Messages about skipped documents. */
  readonly notes: readonly string[];
  /** The skipped documents that might declare topics. */
  readonly unread: readonly string[];
}

type FindingOf<Is extends Finding["is"]> = Extract<Finding, { readonly is: Is }>;

export function readSources(sources: readonly Source[]): Reading {
  const files = sources.map(({ name }) => name);
  const problems: Problem[] = [];
  const collect: Collect = (subject, read) => {
    const result = attempt(read);
    if (!(result instanceof Mistake)) return result;
    const advice = /\$\{\w+\}/.test(result.message) ? "; variables are not expanded" : "";
    problems.push({ line: result.line, message: `${subject}${result.message}${advice}` });
    return [];
  };
  const findings = sources.flatMap((source, i) => collect("", () => readSource(source, startOf(i), collect)));
  const all = <Is extends Finding["is"]>(is: Is) => findings.filter((one): one is FindingOf<Is> => one.is === is);

  const agree = agreement(files, problems);
  const documents = all("wanted").map(({ file }) => file);
  const merged = mergeDocuments(documents, agree);
  const clusters = [...groupBy(all("cluster"), ({ value }) => value).values()].flatMap((same) => same.slice(0, 1));
  agree("all resources must belong to one cluster; the label strimzi.io/cluster", clusters);
  const secrets = groupBy(all("secret"), ({ name }) => name);
  const users = merged.users.map((user) =>
    withSecret(user, secrets.get(user.secret?.name ?? "") ?? [], agree, collect),
  );

  const used = new Set(users.map(({ secret }) => secret?.name));
  const unused = all("secret").filter(({ name }) => !used.has(name));
  const skipped = [
    ...all("skipped"),
    ...unused.map(({ line, name }) => ({
      line,
      what: `Secret ${name}`,
      why: "not referenced as the password of any KafkaUser",
    })),
  ];
  const named = ({ what, line }: { what: string; line: number }) => `${what} (${locationText(files, line)})`;
  if (documents.length + problems.length === 0)
    problems.push({ line: null, message: "nothing to apply: found no KafkaTopic, KafkaUser or cluster file section" });
  return {
    file: { ...merged, users },
    problems: [...problems, ...collisions(merged.topics, files)],
    notes: [...groupBy(skipped, ({ why }) => why)].map(
      ([why, same]) => `skipped ${someNames(same.map(named))}: ${why}`,
    ),
    unread: all("skipped").flatMap((one) => (one.mayHaveTopics ? named(one) : [])),
  };
}

function readSource({ name, content, resolve = (path) => path }: Source, start: number, collect: Collect) {
  if ("wrong" in content) throw new Mistake(start, content.wrong);
  const trees = parseDocuments(content, start);
  if (trees.length === 0) throw new Mistake(start + 1, `the file is empty; expected any of ${SECTIONS.join(", ")}`);
  const resolved = (user: WantedUser): WantedUser =>
    user.password?.from === "file" ? { ...user, password: { from: "file", text: resolve(user.password.text) } } : user;
  const resolvedSchema = (entry: SchemaEntry): SchemaEntry =>
    entry.source !== null && "file" in entry.source
      ? { ...entry, source: { file: resolve(entry.source.file) } }
      : entry;
  return trees.flatMap((tree) =>
    collect("", (): readonly Finding[] => {
      if (isResource(tree)) return readResource(tree, collect);
      // A Kustomization may omit `kind`, and may reference files in other directories.
      if (/(^|[\\/])kustomization\.ya?ml$/.test(name))
        return [{ is: "skipped", line: tree.line, what: "Kustomization", why: ONLY_STRIMZI, mayHaveTopics: true }];
      const file = readSections(tree, collect);
      const schemas = file.schemas && { schemas: file.schemas.map(resolvedSchema) };
      return [{ is: "wanted", line: tree.line, file: { ...file, users: file.users.map(resolved), ...schemas } }];
    }),
  );
}

/** A password under `users` takes precedence over the Secret. */
function withSecret(user: WantedUser, named: readonly FindingOf<"secret">[], agree: Agree, collect: Collect) {
  const { secret } = user;
  if (secret === undefined || user.password !== null) return user;
  const subject = `Secret ${secret.name}: `;
  const values = named
    .filter(({ namespace }) => namespace === null || secret.namespace === null || namespace === secret.namespace)
    .flatMap(({ line, tree }) => collect(subject, () => [{ line, value: secretValue(tree, secret) }]));
  const text = agree(`${subject}${secret.key}`, values, { text: null })?.value;
  return text === undefined ? user : { ...user, password: { from: "text", text } as const };
}
