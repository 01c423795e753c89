/** `kontiki dev -f`: applies a production cluster's file to a small local cluster without authentication. */
import { forDevelopment, problemsText } from "../../tools/cluster-file/cluster-file.js";
import { loadClusterFiles, type LoadedFile } from "../../tools/cluster-file/load.js";
import { print } from "../../platform/host/process/args-env-stdio.js";
import { KafkaClient } from "../../client/cluster/kafka-client.js";
import { UserError, traceOf, UsageError } from "../../client/cluster/errors.js";
import { addresses } from "../../tools/common/parse-option-values.js";
import { note, printLine } from "../output/stderr-messages.js";
import { inWorld } from "../run-cluster-command.js";
import { applyFile } from "../../tools/apply/apply.js";
import { summaryOf } from "../command-runners/apply.js";
import { commandWording } from "../connect/error-messages.js";

const TIMEOUT_MS = 30_000;

interface FileAtStart {
  readonly hasFailed: boolean;
  /** Applies the file once the nodes are running. On failure, prints the error and stops the nodes. */
  apply(bootstrap: string, nodes: { readonly stopping: boolean; stop(): void }, then: () => void): void;
}

/** Reads the file before any node starts. @throws UsageError */
export function fileAtStart(
  paths: string | readonly string[],
  count: number,
  { hasRegistry = true } = {},
): FileAtStart {
  let leftOut = 0;
  const loaded = loadClusterFiles([paths].flat(), {
    isForThisBuild: true,
    select: (file) => {
      leftOut = file.users.length + file.acls.length;
      return forDevelopment(file, { nodes: count, hasLogins: false });
    },
  });
  const { path } = loaded;
  for (const one of loaded.notes) note(one);
  if (leftOut > 0) note(`skipping the users and ACLs in ${path}: this cluster does not authenticate clients`);
  if (loaded.problems.length > 0) throw new UsageError(problemsText(path, loaded.problems));
  if (!hasRegistry && loaded.subjects.length > 0)
    throw new UsageError(`the schemas in ${path} require a registry: remove --no-schemas`);
  const file = {
    hasFailed: false,
    apply: (...[bootstrap, nodes, then]: Parameters<FileAtStart["apply"]>) =>
      void applyAt(bootstrap, loaded).then(then, (error: unknown) => {
        if (nodes.stopping) return;
        printLine(`kontiki: ${error instanceof UserError ? error.message : traceOf(error)}`);
        file.hasFailed = true;
        nodes.stop();
      }),
  };
  return file;
}

async function applyAt(bootstrap: string, loaded: LoadedFile): Promise<void> {
  const { path } = loaded;
  const report = await inWorld(async ({ network, clock, random }) => {
    const client = await KafkaClient.connect(
      { network, clock, random, wording: commandWording(undefined) },
      addresses(bootstrap),
      TIMEOUT_MS,
    );
    return applyFile(client, loaded, {}).finally(() => client.close());
  });
  const summary = summaryOf(path, report);
  if (report.problems.length > 0)
    throw new UserError(
      `${problemsText(path, report.problems)}\n${summary}; change the file, or start without -f and use "kontiki apply"`,
    );
  print(`${report.outcome === "applied" ? `${path}: ` : ""}${summary}\n`);
}
