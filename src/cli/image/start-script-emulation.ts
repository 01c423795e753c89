/** Emulations of the scripts that prepare and start Kafka and ZooKeeper in other container images. */
import { imageSettings, imageSource } from "../../node/container-image/image-settings.js";
import { createInitialState } from "../../node/container-image/initial-topics-and-users.js";
import type { InitialUser } from "../../node/container-image/initial-users.js";
import { applyMemoryLimit } from "../../node/memory-limit.js";
import { readProperties } from "../../node/properties.js";
import { runNode } from "../../node/run-node.js";
import {
  exists,
  mountPoints,
  takePrivateFile,
  appendPrivateFile,
} from "../../platform/host/process/container-file-helpers.js";
import { environment, print, readTextFile } from "../../platform/host/process/args-env-stdio.js";
import { isScram } from "../../protocol/security/scram.js";
import { checkLogFormat, logLevel } from "../commands/node.js";
import { UsageError } from "../../client/cluster/errors.js";
import { takeOverFirst } from "../takeover/node-startup-hook.js";
import { ToolArguments } from "./tool-arguments.js";

/** Holds the users from `kafka-storage format --add-scram`, one per line, until the node starts. */
const USERS_FILE = "/tmp/kontiki-add-scram";

/** The log messages that Testcontainers and startup scripts wait for. */
const STARTED = "Kafka Server started";
const ALSO = (id: number) =>
  `[KafkaServer id=${id}] started (kafka.server.KafkaServer), Transitioning from RECOVERY to RUNNING`;

export async function startServer(given: readonly string[]): Promise<void> {
  const line = new ToolArguments(given, { valued: ["override"], instead: "kontiki node" });
  const [file] = line.words;
  const container = { environment: environment(), mounts: mountPoints(), exists };
  const image = { ...(file === undefined ? {} : { file }), overrides: new Map(line.pairs("override")) };
  checkLogFormat();
  const read = await takeOverFirst(imageSource(container, image), { image }, logLevel());
  const { settings, warnings, topics, users } = imageSettings(container, image, read);
  await applyMemoryLimit(settings); // may restart the process, so it must run before the users file is consumed
  const formatted = takePrivateFile(USERS_FILE).split("\n").filter(Boolean).map(readScramUser);
  await runNode(settings, logLevel(), warnings, async (broker) => {
    await createInitialState(broker, { topics, users: [...users, ...formatted] });
    const { nodeId, world } = broker.services;
    world.logger.info({ detail: ALSO(nodeId) }, STARTED);
  });
}

/** Emulates kafka-storage.sh. A node formats its own log directory, so `format` only saves the SCRAM users. */
export async function storage(given: readonly string[]): Promise<void> {
  const line = new ToolArguments(given, {
    valued: ["t", "cluster-id", "c", "config", "add-scram", "release-version"],
    flags: ["g", "ignore-formatted", "s", "standalone", "no-initial-controllers"],
    instead: "kontiki node",
  });
  if (line.words[0] === "random-uuid") {
    const { inWorld } = await import("../run-cluster-command.js");
    return print(`${await inWorld((world) => Promise.resolve(world.random.uuid()))}\n`);
  }
  if (line.words[0] !== "format") throw line.unsupported(line.words[0]);
  for (const user of line.all("add-scram")) readScramUser(user);
  for (const user of line.all("add-scram")) appendPrivateFile(USERS_FILE, `${user}\n`);
  print("nothing to format: the node formats its log directory at startup\n");
}

/** Parses `SCRAM-SHA-256=[name=alice,password=secret]`. @throws UsageError, whose message omits the password */
export function readScramUser(text: string): InitialUser {
  const { mechanism, fields } = readScram(text);
  const name = fields.get("name");
  if (name === undefined) throw new UsageError(SCRAM_FORM);
  return { name, mechanism, password: fields.get("password") ?? "" };
}

const SCRAM_FORM = "a user must have the form SCRAM-SHA-512=[name=alice,password=secret]";

export function readScram(text: string) {
  const [, mechanism = "", inner = ""] = /^\s*([\w-]+)=\[(.*)\]\s*$/.exec(text) ?? [];
  const fields = new Map(
    inner.split(",").map((part) => {
      const [, name = "", value = ""] = /^\s*(\w+)=(.*)$/.exec(part) ?? [];
      return [name, value.replace(/^"(.*)"$/, "$1")];
    }),
  );
  if (!isScram(mechanism) || !fields.get("password") || fields.has("")) throw new UsageError(SCRAM_FORM);
  return { mechanism, fields };
}

export async function startZooKeeper([file = ""]: readonly string[]): Promise<void> {
  const text = file === "" ? null : readTextFile(file);
  if (text === null)
    throw new UsageError(`no configuration file at "${file}": specify an existing file, or use "kontiki zookeeper"`);
  const { values } = readProperties(text);
  if ([...values.keys()].some((name) => /^(server\.\d|authProvider|secureClientPort|requireClientAuth)/.test(name)))
    throw new UsageError(
      `${file}: this script supports only a standalone server without authentication: see "kontiki zookeeper --help"`,
    );
  const { runZooKeeper } = await import("../../node/zookeeper-process.js");
  await runZooKeeper({
    host: values.get("clientPortAddress")?.trim() ?? "",
    port: Number(values.get("clientPort") ?? 2181),
    data: values.get("dataDir")?.trim() ?? "/var/lib/zookeeper/data",
    id: 1,
    ensemble: [],
    tickMs: Number(values.get("tickTime") ?? 2_000),
    electionMs: 1_000,
    level: "warn",
  });
}
