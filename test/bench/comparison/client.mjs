/** A load client as a child process. It reads one command per line, and prints one JSON event per line. */
import { spawn, spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { kafkaJars } from "../lib/dependencies.mjs";

export const CLIENTS = join(import.meta.dirname, "clients");

export function compileClients() {
  const jars = kafkaJars().classPath;
  const classes = mkdtempSync(join(tmpdir(), "kontiki-bench-clients-"));
  process.on("exit", () => rmSync(classes, { recursive: true, force: true }));
  const sources = readdirSync(CLIENTS).filter((name) => name.endsWith(".java"));
  const args = ["-J-XX:TieredStopAtLevel=1", "-nowarn", "-proc:none", "-d", classes, "-cp", jars, ...sources];
  if (spawnSync("javac", args, { cwd: CLIENTS, stdio: "inherit" }).status !== 0)
    throw new Error("cannot compile the clients: they need JDK 17 or later, and the jars of Kafka 4.4");
  const javaVersion = spawnSync("java", ["--version"], { encoding: "utf8" }).stdout.split(/\s/)[1];
  return { classPath: `${classes}:${jars}`, javaVersion };
}

export const optionArguments = (options) =>
  Object.entries(options).flatMap(([key, value]) => (value === undefined ? [] : [`--${key}`, value]));

export function javaArguments(classPath, name, options) {
  const args = optionArguments(options);
  return ["-Xmx1g", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp", classPath, name, ...args];
}

export class Client {
  #child;
  #closed;
  #lines;
  #stderr = "";
  /** Serializes readers, so that each reply reaches the caller that asked for it. */
  #lastRead = Promise.resolve();

  constructor(command, args, options) {
    const child = (this.#child = spawn(command, args, options));
    this.#closed = new Promise((resolve) => child.once("close", resolve));
    child.on("error", (error) => (this.#stderr = error.message));
    child.stderr.on("data", (chunk) => (this.#stderr = (this.#stderr + chunk).slice(-2000)));
    child.stdin.on("error", () => undefined); // The next read reports that the client has exited.
    this.#lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  }

  /** Returns the next event. Throws if the client reports an error or exits. */
  next() {
    const read = () => this.#read();
    return (this.#lastRead = this.#lastRead.then(read, read));
  }

  async #read() {
    const { value, done } = await this.#lines.next();
    if (done) throw new Error(`a client exited with ${await this.#closed}: ${this.#stderr}`);
    if (!value.startsWith("{")) return this.#read(); // The JVM prints its warnings to stdout.
    const event = JSON.parse(value);
    if (event.event === "error") throw Object.assign(new Error(event.message), { isRejection: event.rejected });
    if (event.failed > 0) throw new Error(`${event.failed} records failed: ${event.error}`);
    return event;
  }

  ask(command) {
    this.send(command);
    return this.next();
  }

  send(command) {
    this.#child.stdin.write(`${command}\n`);
  }

  async kill() {
    this.#child.kill("SIGKILL");
    await this.#closed;
  }
}
