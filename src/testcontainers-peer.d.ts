/**
 * Declares the parts of the optional `testcontainers` peer dependency that testcontainers.ts uses, so that builds need
 * not install its 170 packages. This file is not published. Users see the real declarations, and
 * test/harness/foreign/testcontainers.sh checks this file against them.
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
