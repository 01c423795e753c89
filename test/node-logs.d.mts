import type { ChildProcess } from "node:child_process";

export function collectLogs(name: string): (hasFailed: boolean) => void;
export function logWriter(name: string): (text: string) => void;
export function recordOutput(name: string, child: ChildProcess): void;
