/** What a pod may ask for under Pod Security "restricted", and what ours hold beyond it. @see https://kubernetes.io/docs/concepts/security/pod-security-standards/ */
const VOLUMES = new Set([
  "configMap",
  "csi",
  "downwardAPI",
  "emptyDir",
  "ephemeral",
  "persistentVolumeClaim",
  "projected",
  "secret",
]);

/** Metadata and spec of the pod that an object makes; null where it makes none. */
export function templateOf(object) {
  if (object.kind === "Pod") return object;
  return (object.spec?.jobTemplate ?? object).spec?.template ?? null;
}

export const podOf = (object) => templateOf(object)?.spec ?? null;

/** @returns what is wrong, a line each */
export function violations(pod) {
  const wrong = [];
  const must = (holds, what) => holds || wrong.push(what);
  must(!pod.hostNetwork && !pod.hostPID && !pod.hostIPC, "shares a namespace with its machine");
  must(pod.securityContext?.runAsNonRoot === true && pod.securityContext.runAsUser === 10001, "may run as root");
  must(pod.securityContext?.seccompProfile?.type === "RuntimeDefault", "has no seccomp profile");
  must(pod.automountServiceAccountToken === false, "is given a token");
  must(pod.enableServiceLinks === false, "has a variable for each service");
  for (const { name, ...volume } of pod.volumes ?? [])
    must(
      Object.keys(volume).every((kind) => VOLUMES.has(kind)),
      `volume ${name} is of a forbidden kind`,
    );
  for (const one of [...(pod.initContainers ?? []), ...pod.containers]) {
    const context = one.securityContext ?? {};
    must(context.allowPrivilegeEscalation === false && context.privileged !== true, `${one.name} may gain privileges`);
    must(JSON.stringify(context.capabilities) === '{"drop":["ALL"]}', `${one.name} keeps capabilities`);
    must(context.readOnlyRootFilesystem === true, `${one.name} may write to its image`);
    must(
      (one.ports ?? []).every((port) => port.hostPort === undefined),
      `${one.name} takes a port of its machine`,
    );
  }
  return wrong;
}

/** Every list of words that is run in a container: by the pod, its probes and its hooks. */
export function commandsOf(pod) {
  return [...(pod.initContainers ?? []), ...pod.containers].flatMap((one) => {
    const hooks = [
      one.lifecycle?.preStop,
      one.lifecycle?.postStart,
      one.startupProbe,
      one.livenessProbe,
      one.readinessProbe,
    ].flatMap((hook) => hook?.exec?.command ?? []);
    return [[...(one.command ?? []), ...(one.args ?? [])], ...(hooks.length > 0 ? [hooks] : [])];
  });
}
