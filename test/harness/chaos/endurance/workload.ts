/** Compiles and runs the Java clients of java/. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { openSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { command } from "../commands.js";
import type { Secrets } from "./settings.js";

const SOURCES = join(process.cwd(), "test/harness/chaos/endurance/java");

const FLAGS = [
  "-Xmx768m",
  "-XX:+UseSerialGC",
  "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
  "-Dorg.slf4j.simpleLogger.showDateTime=true",
  "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS",
];

export interface Running {
  /** Rejects unless the process exits with code 0. */
  readonly ended: Promise<void>;
  stopProducers(): void;
  stop(): void;
}

export class Workload {
  constructor(
    readonly jars: string,
    readonly secrets: Secrets,
    readonly onLine: (line: string) => void,
  ) {}

  async compile(): Promise<void> {
    const files = readdirSync(SOURCES).map((name) => join(SOURCES, name));
    await command("javac", ["-d", join(this.secrets.directory, "classes"), "-cp", this.jars, ...files]);
  }

  start(mode: "prepare" | "run" | "dump", historyRecords: number): Running {
    const { directory, passwords } = this.secrets;
    const log = join(directory, "clients.log");
    const classPath = `${join(directory, "classes")}:${this.jars}`;
    const child = spawn("java", [...FLAGS, "-cp", classPath, "Workload", mode, directory, String(historyRecords)], {
      env: { ...process.env, APP_PASSWORD: passwords.app },
      stdio: ["pipe", "pipe", openSync(log, "a")],
    });
    const { stdin, stdout } = child;
    if (stdin === null || stdout === null) throw new Error("the clients have no pipes");
    createInterface({ input: stdout }).on("line", this.onLine);
    stdin.on("error", () => undefined); // `ended` reports the cause.
    const ended = once(child, "close").then(([code, signal]) => {
      if (code !== 0) throw new Error(`the clients ended with ${code ?? signal} in "${mode}": see ${log}`);
    });
    return { ended, stopProducers: () => void stdin.write("\n"), stop: () => void stdin.end() };
  }
}
