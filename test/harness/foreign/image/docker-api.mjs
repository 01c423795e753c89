/** The calls of Docker's Engine API that the Kafka modules of Testcontainers make, on a unix socket, for the containers of engine.mjs. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import * as http from "node:http";
import { join } from "node:path";
import { CONFIG } from "../../../../deploy/image-root.mjs";

export const SERVER_VERSION = "28.0.0-kontiki-mock";
const IMAGE = {
  Id: "sha256:0",
  RepoTags: ["kontiki:latest"],
  Config: CONFIG,
  Os: "linux",
  Architecture: "amd64",
  Created: "2026-01-01T00:00:00Z",
};

/** Docker's framing of an output. */
function frame(text) {
  const head = Buffer.from([1, 0, 0, 0, 0, 0, 0, 0]);
  head.writeUInt32BE(Buffer.byteLength(text), 4);
  return Buffer.concat([head, Buffer.from(text)]);
}

function inspected({ id, hostname, address, ports, isRunning, process, config }) {
  const bound = [...ports].map(([inner, outer]) => [`${inner}/tcp`, [{ HostIp: "0.0.0.0", HostPort: String(outer) }]]);
  return {
    Id: id,
    Name: `/${id}`,
    Config: { ...config, Hostname: hostname },
    HostConfig: { NetworkMode: "bridge", ...config.HostConfig },
    State: {
      Status: isRunning ? "running" : "exited",
      Running: isRunning,
      ExitCode: process?.exitCode ?? 0,
      StartedAt: new Date().toISOString(),
      FinishedAt: "0001-01-01T00:00:00Z",
    },
    NetworkSettings: { Networks: { bridge: { IPAddress: address } }, Ports: Object.fromEntries(bound) },
  };
}

export async function serveApi(engine, socketPath) {
  const containers = new Map();
  const execs = [];

  function create(config) {
    const container = engine.create({
      hostname: config.Hostname,
      env: Object.fromEntries((config.Env ?? []).map((one) => one.split(/=(.*)/s, 2))),
      entrypoint: config.Entrypoint ?? undefined,
      command: config.Cmd?.length > 0 ? config.Cmd : undefined,
      ports: Object.keys(config.ExposedPorts ?? {}).map((port) => [0, parseInt(port)]),
    });
    containers.set(container.id, Object.assign(container, { config }));
    return container.id;
  }

  /** @returns status and body; nothing if it has answered with a stream */
  async function answer(method, { pathname, searchParams }, body, stream) {
    const path = pathname.replace(/^\/v[\d.]+/, "");
    const [, id] = /^\/(?:containers|exec)\/([0-9a-f]+)(?:\/|$)/.exec(path) ?? [];
    const container = containers.get(id);
    switch (`${method} ${path.replace(`/${id}`, "/ID").replace(/^\/images\/.+\/json/, "/images/ID")}`) {
      case "HEAD /_ping":
      case "GET /_ping":
        return [200, "OK"];
      case "GET /info":
        return [
          200,
          { ServerVersion: SERVER_VERSION, OperatingSystem: "mock", OSType: "linux", MemTotal: 0, Labels: [] },
        ];
      case "GET /version":
        return [200, { Version: SERVER_VERSION, ApiVersion: "1.44", Os: "linux", Arch: "amd64" }];
      case "GET /images/ID":
        return [200, IMAGE];
      case "GET /images/json":
      case "GET /containers/json":
        return [200, []];
      case "GET /networks":
        return [200, [{ Name: "bridge" }]];
      case "POST /containers/create":
        return [201, { Id: create(JSON.parse(body)) }];
      case "POST /containers/ID/start":
        return (await container.start(), [204]);
      case "PUT /containers/ID/archive": {
        const words = [
          "--no-same-owner",
          body[0] === 0x1f ? "-xpz" : "-xp",
          "-C",
          join(container.root, searchParams.get("path")),
        ];
        return (execFileSync("tar", words, { input: body, stdio: "pipe" }), [200]);
      }
      case "POST /containers/ID/stop":
      case "POST /containers/ID/kill":
        return (await container.stop("SIGKILL"), [204]);
      case "DELETE /containers/ID":
        return (await container.remove(), [204]);
      case "GET /containers/ID/json":
        return [200, inspected(container)];
      case "GET /containers/ID/logs": {
        const [out, { process }] = [stream(), container];
        out.write(frame(process.output));
        if (!/1|true/.test(searchParams.get("follow"))) return void out.end();
        for (const one of [process.stdout, process.stderr]) one.on("data", (chunk) => out.write(frame(chunk)));
        return void process.ended.then(() => out.end());
      }
      case "POST /containers/ID/exec":
        return [201, { Id: String(execs.push({ container, words: JSON.parse(body).Cmd }) - 1) }];
      case "POST /exec/ID/start": {
        const [out, exec] = [stream(), execs[id]];
        const child = exec.container.exec(exec.words);
        exec.code = await child.ended;
        return void out.end(frame(child.output));
      }
      case "GET /exec/ID/json":
        return [200, { Running: execs[id].code === undefined, ExitCode: execs[id].code }];
      default:
        return [501, { message: `the mock has no ${method} ${path}` }];
    }
  }

  const server = http.createServer(async (request, response) => {
    const body = Buffer.concat(await request.toArray());
    const stream = () => (response.writeHead(200).flushHeaders(), response);
    const [status, json] = (await answer(request.method, new URL(request.url, "http://docker"), body, stream)) ?? [];
    if (status === undefined) return;
    response.writeHead(status, { "content-type": "application/json", "api-version": "1.44" }).end(JSON.stringify(json));
  });
  await once(server.listen(socketPath), "listening");
}
