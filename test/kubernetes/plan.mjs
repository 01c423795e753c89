/** Decides from the command line which scenarios run where, before any cluster is contacted. */
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { NEEDS, SCENARIOS } from "./scenarios/index.mjs";
import { kindClusterOf } from "./target.mjs";

export const USAGE = `usage: npm run test:kubernetes -- [OPTION...] [SCENARIO...]

  --context NAME      run on this cluster instead of the lab (or KONTIKI_KUBE_CONTEXT)
  --kubeconfig FILE   the file that defines the context, if it is not kubectl's default
  --image NAME:TAG    Kontiki's image for that cluster (or KONTIKI_KUBE_IMAGE); optional for kind
  --helm 3|4          Helm's major version; the default is 4
  --keep              stop at the first failure, and keep the namespace and the lab
  --json FILE         also write the results to this file
  --list              list the scenarios and what they need`;

function imageValues(image) {
  const [, repository, tag] = /^([^@\s,]+):([\w.-]+)$/.exec(image) ?? [];
  if (tag === undefined) throw new Error(`--image must be NAME:TAG, not "${image}"`);
  return { repository, tag, pullPolicy: "IfNotPresent" };
}

function checkTarget({ context, kubeconfig, image }, { isRoot, isLinux }) {
  if (context === "") throw new Error("--context is empty: the current context is never used, so name one");
  if (context === undefined) {
    if (kubeconfig !== undefined || image !== undefined)
      throw new Error("--kubeconfig and --image need --context NAME: the current context is never used");
    if (!isRoot || !isLinux)
      throw new Error(
        "the lab needs root on Linux. To use your own cluster, pass --context NAME or set KONTIKI_KUBE_CONTEXT",
      );
  } else if (image === undefined && (kindClusterOf(context) === undefined || !isLinux))
    throw new Error(
      `${context} needs an image: build deploy/Dockerfile, push it unless the cluster is kind, and pass --image NAME:TAG`,
    );
}

/** @returns the options, `names` to run and `omitted` names. @throws if anything that was requested cannot run */
export function planOf(args, env, host) {
  const { values: options, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      context: { type: "string", default: env.KONTIKI_KUBE_CONTEXT || undefined },
      kubeconfig: { type: "string" },
      image: { type: "string", default: env.KONTIKI_KUBE_IMAGE || undefined },
      helm: { type: "string", default: "4" },
      keep: { type: "boolean" },
      json: { type: "string" },
      list: { type: "boolean" },
      help: { type: "boolean" },
    },
  });
  if (options.list || options.help) return options;
  const { context, kubeconfig, image, helm } = options;
  const unknown = positionals.filter((name) => !Object.hasOwn(SCENARIOS, name));
  if (unknown.length > 0) throw new Error(`unknown scenario ${unknown.join(", ")}: --list shows them all`);
  if (helm !== "3" && helm !== "4") throw new Error(`--helm must be 3 or 4, not "${helm}"`);
  checkTarget(options, host);

  const canRun = (name) => {
    const { needs } = SCENARIOS[name];
    return context === undefined || needs === undefined || (needs === "images" && image === undefined);
  };
  const impossible = positionals.find((name) => !canRun(name));
  if (impossible !== undefined)
    throw new Error(
      `${impossible} cannot run on ${context}: it ${NEEDS[SCENARIOS[impossible].needs]}. ` +
        "Run it in the lab: as root, without a context or an image",
    );
  const wanted =
    positionals.length > 0 ? positionals : Object.keys(SCENARIOS).filter((name) => !SCENARIOS[name].isByName);
  return {
    ...options,
    kubeconfig: kubeconfig === undefined ? undefined : resolve(kubeconfig),
    image: image === undefined ? undefined : imageValues(image),
    names: wanted.filter(canRun),
    omitted: wanted.filter((name) => !canRun(name)),
  };
}
