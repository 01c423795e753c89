import * as os from "node:os";

/** Describes this machine for benchmark reports. */
export function machineFacts(): { readonly cores: number; readonly memoryMb: number; readonly system: string } {
  return {
    cores: os.availableParallelism(),
    memoryMb: Math.round(os.totalmem() / 2 ** 20),
    system: `${os.type()} ${os.release()} ${os.arch()}`,
  };
}

/** The version of Node. */
export function runtimeVersion(): string {
  return process.version;
}
