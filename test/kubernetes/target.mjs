/** The cluster that the scenarios run on. Every kubectl and helm command is built here, and names its context. */
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { run, start } from "./processes.mjs";
import { HAS_PINNED_PROGRAMS, programPath } from "./programs.mjs";

const LAB = join(import.meta.dirname, "lab/lab");
/** The name is random, so that a run never uses or deletes the namespace of another. */
export const NAMESPACE = `kontiki-test-${randomBytes(3).toString("hex")}`;

/** The cluster that the user has named, as `{ context, kubeconfig }`, or null for the lab. */
let named = null;

export function useContext(context, kubeconfig) {
  named = { context, kubeconfig };
}

/** @returns the name of the kind cluster behind a context, or undefined */
export const kindClusterOf = (context) => /^kind-(.+)/.exec(context)?.[1];

/** @param program "kubectl", "helm3" or "helm4". @returns the words that start it for this cluster and namespace */
export function commandOf(program) {
  const namespace = `--namespace=${NAMESPACE}`;
  if (named === null) return [LAB, program, namespace];
  // Variables such as HELM_KUBEAPISERVER would override the context.
  const overrides = Object.keys(process.env).filter((name) => name.startsWith("HELM_KUBE"));
  return [
    ...(overrides.length > 0 ? ["env", ...overrides.flatMap((name) => ["-u", name])] : []),
    HAS_PINNED_PROGRAMS ? programPath(program) : program.replace(/\d$/, ""),
    `${program === "kubectl" ? "--context" : "--kube-context"}=${named.context}`,
    ...(named.kubeconfig === undefined ? [] : [`--kubeconfig=${named.kubeconfig}`]),
    namespace,
  ];
}

const runWords = ([command, ...args], options) => run(command, args, options);
export const kubectl = (args, options) => runWords([...commandOf("kubectl"), ...args], options);
/** The first word is "helm3" or "helm4". */
export const helm = ([program, ...args], options) => runWords([...commandOf(program), ...args], options);

export function lab(args, options) {
  if (named !== null) throw new Error(`"lab ${args[0]}" cannot run on ${named.context}: the scenario must set "needs"`);
  return run(LAB, args, options);
}

export const fault = (...args) => lab(["fault", ...args], { forMs: 120_000 });

/** Local programs run in the same network as kubectl, so that they reach its forwarded ports. */
const local = (words) => (named === null ? [LAB, "net", "--", ...words] : words);
export const runLocally = (words, options) => runWords(local(words), options);
export const startLocally = (words, env) => start(local(words), env);

/** @param source "image-archive" or "docker-image" */
export const loadIntoKind = (source, image) =>
  run("kind", ["load", source, image, "--name", kindClusterOf(named.context)], { forMs: 600_000 });

export const loadArchive = (archive) =>
  named === null ? lab(["load", archive], { forMs: 300_000 }) : loadIntoKind("image-archive", archive);
