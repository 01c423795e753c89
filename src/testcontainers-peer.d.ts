/**
 * What testcontainers.ts uses of its optional peer, which has 170 packages that no build should have to install. This file is not published: users see the real
 * declarations, and test/harness/foreign/testcontainers.sh checks ours against them.
 */
declare module "testcontainers" {
  export interface StopOptions {
    timeout: number;
    remove: boolean;
    removeVolumes: boolean;
  }

  export interface RestartOptions {
    timeout: number;
  }

  export interface StoppedTestContainer {
    getId(): string;
  }

  export interface WaitStrategy {
    withStartupTimeout(ms: number): WaitStrategy;
  }

  export class Wait {
    static forLogMessage(message: string): WaitStrategy;
  }

  export type StartedTestContainer = AbstractStartedContainer;

  export class AbstractStartedContainer {
    constructor(started: StartedTestContainer);
    stop(options?: Partial<StopOptions>): Promise<StoppedTestContainer>;
    restart(options?: Partial<RestartOptions>): Promise<void>;
    getHost(): string;
    getMappedPort(port: number): number;
    exec(command: string[]): Promise<{ stdout: string; stderr: string; exitCode: number }>;
  }

  export class GenericContainer {
    constructor(image: string);
    withCommand(command: string[]): this;
    withExposedPorts(...ports: number[]): this;
    withWaitStrategy(strategy: WaitStrategy): this;
    start(): Promise<StartedTestContainer>;
  }
}
