import type { ChildProcess, SpawnOptions } from "node:child_process";
import type { SignalConstants } from "node:os";

/** `env` is added to this process's environment. With `logFile`, the output goes there and `printed` stays empty. */
export type LaunchOptions = Omit<SpawnOptions, "stdio"> & { readonly logFile?: string };

export interface Launched {
  readonly child: ChildProcess;
  readonly printed: { readonly stdout: string; readonly stderr: string; readonly all: string };
  /** The exit code or signal, once the output is complete. A descendant that inherited the pipes delays it. */
  readonly ended: Promise<number | keyof SignalConstants>;
  readonly stop: (signal: keyof SignalConstants) => Launched["ended"];
}

export const MAIN: string;
export function launch(program: string, args: readonly string[], options?: LaunchOptions): Launched;
export function launchKontiki(args: readonly string[], options?: LaunchOptions): Launched;
export function hasExited(child: ChildProcess): boolean;
export function settingsEnvironment(settings: Iterable<readonly [string, string]>): Record<string, string>;

export const WITHOUT_EXTRA_CA_CERTS: Readonly<Record<string, string>>;
