/**
 * Delays replication. Each broker advertises a relay as its inter-broker listener; clients and controllers connect
 * directly. The relays run in the benchmark's own process, so their CPU time does not count as the nodes'.
 */
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { createRequire } from "node:module";
import net from "node:net";
import { join } from "node:path";
import { FarRelay } from "../lib/far-relay.mjs";
import { DIST, sleep } from "../lib/processes.mjs";
import { median } from "../report/results.mjs";
import { sum } from "./procfs.mjs";

const { freePorts } = createRequire(import.meta.url)(join(DIST, "platform/host/network/free-ports.js"));
const HOST = "127.0.0.1";
const PING_INTERVAL_MS = 50;

// A network does not wait for a core. At normal priority, the system with more busy threads would get a longer RTT.
// Only this thread is affected: nodes and clients do not inherit the policy.
if (spawnSync("chrt", ["--reset-on-fork", "--rr", "--pid", "1", String(process.pid)]).status !== 0)
  console.error("The relays have no real-time priority, which needs chrt and root: the RTT will grow with the load");

export class Links {
  #ports;
  #relays;
  #echo = net.createServer({ noDelay: true }, (socket) => socket.on("error", () => undefined).pipe(socket));
  #echoRelay;

  async start(count, roundTripMs) {
    const relayTo = (port) => FarRelay.start({ roundTripMs }, () => port);
    this.#ports = await freePorts(count);
    this.#relays = await Promise.all(this.#ports.map(relayTo));
    await once(this.#echo.listen(0, HOST), "listening");
    this.#echoRelay = await relayTo(this.#echo.address().port);
    return this;
  }

  /** Returns a broker's settings for the listeners CLIENT, REPLICATION and CONTROLLER. */
  settings({ brokers, controllerPorts }, id) {
    const client = `CLIENT://${brokers[id - 1]}`;
    const controller = `CONTROLLER://${HOST}:${controllerPorts[id - 1]}`;
    return {
      listeners: `${client},REPLICATION://${HOST}:${this.#ports[id - 1]},${controller}`,
      "advertised.listeners": `${client},REPLICATION://${HOST}:${this.#relays[id - 1].port}`,
      "inter.broker.listener.name": "REPLICATION",
      "listener.security.protocol.map": "CLIENT:PLAINTEXT,REPLICATION:PLAINTEXT,CONTROLLER:PLAINTEXT",
    };
  }

  get bytes() {
    return sum(this.#relays.map((relay) => relay.bytes));
  }

  /** Returns the median RTT through a relay until `work` settles. Timers are inexact, and depend on the load. */
  async roundTripMsDuring(work) {
    let isOver = false;
    void Promise.allSettled([work]).then(() => (isOver = true));
    const socket = net.connect({ host: HOST, port: this.#echoRelay.port, noDelay: true });
    socket.on("error", () => undefined); // The relay may close between two pings.
    const times = [];
    do {
      const beganMs = performance.now();
      socket.write("x");
      await once(socket, "data");
      times.push(performance.now() - beganMs);
      await sleep(PING_INTERVAL_MS);
    } while (!isOver);
    socket.destroy();
    return median(times);
  }

  close() {
    for (const server of [...this.#relays, this.#echoRelay, this.#echo]) server.close();
  }
}
