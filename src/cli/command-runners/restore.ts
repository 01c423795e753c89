/** Runs `kontiki restore`: opens the backup store, connects to the cluster, and handles Ctrl-C. */
import { commandTarget } from "../../platform/host/process/command-target.js";
import { containerBroker } from "../connect/container-default-broker.js";
import { environment, onStopSignal } from "../../platform/host/process/args-env-stdio.js";
import { aimedAt } from "../../tools/common/suggested-commands.js";
import type { ClusterOptions } from "../run-cluster-command.js";
import { timeText, type Moment } from "../../platform/format/times.js";
import { confirmation } from "../output/confirm.js";
import { type From, online } from "./backup.js";
import type { Store } from "../../tools/backup/store/store.js";
import { optionWords, storeWords } from "../../tools/backup/restore/suggested-commands.js";
import type { LocationArguments, RestoreOptions } from "../../tools/backup/restore/types.js";
import { restore } from "../../tools/backup/restore/restore.js";

type Given = From & ClusterOptions & RestoreOptions & { readonly until?: Moment; readonly yes?: boolean };

export function runRestore(given: Given) {
  return online(given.from, given, (client, store, line) => {
    const { until } = given;
    const untilMs =
      until && ("agoMs" in until ? Math.floor(client.connectOptions.clock.wallMs() - until.agoMs) : until.sinceMs);
    if (until !== undefined && "isLocal" in until && until.isLocal)
      line.warn(`--until has no time zone, so local time is assumed: ${timeText(until.sinceMs)}`);
    let isStopped = false;
    onStopSignal(() => (isStopped = true));
    const user = {
      locationArguments: locationArgumentsOf(store, given),
      ask: confirmation(given.yes),
      isStopped: () => isStopped,
    };
    return restore(client, store, { ...given, untilMs, ...user }, line);
  });
}

function locationArgumentsOf(store: Store, given: Given): LocationArguments {
  if (commandTarget().label !== null)
    return { store: storeWords(store), cluster: [aimedAt(given.bootstrap, "").trim()] };
  const isDefault =
    given.commandConfig === undefined &&
    aimedAt(given.bootstrap, "") === "" &&
    (environment()["KONTIKI_BOOTSTRAP"] ?? containerBroker()) === null;
  const bootstrap = optionWords("--bootstrap", isDefault ? undefined : given.bootstrap);
  return { store: storeWords(store), cluster: [...bootstrap, ...optionWords("--command-config", given.commandConfig)] };
}
