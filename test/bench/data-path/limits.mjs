/**
 * What this machine can do at most with bytes like ours: its disk, its page cache, its loopback and one core. Plain Node, nothing of a broker, under 30 s.
 *
 *   npm run bench -- limits                              a table; --json for one object a line
 *   npm run bench -- limits --beside bench.jsonl         and what share of it a build reaches; the file is from `npm run -s bench -- --json`
 *   npm run bench -- limits --dir /data --only append    another disk; rows that contain a text
 *
 * Rows are back to back where they do not say "every 5 ms": an idle machine, a virtual one most of all, takes longer to wake than a busy one takes for the work.
 */
import { execFileSync, fork } from "node:child_process";
import fs from "node:fs";
import { createRequire } from "node:module";
import net from "node:net";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "../arguments.mjs";
import { DIST, sleep } from "../lib/processes.mjs";
import { sharesOf } from "./shares.mjs";
import { readResults } from "../report/recorder.mjs";
import { short, table } from "../report/table.mjs";

const ours = createRequire(join(DIST, "main.js"));
const { crc32c } = ours("./platform/base/crc32c.js");
const { sendNow } = ours("./platform/host/network/zero-copy-sendfile.js");
const KIB = 1024;
const MIB = 1024 * KIB;
const GIB = 1024 * MIB;

const cpuSeconds = () => {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
};

/** Does `step` again and again. @returns throughput, CPU, and how long a step took */
async function repeat(step, { bytes, forMs = 700, everyMs = 0, most = Infinity, alsoCpu = async () => 0 }) {
  for (let i = 0; i < 3; i++) await step();
  const times = [];
  const cpu = cpuSeconds() + (await alsoCpu());
  const began = performance.now();
  while (performance.now() - began < forMs && times.length < most) {
    if (everyMs > 0) await sleep(everyMs);
    const from = performance.now();
    await step();
    times.push(performance.now() - from);
  }
  const seconds = (performance.now() - began) / 1_000;
  const spent = cpuSeconds() + (await alsoCpu()) - cpu;
  const total = bytes * times.length;
  times.sort((a, b) => a - b);
  const at = (share) => times[Math.floor(times.length * share)];
  const work = everyMs > 0 ? {} : { "MB/s": total / 1e6 / seconds, "CPU s/GiB": (spent / total) * GIB };
  return { ...work, "p50 ms": at(0.5), "p99 ms": at(0.99) };
}

/** A file of its own for `use`, gone afterwards. */
async function withFile(dir, use) {
  const path = join(dir, "limits");
  const file = fs.openSync(path, "w+");
  try {
    return await use(file, path);
  } finally {
    fs.closeSync(file);
    fs.rmSync(path);
  }
}

function* diskRows(dir) {
  const paces = new Map([
    [4 * KIB, [0, 2, 5]],
    [64 * KIB, [0, 5]],
    [MIB, [0, 5]],
  ]);
  for (const [bytes, all] of paces)
    for (const everyMs of all)
      yield [
        `append and fdatasync, ${named(bytes)}${every(everyMs)}`,
        () =>
          withFile(dir, (file) => {
            const block = Buffer.alloc(bytes, "kontiki");
            const step = () => (fs.writeSync(file, block), fs.fdatasyncSync(file));
            return repeat(step, { bytes, everyMs });
          }),
      ];
  yield ["append and fdatasync, 1 MiB, 4 files at once", () => syncsAtOnce(dir, 4, MIB)];
  yield ["rewrite and fdatasync, 4 KiB", () => withFile(dir, (file) => rewrites(file, 4 * KIB))];
}

/** The file does not grow, so the file system has nothing else to write. */
function rewrites(file, bytes) {
  const size = 8 * MIB;
  fs.writeSync(file, Buffer.alloc(size, "kontiki"));
  fs.fsyncSync(file);
  const block = Buffer.alloc(bytes, "KONTIKI");
  let at = 0;
  const step = () => {
    fs.writeSync(file, block, 0, bytes, (at = (at + bytes) % size));
    fs.fdatasyncSync(file);
  };
  return repeat(step, { bytes });
}

/** As the replicas of several partitions, or of several nodes, share a disk. */
async function syncsAtOnce(dir, count, bytes) {
  const paths = Array.from({ length: count }, (_, i) => join(dir, `limits-${i}`));
  const files = paths.map((path) => fs.openSync(path, "w"));
  const block = Buffer.alloc(bytes, "kontiki");
  const one = (file) => {
    fs.writeSync(file, block);
    return new Promise((resolve, reject) => fs.fdatasync(file, (error) => (error ? reject(error) : resolve())));
  };
  try {
    return await repeat(() => Promise.all(files.map(one)), { bytes: bytes * count });
  } finally {
    files.forEach((file) => fs.closeSync(file));
    paths.forEach((path) => fs.rmSync(path));
  }
}

function* pageRows(dir) {
  const block = Buffer.alloc(64 * KIB, "kontiki");
  const bytes = block.length;
  yield [
    "append to new pages",
    () => withFile(dir, (file) => repeat(() => fs.writeSync(file, block), { bytes, most: (256 * MIB) / bytes })),
  ];
  yield [
    "append to recycled pages",
    () =>
      withFile(dir, (file) => {
        let at = 0;
        const step = () => fs.writeSync(file, block, 0, bytes, (at = (at + bytes) % (32 * MIB)));
        for (let i = 0; i < 512; i++) step();
        return repeat(step, { bytes });
      }),
  ];
  yield ["read from the page cache", () => reads(dir, false)];
  yield ["read from the disk", () => reads(dir, true)];
}

function reads(dir, cold) {
  const total = 256 * MIB;
  return withFile(dir, (file, path) => {
    const block = Buffer.alloc(MIB, "kontiki");
    for (let at = 0; at < total; at += MIB) fs.writeSync(file, block);
    if (cold) {
      fs.fsyncSync(file);
      execFileSync("dd", [`if=${path}`, "iflag=nocache", "count=0"], { stdio: "ignore" });
    }
    let at = 0;
    const step = () => fs.readSync(file, block, 0, MIB, (at = (at + MIB) % total));
    return repeat(step, { bytes: MIB, most: total / MIB - 4 });
  });
}

/** By `sendfile`; of the CPU only the sender's. */
function* sendRows(dir) {
  yield [
    "page cache to loopback, 1 MiB",
    () =>
      withFile(dir, (file) =>
        withPeer(({ socket }) => {
          const memory = Buffer.alloc(MIB, "kontiki");
          for (let i = 0; i < 64; i++) fs.writeSync(file, memory);
          let at = 0;
          const step = async () => {
            at = (at + MIB) % (64 * MIB);
            for (let sent = 0; sent < MIB;) {
              const region = { fd: file, inode: 0, position: at + sent, length: MIB - sent };
              sent += sendNow(socket, socket._handle.fd, region, false);
              if (sent === MIB) break;
              // As in the broker, a small write through Node waits until the socket has space again.
              const piece = memory.subarray(0, Math.min(16_000, MIB - sent));
              sent += fs.readSync(file, piece, 0, piece.length, at + sent);
              await new Promise((resolve) => socket.write(piece, resolve));
            }
          };
          return repeat(step, { bytes: MIB });
        }),
      ),
  ];
}

function* networkRows() {
  for (const bytes of [64 * KIB, MIB])
    yield [`loopback, ${named(bytes)}`, () => withPeer((peer) => repeat(peer.send(bytes), { bytes, ...peer }))];
  for (const everyMs of [0, 2, 5])
    yield [
      `round trip, 100 B${every(everyMs)}`,
      () => withPeer((peer) => repeat(peer.ask, { bytes: 100, everyMs, ...peer })),
    ];
}

/** Another process at the other end of a connection: it answers each message of 100 bytes, and reads all else. */
async function withPeer(use) {
  const server = net.createServer({ noDelay: true });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  const accepted = new Promise((resolve) => server.once("connection", resolve));
  const child = fork(import.meta.filename, ["--peer", String(server.address().port)]);
  const socket = await accepted;
  let answered = () => {};
  socket.on("data", () => answered());
  const message = Buffer.alloc(100);
  const ask = () => new Promise((resolve) => ((answered = resolve), socket.write(message)));
  const alsoCpu = () =>
    new Promise((resolve) => {
      child.once("message", resolve);
      child.send("cpu");
    });
  const send = (bytes) => {
    const block = Buffer.alloc(bytes, "kontiki");
    return () => new Promise((resolve) => socket.write(block, resolve));
  };
  try {
    return await use({ ask, send, alsoCpu, socket });
  } finally {
    socket.destroy();
    server.close();
    child.kill();
  }
}

function bePeer(port) {
  const answer = Buffer.alloc(100);
  const socket = net.connect({
    port,
    host: "127.0.0.1",
    noDelay: true,
    onread: {
      buffer: Buffer.alloc(256 * KIB),
      callback: (count) => {
        if (count === 100) socket.write(answer);
        return true;
      },
    },
  });
  socket.on("close", () => process.exit());
  process.on("message", () => process.send(cpuSeconds()));
}

function* coreRows() {
  for (const bytes of [4 * KIB, 64 * KIB]) {
    const block = Buffer.alloc(bytes, "kontiki");
    yield [`CRC-32C, ${named(bytes)}`, () => repeat(() => crc32c(block), { bytes, forMs: 300 })];
  }
}

const every = (ms) => (ms > 0 ? `, every ${ms} ms` : "");
const named = (bytes) => (bytes < MIB ? `${bytes / KIB} KiB` : `${bytes / MIB} MiB`);

async function main() {
  const { values: options } = parseArgs({
    options: {
      dir: { type: "string", default: tmpdir() },
      only: { type: "string", default: "" },
      beside: { type: "string" },
      json: { type: "boolean", default: false },
    },
  });
  if (options.only !== "" && options.beside !== undefined) throw new Error("--beside needs all rows: remove --only");
  const dir = fs.mkdtempSync(join(options.dir, "kontiki-limits-"));
  const found = new Map();
  try {
    for (const [name, measure] of [
      ...diskRows(dir),
      ...pageRows(dir),
      ...networkRows(),
      ...sendRows(dir),
      ...coreRows(),
    ])
      if (name.includes(options.only)) found.set(name, await measure());
  } finally {
    fs.rmSync(dir, { recursive: true });
  }
  const columns = ["MB/s", "p50 ms", "p99 ms", "CPU s/GiB"];
  print(options.json, "limit", columns, found);
  if (options.beside === undefined) return;

  console.log();
  const shares = sharesOf(readResults(options.beside), found, availableParallelism());
  print(options.json, "row", [...new Set([...shares.values()].flatMap(Object.keys))], shares);
}

function print(json, title, columns, rows) {
  if (json) {
    for (const [name, values] of rows) console.log(JSON.stringify({ [title]: name, ...values }));
    return;
  }
  const lines = [...rows].map(([name, values]) => [name, ...columns.map((column) => short(values[column]))]);
  console.log(table([[title, ...columns], ...lines]));
}

if (process.argv[2] === "--peer") bePeer(Number(process.argv[3]));
else await main();
