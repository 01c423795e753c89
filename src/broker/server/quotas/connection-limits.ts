/**
 * Limits the number and creation rate of connections: in total, per listener and per address. An excess connection is
 * closed immediately, before its TLS handshake. Kafka delays it instead, which Node's listeners cannot do.
 *
 *   max.connections                 in total; listener.name.<listener>.max.connections applies per listener
 *   max.connections.per.ip          with max.connections.per.ip.overrides as address:number,...
 *   max.connection.creation.rate    per second, in total and per listener as above
 *   connection_creation_rate        a quota per second and address
 *
 * A dedicated inter-broker listener is exempt from the total limits, so brokers can always connect. The longest idle
 * client connection is closed instead (KIP-402, KIP-612).
 */
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { listOf } from "../../../controller/metadata/parse-setting-value.js";
import { CONNECTION_RATE } from "../../../protocol/security/quotas/alter-validation.js";
import { plainAddress } from "../../../protocol/security/quotas/normalize-ip-address.js";
import { Rate, type SampleWindow } from "../../../protocol/security/quotas/rate.js";
import type { Clock } from "../../../platform/world/clock.js";
import type { SettingsReader } from "../../../controller/metadata/broker-settings.js";
import { quotaWindows } from "./client-quotas.js";
import { quotasIn } from "./stored-quotas.js";

/** The parts of a connection that the limits use. */
export interface LimitedConnection {
  readonly busy: boolean;
  readonly lastActiveMs: number;
  close(): void;
}

export interface LimitParts {
  readonly clock: Pick<Clock, "nowMs">;
  readonly settings: SettingsReader<"text" | "number">;
  readonly window: SampleWindow;
  /** The inter-broker listener; null if clients use it too. */
  readonly nodesListener: string | null;
}

/** Maximum number of tracked address rates. At the limit, all rates are cleared. */
const ADDRESSES_MAX = 10_000;
/** The largest value of a setting means no limit. */
const UNLIMITED = 2 ** 31 - 1;

export class ConnectionLimits {
  readonly #open = new Map<LimitedConnection, { readonly listener: string; readonly host: string }>();
  readonly #perListener = new Map<string, number>();
  readonly #perHost = new Map<string, number>();
  readonly #rates = new Map<string, Rate>();
  /** By address; "" is the default. */
  readonly #quotas = new Map<string, number>();
  #overrides: { readonly text: string; readonly limits: ReadonlyMap<string, number> } = { text: "", limits: new Map() };

  constructor(readonly parts: LimitParts) {}

  /**
   * Called when quotas have changed in the metadata.
   *
   * @param changed the metadata keys of the changed quotas, or undefined for all
   */
  update(image: Pick<MetadataImage, "configured" | "config">, changed?: ReadonlySet<string>): void {
    if (changed === undefined) this.#quotas.clear();
    for (const { owner, values } of quotasIn(image, changed)) {
      if (owner.ip === undefined) continue;
      const limit = values.get(CONNECTION_RATE);
      if (limit === undefined) this.#quotas.delete(owner.ip ?? "");
      else this.#quotas.set(owner.ip ?? "", limit);
    }
  }

  /** Checks and counts a new connection. @returns the setting that it exceeds, or null */
  checkNewConnection(listener: string, host: string): string | null {
    return this.beyond(listener, host) ?? this.#tooFast(listener, host);
  }

  /** Checks only the connection counts, which may have grown during the TLS handshake. */
  beyond(listener: string, host: string): string | null {
    const { settings } = this.parts;
    if ((this.#perListener.get(listener) ?? 0) >= this.#ofListener(listener, "max.connections"))
      return "max.connections";
    if (!this.#isForNodes(listener) && this.#open.size >= settings.number("max.connections")) return "max.connections";
    return (this.#perHost.get(host) ?? 0) >= this.#perHostMax(host) ? "max.connections.per.ip" : null;
  }

  /** Counts an open connection. @returns a function to call when it closes */
  enter(listener: string, host: string, connection: LimitedConnection): () => void {
    this.#open.set(connection, { listener, host });
    count(this.#perListener, listener, 1);
    count(this.#perHost, host, 1);
    if (this.#open.size > this.parts.settings.number("max.connections")) this.#closeIdlest();
    return () => {
      if (!this.#open.delete(connection)) return;
      count(this.#perListener, listener, -1);
      count(this.#perHost, host, -1);
    };
  }

  /** A node has connected to a full broker: closes the client connection that was idle longest. */
  #closeIdlest(): void {
    let idlest: LimitedConnection | null = null;
    for (const [one, { listener }] of this.#open) {
      if (this.#isForNodes(listener)) continue;
      if (idlest === null || (one.busy ? 1 : 0) - (idlest.busy ? 1 : 0) < 0) idlest = one;
      else if (one.busy === idlest.busy && one.lastActiveMs < idlest.lastActiveMs) idlest = one;
    }
    idlest?.close();
  }

  #isForNodes(listener: string): boolean {
    return listener === this.parts.nodesListener;
  }

  #perHostMax(host: string): number {
    const { settings } = this.parts;
    const text = settings.text("max.connections.per.ip.overrides") ?? "";
    if (text !== this.#overrides.text) this.#overrides = { text, limits: readOverrides(text) };
    return this.#overrides.limits.get(host) ?? settings.number("max.connections.per.ip");
  }

  #ofListener(listener: string, setting: "max.connections" | "max.connection.creation.rate"): number {
    const own = this.parts.settings.text(`listener.name.${listener.toLowerCase()}.${setting}`);
    return own === null ? this.parts.settings.number(setting) : Number(own);
  }

  /** Counts only accepted connections, so that rejected attempts do not use up the rate. */
  #tooFast(listener: string, host: string): string | null {
    const setting = "max.connection.creation.rate";
    const limits: (readonly [key: string, limit: number, setting: string])[] = [];
    const add = (key: string, limit: number, of: string) => limit < UNLIMITED && limits.push([key, limit, of]);
    add(`listener ${listener}`, this.#ofListener(listener, setting), setting);
    if (!this.#isForNodes(listener)) add("all", this.parts.settings.number(setting), setting);
    if (this.#quotas.size > 0)
      add(`ip ${host}`, this.#quotas.get(host) ?? this.#quotas.get("") ?? UNLIMITED, CONNECTION_RATE);
    if (limits.length === 0) return null;
    const nowMs = this.parts.clock.nowMs();
    const counted: Rate[] = [];
    for (const [key, limit, of] of limits) {
      const rate = this.#rate(key);
      rate.record(1, nowMs);
      counted.push(rate);
      if (limit > 0 && rate.perSecond(nowMs) <= limit) continue;
      for (const one of counted) one.record(-1, nowMs);
      return of;
    }
    return null;
  }

  #rate(key: string): Rate {
    let rate = this.#rates.get(key);
    if (rate !== undefined) return rate;
    if (this.#rates.size >= ADDRESSES_MAX) this.#rates.clear();
    this.#rates.set(key, (rate = new Rate(this.parts.window)));
    return rate;
  }
}

/** @param nodesListener the inter-broker listener; null if clients use it too */
export function connectionLimits(
  { world, settings }: { readonly world: { readonly clock: Clock }; readonly settings: LimitParts["settings"] },
  nodesListener: string | null,
): ConnectionLimits {
  return new ConnectionLimits({ clock: world.clock, settings, window: quotaWindows(settings).requests, nodesListener });
}

function count(counts: Map<string, number>, key: string, by: number): void {
  const now = (counts.get(key) ?? 0) + by;
  if (now === 0) counts.delete(key);
  else counts.set(key, now);
}

function readOverrides(text: string): ReadonlyMap<string, number> {
  return new Map(
    listOf(text).map((item) => {
      const at = item.lastIndexOf(":");
      return [plainAddress(item.slice(0, at)) ?? item, Number(item.slice(at + 1))];
    }),
  );
}
