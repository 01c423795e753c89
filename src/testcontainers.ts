/**
 * `import { KontikiContainer } from "kontiki/testcontainers"`: a test cluster in a container. See
 * docs/develop/testing.md.
 *
 * Brokers must advertise the mapped ports, which are known only once the container runs. The container therefore starts
 * idle, and receives the ports and other options through POST /start. The control port is bound to the container's
 * loopback interface, so each call runs `kontiki control` inside the container.
 */
import {
  AbstractStartedContainer,
  GenericContainer,
  type RestartOptions,
  type StartedTestContainer,
  type StopOptions,
  type StoppedTestContainer,
  Wait,
} from "testcontainers";
import { type Ask, type RemoteCluster, remoteCluster } from "./testing/kit/control/http-api-client.js";
import { checkOptions } from "./testing/kit/validate-cluster-options.js";
import type { TestClusterOptions } from "./testing/kit/types.js";
import { addressText } from "./platform/world/host-port-format.js";

export type {
  RemoteBroker,
  RemoteCluster,
  RemoteFault,
  RemoteSnapshot,
} from "./testing/kit/control/http-api-client.js";

/** The options of `startTestCluster`, except for addresses and logging. Paths in settings refer to the container. */
export type KontikiContainerOptions = Omit<TestClusterOptions, (typeof NOT_HERE)[number]>;

const NOT_HERE = ["port", "schemasPort", "host", "advertised", "log"] as const;
const FIRST_PORT = 9092;
/** Where `kontiki dev` serves the schema registry. */
const REGISTRY_PORT = 8081;
const FAULT_CONTROL_PORT = "9080";

/** Defines a container that runs a test cluster. Call `start()` to launch the container. */
export class KontikiContainer extends GenericContainer {
  readonly #options: KontikiContainerOptions;

  /**
   * @param image the name of an image that was built from deploy/Dockerfile
   * @throws TypeError or RangeError for an invalid option
   */
  constructor(image: string, options: KontikiContainerOptions = {}) {
    if (typeof image !== "string")
      throw new TypeError(
        'KontikiContainer: the first argument must be an image name, as in ("kontiki", { nodes: 3 })',
      );
    super(image);
    checkOptions(options);
    for (const name of NOT_HERE)
      if (name in options)
        throw new TypeError(
          `KontikiContainer: unsupported option ${name}: ports are mapped automatically, and logs() returns the log`,
        );
    this.#options = { ...options, nodes: options.nodes ?? 1 };
    this.withCommand([
      "dev",
      "--control",
      FAULT_CONTROL_PORT,
      "--port",
      String(FIRST_PORT),
      "--host",
      "0.0.0.0",
      "--idle",
    ])
      .withExposedPorts(...portsOf(options), ...(options.schemas === true ? [REGISTRY_PORT] : []))
      .withWaitStrategy(Wait.forLogMessage("control: http://"));
  }

  /** Resolves when the cluster is ready for clients. A container that is reused gets a new cluster. */
  override async start(): Promise<StartedKontikiContainer> {
    const container = await super.start();
    try {
      return new StartedKontikiContainer(container, this.#options, await startCluster(container, this.#options));
    } catch (error) {
      await container.stop().catch(() => undefined); // report the original error instead
      throw error;
    }
  }
}

export interface StartedKontikiContainer extends RemoteCluster {}

/** A running container with the methods of `TestCluster`. `close` and `stop` are equivalent. */
export class StartedKontikiContainer extends AbstractStartedContainer {
  readonly #options: KontikiContainerOptions;
  #cluster: RemoteCluster;
  #isStopped = false;

  /** Called by `KontikiContainer.start`. */
  constructor(container: StartedTestContainer, options: KontikiContainerOptions, cluster: RemoteCluster) {
    super(container);
    this.#options = options;
    this.#cluster = cluster;
    this.#offerCalls();
  }

  /** Restarts the container with a new, empty cluster. The mapped ports can change. */
  override async restart(options?: Partial<RestartOptions>): Promise<void> {
    await super.restart(options);
    this.#cluster = await startCluster(this, this.#options);
    this.#offerCalls();
  }

  /** Stops the container, and then rejects if a fault was never triggered. */
  override async stop(options?: Partial<StopOptions>): Promise<StoppedTestContainer> {
    const closed = this.#isStopped ? Promise.resolve() : this.#cluster.close();
    this.#isStopped = true;
    await closed.catch(() => undefined);
    const stopped = await super.stop(options);
    await closed;
    return stopped;
  }

  #offerCalls(): void {
    Object.assign(this, this.#cluster, { close: async () => void (await this.stop()) });
  }
}

const portsOf = ({ nodes = 1 }: KontikiContainerOptions) => Array.from({ length: nodes }, (_, i) => FIRST_PORT + i);

async function startCluster(container: StartedTestContainer, options: KontikiContainerOptions): Promise<RemoteCluster> {
  const host = container.getHost().replace(/^\[(.*)\]$/, "$1");
  const advertised = portsOf(options).map((port) => addressText({ host, port: container.getMappedPort(port) }));
  const ask = askBy(container);
  const started = (await ask("POST", "/start", { ...options, advertised })) as { readonly registry?: string };
  const mapped = () => started.registry?.replace(/\d+$/, String(container.getMappedPort(REGISTRY_PORT)));
  return remoteCluster(advertised, ask, options.schemas === true ? mapped() : "");
}

/**
 * Requests ASCII output, because Testcontainers decodes each chunk separately and corrupts characters that span two.
 */
function askBy(container: StartedTestContainer): Ask {
  return async (method, path, body = {}) => {
    const command = ["kontiki", "control", "--port", FAULT_CONTROL_PORT, "--ascii", method, path, JSON.stringify(body)];
    const { exitCode, stdout, stderr } = await container.exec(command);
    if (exitCode === 0) return JSON.parse(stdout) as unknown;
    throw new Error(stderr.replace(/^kontiki: /, "").trim() || `${method} ${path}: exit code ${exitCode}: ${stdout}`);
  };
}
