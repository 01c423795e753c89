/**
 * Applies the cluster file of `startTestCluster({ from })`. The cluster is new, so every resource in the file is
 * created directly through the controller, bypassing authentication.
 */
import { groupBy } from "../../platform/base/group-by.js";
import { errorMessage } from "../../platform/base/cross-realm-type-checks.js";
import { storedEntry } from "../../broker/server/quotas/stored-quotas.js";
import {
  type ClusterFile,
  forDevelopment,
  NOTHING,
  type Problem,
  problemsText,
} from "../../tools/cluster-file/cluster-file.js";
import { loadClusterFiles, type LoadedFile } from "../../tools/cluster-file/load.js";
import { located } from "../../tools/cluster-file/source-locations.js";
import { changeableName } from "../../tools/cluster-file/parse-settings.js";
import type { AdminCommand } from "../../controller/coordination/admin-command-types.js";
import { entryText, resourceText } from "../../protocol/security/acl/acl.js";
import { readOwner } from "../../protocol/security/quotas/alter-validation.js";
import { isSettled } from "./wait-until-stable.js";
import { protocolOf } from "./node-settings.js";
import type { SimulatedNodes } from "./simulated-nodes.js";
import { ClusterFileError } from "./validate-cluster-options.js";
import type { TestClusterOptions } from "./types.js";

const AUTHORIZER = { "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer" };

export interface FromFile {
  /** The options, extended with the file's users, an authorizer for its ACLs, and a registry for its schemas. */
  readonly options: TestClusterOptions;
  /** Creates the file's resources. The nodes must be running. */
  apply(nodes: SimulatedNodes): Promise<void>;
}

/**
 * Reads the cluster files. Explicit options take precedence over them.
 * @throws Error with the file and line
 */
export function readFrom(paths: string | readonly string[], options: TestClusterOptions): FromFile {
  const protocol = protocolOf(options);
  const select = (all: ClusterFile): ClusterFile => {
    const file = forDevelopment(all, { nodes: options.nodes ?? 1, hasLogins: protocol !== "PLAINTEXT" });
    const settings = Object.keys(options.settings ?? {}).map(changeableName);
    return {
      ...file,
      topics: file.topics.filter(({ name }) => !Object.hasOwn(options.topics ?? {}, name)),
      users: file.users.filter(({ name }) => protocol.startsWith("SASL_") && !Object.hasOwn(options.users ?? {}, name)),
      settings: file.settings.filter(({ name }) => !settings.includes(name)),
    };
  };
  const loaded = loadClusterFiles([paths].flat(), { select, isForThisBuild: true });
  const { path, file, passwords } = loaded;
  const problems = [
    ...loaded.problems,
    ...file.users
      .filter(({ password }) => password === null)
      .map(({ line, name }) =>
        located(loaded, { line, message: `user ${name} has no password: set one in the users option` }),
      ),
    ...(options.schemas === false ? (file.schemas ?? []) : [])
      .slice(0, 1)
      .map(({ line }) =>
        located(loaded, { line, message: "schemas require a registry: remove the option schemas: false" }),
      ),
  ];
  if (problems.length > 0) throw new ClusterFileError(problemsText(path, problems));
  for (const note of loaded.notes) options.log?.(JSON.stringify({ level: "warn", msg: `from: ${note}` }));
  return {
    options: {
      ...options,
      ...(loaded.subjects.length > 0 && { schemas: true }),
      ...(passwords.size > 0 && { users: { ...Object.fromEntries(passwords), ...options.users } }),
      ...(file.acls.length > 0 && { settings: { ...AUTHORIZER, ...options.settings } }),
    },
    apply: (nodes) => apply(nodes, loaded),
  };
}

async function apply(nodes: SimulatedNodes, loaded: LoadedFile): Promise<void> {
  const { path, file, subjects } = loaded;
  const fileError = (problems: readonly Problem[]) =>
    new ClusterFileError(
      problemsText(
        path,
        problems.map((problem) => located(loaded, problem)),
      ),
    );
  const create = async (part: ClusterFile) => {
    for (const [line, subject, command] of commandsOf(part))
      await nodes.admin(subject, command).catch((error: unknown) => {
        throw fileError([{ line, message: errorMessage(error) }]);
      });
    if (!(await nodes.until(() => isSettled(nodes)))) throw new ClusterFileError(nodes.trouble());
  };
  if (subjects.length === 0) return create(file);
  await create({ ...file, acls: [] }); // ACLs come last, because a deny rule could block schema registration
  const problems = await (await import("./register-initial-schemas.js")).registerSchemas(nodes, subjects);
  if (problems.length > 0) throw fileError(problems);
  await create({ ...NOTHING, acls: file.acls });
}

function* commandsOf(file: ClusterFile): Generator<readonly [line: number, subject: string, AdminCommand], void, void> {
  for (const { line, name, value } of file.settings) {
    if (value === null) continue;
    const resources = [{ type: "broker", name: "", operations: [{ name, op: "set", value }] }] as const;
    yield [line, "settings", { kind: "incremental-alter-configs", validateOnly: false, resources }];
  }
  for (const { line, name, partitions, replicas, config } of file.topics) {
    const configs = config.flatMap(({ name, value }) => (value === null ? [] : [{ name, value }]));
    const topic = { name, partitions: partitions ?? -1, replicationFactor: replicas ?? -1, assignments: [], configs };
    yield [line, `topic ${name}`, { kind: "create-topics", validateOnly: false, topics: [topic] }];
  }
  for (const { line, name, config } of file.groups) {
    const operations = config.flatMap(({ name, value }) =>
      value === null ? [] : [{ name, op: "set", value } as const],
    );
    const resources = [{ type: "group", name, operations }] as const;
    yield [line, `group ${name}`, { kind: "incremental-alter-configs", validateOnly: false, resources }];
  }
  for (const [name, rules] of groupBy(file.acls, ({ acl }) => resourceText(acl))) {
    const changes = rules.map(({ acl }) => ({ name: entryText(acl), value: "" }));
    yield [rules[0]?.line ?? 1, "acls", { kind: "alter-security", alterations: [{ type: "acl", name, changes }] }];
  }
  for (const { line, entity, values } of file.quotas) {
    const owner = readOwner(Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName })));
    const changes = [...values].flatMap(([name, value]) => (value === null ? [] : [{ name, value: String(value) }]));
    if (owner.ok && changes.length > 0)
      yield [line, "quotas", { kind: "alter-security", alterations: [{ ...storedEntry(owner.value), changes }] }];
  }
}
