/**
 * The keys that sign a listener's tokens. They are read at the start, and then every
 * `sasl.oauthbearer.jwks.endpoint.refresh.ms`. Since providers rotate their keys, a token with an unknown key causes a
 * rate-limited early refresh.
 */
import { errorMessage } from "../../../platform/base/cross-realm-type-checks.js";
import { keysFor, validateToken, readToken } from "../../../protocol/security/sasl/jwt.js";
import { readKeySet, type TokenKey } from "../../../protocol/security/sasl/jwks.js";
import type { TokenRules } from "../../../protocol/security/sasl/server-options.js";
import type { AuthenticationResult } from "../../../protocol/security/sasl/server-mechanism-interface.js";
import type { Timer } from "../../../platform/world/clock.js";
import type { World } from "../../../platform/world/world.js";
import { fetchText } from "./read-file-or-url.js";

const TIMEOUT_MS = 10_000;
/** The minimum time between two early refreshes. */
const EARLY_APART_MS = 10_000;

export class JwksCache {
  #keys: readonly TokenKey[] = [];
  #reading: Promise<void> | null = null;
  #earlyMs = -Infinity;
  #failures = 0;
  #next: Timer | null = null;
  #isClosed = false;

  constructor(
    readonly world: World,
    readonly rules: TokenRules,
  ) {}

  /** Reads the keys for the first time. The broker starts even if the provider is down. */
  open(): Promise<void> {
    return this.#read();
  }

  async verify(text: string): Promise<AuthenticationResult> {
    const token = readToken(text);
    if ("wrong" in token) return { ok: false, reason: token.wrong };
    const nowMs = this.world.clock.nowMs();
    if (
      keysFor(token, this.#keys).length === 0 &&
      (this.#reading !== null || nowMs - this.#earlyMs >= EARLY_APART_MS)
    ) {
      if (this.#reading === null) this.#earlyMs = nowMs;
      await this.#read();
    }
    return validateToken(token, keysFor(token, this.#keys), this.rules, this.world.clock.wallMs());
  }

  close(): void {
    this.#isClosed = true;
    this.#next?.cancel();
  }

  /** Concurrent callers share one read. */
  #read(): Promise<void> {
    this.#reading ??= this.#readOnce().finally(() => {
      this.#reading = null;
    });
    return this.#reading;
  }

  async #readOnce(): Promise<void> {
    const { keysUrl, refreshMs, retryMs, retryMaxMs, tls } = this.rules;
    const { clock, logger } = this.world;
    this.#next?.cancel();
    try {
      const found = readKeySet(await fetchText(this.world, keysUrl, tls, TIMEOUT_MS));
      if ("wrong" in found) throw new Error(found.wrong);
      if (this.#failures > 0) logger.info({ keys: found.length }, "OAUTHBEARER key refresh has recovered");
      this.#keys = found;
      this.#failures = 0;
    } catch (error) {
      // The old keys stay valid.
      const reason = errorMessage(error);
      if (this.#failures++ === 0)
        logger.warn(
          { reason, known: this.#keys.length },
          "OAUTHBEARER key refresh failed: check sasl.oauthbearer.jwks.endpoint.url",
        );
    }
    if (this.#isClosed) return;
    const backoffMs = Math.min(retryMaxMs, retryMs * 2 ** Math.min(this.#failures - 1, 20));
    this.#next = clock.after(this.#failures === 0 ? refreshMs : Math.max(100, backoffMs), () =>
      this.world.own(this.#read(), "refreshing OAUTHBEARER keys"),
    );
  }
}
