/**
 * A single JSON request and response over a named local socket. It needs no TCP port, and web pages cannot reach it.
 */
import * as fs from "node:fs";
import * as net from "node:net";
import * as os from "node:os";
import * as path from "node:path";

const LINE_MAX_CHARACTERS = 64 * 1024;
const CONNECTIONS_MAX = 16;
const QUESTION_MAX_MS = 5_000;

/** The size of `sun_path` on Linux. */
const ADDRESS_BYTES = 108;

/** Node 20 pads an abstract socket name with zeros and Node 24 does not, so only a padded name is the same in both. */
export function abstractAddress(name: string): string {
  if ("bun" in process.versions) return `\0${name}`; // Bun rejects a padded name with EINVAL
  return `\0${name}${"\0".repeat(Math.max(0, ADDRESS_BYTES - 1 - Buffer.byteLength(name)))}`;
}

/** Linux and Windows drop the name with its process. Elsewhere it is a file, which a killed process leaves behind. */
function addressOf(name: string): { readonly at: string; readonly isFile: boolean } {
  if (path.sep === "\\") return { at: `\\\\.\\pipe\\${name}`, isFile: false };
  if (process.platform === "linux") return { at: abstractAddress(name), isFile: false };
  return { at: path.join(os.tmpdir(), `${name}.sock`), isFile: true };
}

/**
 * Serves requests until this process exits, without keeping it alive.
 * @param handle must not reject
 * @returns false if the name is in use or cannot be bound
 */
export async function serveName(name: string, handle: (question: unknown) => Promise<unknown>): Promise<boolean> {
  const { at, isFile } = addressOf(name);
  if (isFile && !(await isNameServed(name))) await fs.promises.rm(at, { force: true }).catch(() => undefined);
  const server = net.createServer((socket) => {
    socket.setTimeout(QUESTION_MAX_MS, () => socket.destroy());
    void readLine(socket).then(async (question) => {
      socket.setTimeout(0);
      if (question === undefined) socket.destroy();
      else socket.end(`${JSON.stringify(await handle(question))}\n`);
    });
  });
  server.maxConnections = CONNECTIONS_MAX;
  const listens = await new Promise<boolean>((resolve) =>
    server.on("error", () => resolve(false)).listen(at, () => resolve(true)),
  );
  if (listens && isFile) process.on("exit", () => fs.rmSync(at, { force: true }));
  server.unref();
  return listens;
}

export function isNameServed(name: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = net.connect(addressOf(name).at, () => (socket.destroy(), resolve(true)));
    socket.on("error", () => resolve(false));
  });
}

/** @returns undefined if there is no response in time */
export async function askName(name: string, question: unknown, timeoutMs: number): Promise<unknown> {
  const socket = net.connect(addressOf(name).at);
  socket.setTimeout(timeoutMs, () => socket.destroy());
  socket.write(`${JSON.stringify(question)}\n`);
  const response = await readLine(socket);
  socket.destroy();
  return response;
}

/** @returns undefined if the socket closes early, or the line is too long or not JSON */
function readLine(socket: net.Socket): Promise<unknown> {
  return new Promise((resolve) => {
    let text = "";
    socket.on("error", () => undefined).on("close", () => resolve(undefined));
    socket.setEncoding("utf8").on("data", (more: string) => {
      text += more;
      if (text.length > LINE_MAX_CHARACTERS) return void socket.destroy();
      if (!text.includes("\n")) return;
      try {
        resolve(JSON.parse(text));
      } catch {
        resolve(undefined);
      }
    });
  });
}
