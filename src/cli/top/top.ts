/**
 * `kontiki top`: the console's views in a terminal.
 *
 *   key ──▶ navigation-state.ts ──▶ fetch-view-data.ts ──▶ build-pages.ts ──▶ render-page.ts ──▶ screen
 */
import { environment, exit, terminalColumns } from "../../platform/host/process/args-env-stdio.js";
import { hasScreen, openScreen, type Screen } from "../../platform/host/terminal/full-screen-mode.js";
import type { Timer } from "../../platform/world/clock.js";
import { type Address, KafkaClient, type ConnectOptions } from "../../client/cluster/kafka-client.js";
import { UserError } from "../../client/cluster/errors.js";
import { ConnectionPool, type Lease } from "../../client/cluster/connection-pool.js";
import { type ClusterOptions, show, withCluster } from "../run-cluster-command.js";
import { addresses } from "../../tools/common/parse-option-values.js";
import { ViewCache } from "../../tools/console-views/activity/view-cache.js";
import { type Content, frame, plainText } from "./render-page.js";
import { HELP_PAGE, load, requestOf } from "./fetch-view-data.js";
import type { Route } from "./page-content-model.js";
import { initialState, onKey, type Shown, type State } from "./navigation-state.js";

export interface TopOptions extends ClusterOptions {
  readonly topics?: boolean;
  readonly groups?: boolean;
  readonly topic?: string;
  readonly group?: string;
  readonly span: "5m" | "1h";
  readonly once?: boolean;
}

const TIMEOUT_MS = 5_000;
const POLL_MS = 2_000;
/**
 * The fraction of a view's suggested poll interval to use. That interval also allows for client-side work, which here
 * does not run on a broker.
 */
const BROKERS_PART = 0.5;
const WIDE_COLUMNS = 1_000;
const NOTHING: Content = { page: null, error: null, order: null };

export async function top(options: TopOptions): Promise<void> {
  const state = initialState(initialRoute(options), options.span);
  if (options.once === true || options.json === true || !hasScreen()) {
    const { page, data } = await withCluster(options, "nothing", (client) =>
      load(client, new ViewCache(), requestOf(state)),
    );
    return show(options, { text: plainText(page, terminalColumns() || WIDE_COLUMNS), data });
  }
  await withCluster(options, "nothing", async (client) => {
    const others = client.broker.greeting.state?.isServing === false ? [] : (await client.metadata([])).brokers;
    client.close();
    await new Top(client.connectOptions, [client.address, ...addresses(options.bootstrap), ...others], state).ended;
  });
  exit(0);
}

function initialRoute({ topics, groups, topic, group }: TopOptions): Route {
  if (topic !== undefined) return { kind: "topic", name: topic };
  if (group !== undefined) return { kind: "group", name: group };
  return { kind: topics === true ? "topics" : groups === true ? "groups" : "cluster" };
}

class Top {
  readonly ended: Promise<void>;
  readonly #memory = new ViewCache();
  readonly #pool: ConnectionPool;
  readonly #screen: Screen;
  /** The known brokers, starting with the broker that responded most recently. */
  #brokers: readonly Address[] = [];
  #state: State;
  #content = NOTHING;
  #shown: Shown = { page: null, pageRows: 1, lastCursor: 0 };
  #lease: Lease | null = null;
  #timer: Timer | null = null;
  #quit: () => void = () => undefined;
  #fail: (bug: unknown) => void = () => undefined;

  constructor(
    readonly connectOptions: ConnectOptions,
    brokers: readonly Address[],
    state: State,
  ) {
    this.#state = state;
    this.#prefer(brokers);
    this.#pool = new ConnectionPool(connectOptions.clock);
    this.#screen = openScreen({ key: (key) => this.#onKey(key), redraw: () => this.#draw() });
    this.ended = new Promise<void>((resolve, reject) => ([this.#quit, this.#fail] = [resolve, reject])).finally(() => {
      this.#screen.close();
      this.#stopPolling();
      this.#pool.close();
    });
    this.#draw();
    this.#poll();
  }

  #onKey(key: string): void {
    const before = this.#state;
    const state = onKey(before, key, this.#shown);
    if (state === null) return this.#quit();
    this.#state = state;
    if (state.here.route !== before.here.route) this.#content = NOTHING;
    if (this.#content === NOTHING || JSON.stringify(requestOf(state)) !== JSON.stringify(requestOf(before)))
      this.#poll();
    this.#draw();
  }

  #draw(): void {
    const hasColor = (environment()["NO_COLOR"] ?? "") === "";
    const { lines, ...shown } = frame(this.#state, this.#content, { ...this.#screen.size(), hasColor });
    this.#shown = shown;
    this.#screen.draw(lines);
  }

  #stopPolling(): void {
    this.#timer?.cancel();
    this.#lease?.end();
    this.#lease = null;
  }

  /** Starts a poll, cancelling any poll in progress. */
  #poll(): void {
    this.#stopPolling();
    if (this.#state.here.route.kind === "help") return void (this.#content = { ...NOTHING, page: HELP_PAGE });
    const lease = (this.#lease = this.#pool.lease(this.connectOptions));
    this.#load(lease)
      .then(({ nextMs, ...content }) => {
        if (this.#lease !== lease) return;
        this.#stopPolling();
        this.#content = content;
        this.#timer = this.connectOptions.clock.after(nextMs, () => this.#poll());
        this.#draw();
      })
      .catch(this.#fail);
  }

  async #load(lease: Lease): Promise<Content & { readonly nextMs: number }> {
    const request = { ...requestOf(this.#state), quick: this.#content.page === null };
    try {
      const client = await KafkaClient.connect(lease.connectOptions, this.#brokers, TIMEOUT_MS);
      this.#prefer([client.address]);
      const { page, order, nextMs } = await load(client, this.#memory, request);
      return { page, order, nextMs: Math.max(POLL_MS, nextMs * BROKERS_PART), error: null };
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      const old = this.#content.page === null ? "" : "not up to date: ";
      return { ...this.#content, error: old + error.message, nextMs: POLL_MS };
    }
  }

  #prefer(first: readonly Address[]): void {
    const all = [...first, ...this.#brokers].map(({ host, port }) => [`${host}:${port}`, { host, port }] as const);
    this.#brokers = [...new Map(all).values()];
  }
}
