// Requests to a group's coordinator, with the codecs of the build in the current directory.
import { once } from "node:events";
import { connect } from "node:net";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";

const built = async (file) => (await import(pathToFileURL(resolve("dist", file)).href)).default;
const { messagesOf } = await built("protocol/wire/supported-apis.js");
const { decodeResponse, encodeRequestFrame, FrameSplitter } = await built("protocol/wire/frame.js");

/** Runs `talk` with a function that sends a request in its newest version. */
async function withBroker(port, talk) {
  const socket = connect(port, "127.0.0.1");
  const splitter = new FrameSplitter(1 << 24);
  socket.on("data", (chunk) => {
    for (const frame of splitter.push(chunk)) socket.emit("frame", frame);
  });
  socket.on("error", () => {}); // `once` rejects with it
  socket.on("end", () => socket.destroy(new Error(`the broker at port ${port} has closed the connection`)));
  try {
    return await talk(async (api, body) => {
      const { request, response } = messagesOf(api);
      const version = request.versions[1];
      for (const part of encodeRequestFrame(request, version, { correlationId: 1, clientId: "upgrade" }, body))
        socket.write(part);
      const [frame] = await once(socket, "frame", { signal: AbortSignal.timeout(30_000) });
      return decodeResponse(response, version, frame).body;
    });
  } finally {
    socket.destroy();
  }
}
const askOnce = (port, api, body) => withBroker(port, (ask) => ask(api, body));

/** Repeats `attempt` until `isWanted` says yes to its result. */
export async function until(what, attempt, isWanted) {
  for (const endMs = Date.now() + 60_000; ; await sleep(100)) {
    const found = await attempt().catch((error) => ({ failure: error.message }));
    if (found.failure === undefined && isWanted(found)) return found;
    if (Date.now() > endMs)
      throw new Error(`${what}: ${JSON.stringify(found, (_, one) => (typeof one === "bigint" ? String(one) : one))}`);
  }
}

export async function askCoordinator(port, api, body, group) {
  const [found] = (await askOnce(port, "FindCoordinator", { coordinatorKeys: [group] })).coordinators;
  if (found.errorCode !== 0) throw new Error(`no coordinator: ${found.errorMessage}`);
  return askOnce(found.port, api, body);
}
