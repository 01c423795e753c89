/**
 * What clients that are connected notice of silent peers and of handshakes at full rate, and what TLS costs for each GiB: one listener in this process, peers in others. A second
 * client asks a process that no peer bothers: what both notice is the machine's doing. Run after a build: npm run bench -- handshakes [rsa]
 */
import { execFileSync, fork } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import net from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import tls from "node:tls";
import "../arguments.mjs";

const HALF_OPEN = 10_000;
const PHASE_MS = 5_000;
const BULK_BYTES = 2 ** 30;
const [, self, role, port, plainPort] = process.argv;
/** Curves as Kafka's clients ask for them: what a handshake costs hangs on that, and the system may have others for Node. Making a context takes longer than a handshake. */
const secureContext = tls.createSecureContext({ ecdhCurve: "X25519:P-256" });
const trusting = { host: "127.0.0.1", port: Number(port), rejectUnauthorized: false, secureContext };
const KEYS = { ec: ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"], rsa: ["rsa:2048"] };
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** The time from a question to its answer, over a connection that stands. */
async function honest() {
  const socket = tls.connect(trusting);
  await new Promise((resolve) => socket.once("secureConnect", resolve));
  let times = [];
  process.on("message", () => {
    const sorted = times.sort((a, b) => a - b);
    const at = (share) => sorted[Math.floor(sorted.length * share)]?.toFixed(2);
    process.send({ p50: at(0.5), p99: at(0.99), max: at(0.99999), count: times.length });
    times = [];
  });
  for (;;) {
    const startMs = performance.now();
    socket.write("ping");
    await new Promise((resolve) => socket.once("data", resolve));
    times.push(performance.now() - startMs);
    await sleep(2);
  }
}

function silent() {
  const open = () => net.connect(trusting).on("error", () => undefined);
  for (let i = 0; i < HALF_OPEN; i++) open();
}

function eager() {
  let count = 0;
  process.on("message", () => process.send({ handshakes: count }));
  const next = () => {
    const socket = tls.connect(trusting, () => {
      count++;
      socket.destroy();
    });
    socket.on("error", () => undefined).on("close", next);
  };
  for (let i = 0; i < 50; i++) next();
}

/** Reads what the other side sends as fast as it can. */
function reader() {
  const socket = plainPort === "0" ? tls.connect(trusting) : net.connect(Number(plainPort), "127.0.0.1");
  let read = 0;
  socket.write("bulk");
  socket.on("data", (chunk) => {
    read += chunk.length;
    if (read >= BULK_BYTES) process.send({ done: true });
  });
}

/** Answers as the listener does, and has one client. @param port the folder of the certificate */
function bystander() {
  const [key, cert] = ["key", "certificate"].map((name) => readFileSync(join(port, name)));
  const server = tls.createServer({ key, cert }, (socket) =>
    socket.on("data", (chunk) => socket.write(chunk)).on("error", () => undefined),
  );
  server.listen(0, "127.0.0.1", () => process.send(server.address().port));
}

async function main() {
  const [, , kind = "ec"] = process.argv;
  const require = createRequire(import.meta.url);
  const { makeWorld } = require("../../../dist/platform/host/create-real-world.js");
  const { openLog } = require("../../../dist/platform/host/logging/logger.js");
  const { RpcHub } = require("../../../dist/platform/host/rpc/rpc-hub.js");
  const folder = mkdtempSync(join(tmpdir(), "kontiki-handshakes-"));
  const [keyFile, file] = [join(folder, "key"), join(folder, "certificate")];
  const made = [
    "-x509",
    "-newkey",
    ...KEYS[kind],
    "-nodes",
    "-subj",
    "/CN=localhost",
    "-keyout",
    keyFile,
    "-out",
    file,
  ];
  execFileSync("openssl", ["req", ...made], { stdio: "ignore" });
  const material = {
    own: { key: readFileSync(keyFile, "utf8"), chain: readFileSync(file, "utf8") },
    authorities: null,
  };
  const world = makeWorld({
    root: folder,
    syncClass: "data",
    rpc: await RpcHub.start({ listen: null }),
    log: openLog({ level: "error" }),
    onHalt: (halt) => halt.cause && console.error(halt),
  });
  const block = Buffer.alloc(1 << 20, "kontiki");
  const serve = (connection) => {
    const send = () => {
      for (let i = 0; i < 4; i++) connection.write([block]);
    };
    connection.onDrain(send);
    connection.onFinish(() => connection.finish());
    connection.onData((chunk) =>
      chunk.length === 4 && chunk[0] === 98 ? send() : connection.write([Buffer.from(chunk)]),
    );
  };
  const where = { host: "127.0.0.1", port: 0 };
  const serving = { current: () => material, versions: ["TLSv1.2", "TLSv1.3"], ciphers: null, clients: "none" };
  const secured = await world.network.listen({ ...where, tls: serving }, serve);
  const plain = await world.network.listen(where, serve);
  const start = (name, more = 0) => fork(self, [name, String(secured.port), String(more)]);
  const told = (child) => new Promise((resolve) => child.once("message", resolve));
  const ask = (child) => {
    child.send("?");
    return told(child);
  };

  const aside = fork(self, ["bystander", folder]);
  const clients = [start("honest"), fork(self, ["honest", String(await told(aside))])];
  const phase = async (name, peers = null) => {
    const child = peers === null ? null : start(peers);
    await sleep(2_000);
    const before = peers === "eager" ? (await ask(child)).handshakes : 0;
    await Promise.all(clients.map(ask));
    const busy = performance.eventLoopUtilization();
    await sleep(PHASE_MS);
    const [here, there] = await Promise.all(clients.map(ask));
    const share = Math.round(performance.eventLoopUtilization(busy).utilization * 100);
    const rate =
      peers === "eager"
        ? `, ${Math.round(((await ask(child)).handshakes - before) / (PHASE_MS / 1_000))} handshakes/s`
        : "";
    console.log(
      `${name}: answers after ${here.p50} ms, 99 % within ${here.p99} ms, all within ${here.max} ms; elsewhere ${there.p50}, ${there.p99}, ${there.max} ms; the thread is busy for ${share} %${rate}`,
    );
    child?.kill();
  };
  console.log(`with a key of type ${kind}`);
  await phase("at rest");
  await phase(`${HALF_OPEN} peers that say nothing`, "silent");
  await phase("handshakes at full rate", "eager");
  for (const child of [...clients, aside]) child.kill();
  for (const [name, more] of [
    ["in the clear", plain.port],
    ["with TLS", 0],
  ]) {
    const [cpu, startMs] = [process.cpuUsage(), performance.now()];
    const child = start("reader", more);
    await new Promise((resolve) => child.once("message", resolve));
    const used = process.cpuUsage(cpu);
    const seconds = (performance.now() - startMs) / 1_000;
    child.kill();
    console.log(
      `1 GiB sent ${name}: ${seconds.toFixed(2)} s, ${((used.user + used.system) / 1e6).toFixed(2)} s of CPU`,
    );
  }
  world.halt("done");
  rmSync(folder, { recursive: true });
  process.exit();
}

await ({ honest, silent, eager, reader, bystander }[role] ?? main)();
