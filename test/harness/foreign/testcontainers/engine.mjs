/**
 * A mock of the calls of Docker's Engine API that the module makes, on a unix socket. A container is a process of the image's folder, on loopback: its fixed
 * ports are replaced by free ones, and each exposed port gets a proxy with another number.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import * as http from "node:http";
import * as net from "node:net";
import { join } from "node:path";
import { recordOutput } from "../../../node-logs.mjs";

export const SERVER_VERSION = "kontiki-mock";
/** Of the output in one frame. Odd, so that frames end inside characters. */
const FRAME_BYTES = 1_001;

export async function startEngine(socketPath, app) {
  const containers = new Map();
  const execs = [];
  const kontiki = (words, env = []) =>
    spawn(process.execPath, [join(app, "kontiki"), ...words], {
      env: Object.fromEntries(env.map((one) => one.split("="))),
    });
  const replaced = (words, values) => words.map((word, i) => values[words[i - 1]] ?? word);
  const valueOf = (words, option) => words[words.indexOf(option) + 1];

  async function start(container) {
    const { Cmd, Env, ExposedPorts } = container.config;
    const exposed = Object.keys(ExposedPorts);
    const first = await freeRange(exposed.length);
    const isOpen = valueOf(Cmd, "--host") === "0.0.0.0"; // a real container's loopback cannot be reached
    container.process = kontiki(
      replaced(Cmd, { "--control": "0", "--port": String(first), "--host": "127.0.0.1" }),
      Env,
    );
    recordOutput("container", container.process);
    container.ended = once(container.process, "close");
    container.log = [];
    container.readers = new Set();
    onFrames(container.process, (frame) => {
      container.log.push(frame);
      for (const reader of container.readers) reader.write(frame);
    });
    void container.ended.then(() => container.readers.forEach((reader) => reader.end()));
    container.proxies = new Map();
    for (const port of exposed)
      container.proxies.set(port, await proxyTo(isOpen ? first + parseInt(port) - valueOf(Cmd, "--port") : null));
  }

  async function stop(container) {
    container.process?.kill("SIGKILL");
    await container.ended;
    for (const proxy of container.proxies?.values() ?? []) proxy.close();
  }

  const inspected = ({ id, config, process, proxies }) => ({
    Id: id,
    Name: `/${id}`,
    Config: { ...config, Hostname: id },
    HostConfig: config.HostConfig,
    State: {
      Status: "running",
      Running: process.signalCode === null,
      StartedAt: new Date().toISOString(),
      FinishedAt: "0001-01-01T00:00:00Z",
    },
    NetworkSettings: {
      Networks: {},
      Ports: Object.fromEntries(
        [...proxies].map(([port, proxy]) => [port, [{ HostIp: "127.0.0.1", HostPort: String(proxy.address()?.port) }]]),
      ),
    },
  });

  /** @returns status and body; nothing if it has answered with a stream */
  async function answer(line, body, response) {
    const [, id] = /\/(?:containers|exec)\/(\w+)/.exec(line) ?? [];
    const container = containers.get(id);
    switch (line.replace(/\/(c?\d+)(?=\/|$)/, "/ID").replace(/\/images\/.*/, "/images")) {
      case "GET /info":
        return [200, { ServerVersion: SERVER_VERSION, OperatingSystem: "mock" }];
      case "GET /images":
        return [200, { Config: {} }];
      case "GET /containers/json":
        return [200, []];
      case "POST /containers/create": {
        const Id = `c${Date.now()}`;
        containers.set(Id, { id: Id, config: body });
        return [201, { Id }];
      }
      case "POST /containers/ID/restart":
        await stop(container); // and falls through
      case "POST /containers/ID/start":
        return (await start(container), [204]);
      case "POST /containers/ID/stop":
        return (await stop(container), [204]);
      case "DELETE /containers/ID":
        return (containers.delete(id), [204]);
      case "GET /containers/ID/json":
        return [200, inspected(container)];
      case "GET /containers/ID/logs":
        response.writeHead(200).write(Buffer.concat(container.log));
        return void container.readers.add(response);
      case "POST /containers/ID/exec":
        if (container.process.signalCode !== null) return [409, { message: "container is not running" }];
        return [201, { Id: String(execs.push({ container, words: body.Cmd }) - 1) }];
      case "POST /exec/ID/start": {
        const exec = execs[id];
        const [program, ...words] = exec.words;
        if (program !== "kontiki" || valueOf(words, "--port") !== valueOf(exec.container.config.Cmd, "--control"))
          return [500, { message: `the container cannot run ${exec.words}` }];
        const [, port] = /control: http:\/\/127\.0\.0\.1:(\d+)/.exec(Buffer.concat(exec.container.log));
        const child = kontiki(replaced(words, { "--port": port }));
        response.writeHead(200).flushHeaders();
        onFrames(child, (frame) => response.write(frame));
        [exec.code] = await once(child, "close");
        return void response.end();
      }
      case "GET /exec/ID/json":
        return [200, { Running: false, ExitCode: execs[id].code }];
      default:
        return [501, { message: `the mock has no ${line}` }];
    }
  }

  const server = http.createServer(async (request, response) => {
    const body = JSON.parse(Buffer.concat(await request.toArray()).toString() || "null");
    const [status, json] = (await answer(`${request.method} ${request.url.split("?")[0]}`, body, response)) ?? [];
    if (status !== undefined)
      response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(json));
  });
  await once(server.listen(socketPath), "listening");
  process.on("exit", () => containers.forEach((container) => container.process?.kill("SIGKILL")));
  return { containers };
}

/** Docker's framing of the two outputs in one stream. */
function onFrames({ stdout, stderr }, take) {
  for (const [i, stream] of [stdout, stderr].entries())
    stream.on("data", (chunk) => {
      for (let at = 0; at < chunk.length; at += FRAME_BYTES) {
        const part = chunk.subarray(at, at + FRAME_BYTES);
        take(Buffer.concat([Buffer.from([i + 1, 0, 0, 0, 0, 0, part.length >> 8, part.length & 0xff]), part]));
      }
    });
}

/** @param port null: connections are closed */
async function proxyTo(port) {
  const proxy = net.createServer((outer) => {
    if (port === null) return outer.destroy();
    const inner = net.connect(port, "127.0.0.1");
    for (const [from, to] of [
      [outer, inner],
      [inner, outer],
    ])
      from.on("error", () => to.destroy()).pipe(to);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  return proxy;
}

/** @returns the first of `count` free ports in a row */
async function freeRange(count) {
  const first = 20_000 + Math.floor(Math.random() * 10_000);
  const servers = Array.from({ length: count }, (_, i) => net.createServer().listen(first + i, "127.0.0.1"));
  const results = await Promise.allSettled(servers.map((server) => once(server, "listening")));
  await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  return results.every(({ status }) => status === "fulfilled") ? first : freeRange(count);
}
