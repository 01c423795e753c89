/** The part of processes.mjs that typed benchmarks use. */
import type { ChildProcess } from "node:child_process";

export const DIST: string;

export class Nodes {
  readonly data: string;
  readonly ports: readonly number[];
  readonly controllerPorts: readonly number[];
  readonly children: ReadonlyMap<number, ChildProcess>;
  readonly overrides: Map<number, Readonly<Record<string, string | number>>>;
  format(id: number): Promise<void>;
  launch(id: number): Promise<void>;
  kill(id: number, signal: "SIGKILL" | "SIGTERM"): Promise<void>;
}
