/** Handles one Tab completion request from a shell. */
import { environment, exit, homePath, pause, printBytes } from "../../platform/host/process/args-env-stdio.js";
import { NONE, profileNames } from "../connect/profile-store.js";
import { selectProfile } from "../connect/select-profile.js";
import type { Command } from "../command.js";
import { type Candidate, type CursorContext, cursorContext } from "./cursor-context.js";
import { candidateLines, type Request } from "./shells.js";
import { splitWords } from "./split-words.js";

/** The timeout for fetching names from the cluster. It is short because the shell blocks meanwhile. */
const CLUSTER_MAX_MS = 1_000;
const CANDIDATES_MAX = 10_000;

export async function complete(program: Command, request: Request): Promise<never> {
  const words = splitWords(request.line).words.slice(1);
  const context = cursorContext(program, words, environment());
  const { kind } = context.expected;
  const matching = (await candidatesAt(context, { isCopy: words[0] === "copy" }))
    .map((one) => ({ ...one, word: context.prefix + one.word }))
    .filter(({ word }) => word.startsWith(words.at(-1) ?? ""))
    .slice(0, CANDIDATES_MAX);
  const lines = [kind === "files" || kind === "folders" ? kind : "words", ...candidateLines(request, matching)];
  await printBytes(Buffer.from(`${lines.join("\n")}\n`));
  return exit(0); // a connection may still be pending
}

/** @param registry the value of --registry or KONTIKI_REGISTRY */
async function profileOptions(name: string, given: CursorContext["given"], registry: string) {
  const { openProfile, REGISTRY_CA, REGISTRY_URL } = await import("../connect/profile-file.js");
  const { bootstrap, clientFile } = openProfile(name);
  const other = given.has("profile") ? given.get("registry") : registry;
  const registryCa = given.get("registryCa") ?? (other ? undefined : clientFile.values.get(REGISTRY_CA));
  return {
    clientFile,
    bootstrap: given.get("bootstrap") ?? bootstrap,
    registry: other || (clientFile.values.get(REGISTRY_URL) ?? ""),
    ...(registryCa !== undefined && { registryCa }),
  };
}

/** @param isCopy whether the command is `kontiki copy`, whose topics and groups belong to the source cluster */
async function candidatesAt(
  { expected, values, given }: CursorContext,
  { isCopy }: { isCopy: boolean },
): Promise<readonly Candidate[]> {
  if (expected.kind === "words") return expected.candidates;
  const [preset = "", config] = (isCopy ? ["from", "fromConfig"] : ["bootstrap", "commandConfig"]).map((name) =>
    values.get(name),
  );
  if (expected.kind === "files" || expected.kind === "folders") return [];
  const { namesInCluster } = await import("./topic-group-subject-names.js");
  const [registry = "", registryCa] = [values.get("registry"), values.get("registryCa")];
  const { openClientFile } = await import("../connect/apply-client-config-file.js");
  const clientFile = config === undefined ? undefined : openClientFile(homePath(config));
  const options = {
    registry,
    ...(clientFile && { clientFile }),
    ...(registryCa !== undefined && { registryCa }),
  };
  const isNamed = isCopy ? given.has("from") : given.has("bootstrap") || Boolean(environment()["KONTIKI_BOOTSTRAP"]);
  const { kind } = expected;
  const lookUp = async () => {
    if (kind === "profiles") return profileNames();
    const profile = isCopy ? NONE : selectProfile(given.get("profile"), isNamed || config !== undefined);
    if (profile !== NONE) return namesInCluster(await profileOptions(profile, given, registry), kind);
    const bootstrap = isNamed || clientFile === undefined ? preset : clientFile.bootstrap(preset);
    return await namesInCluster({ ...options, bootstrap }, kind);
  };
  const names = lookUp().catch(() => []); // the command will report the error when it runs
  return (await Promise.race([names, pause(CLUSTER_MAX_MS).then(() => [])])).map((word) => ({ word }));
}
