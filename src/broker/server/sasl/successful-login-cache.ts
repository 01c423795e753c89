/**
 * Caches successful authentications, so that HTTP requests need not each verify a signature or password. Any metadata
 * change clears the cache, because users are stored in the metadata.
 */
import { createHash } from "node:crypto";
import type { Credentials } from "../../../protocol/security/sasl/http-authorization-header.js";
import type { Verdict } from "../../../protocol/security/sasl/server-mechanism-interface.js";
import type { Clock } from "../../../platform/world/clock.js";

type Good = Extract<Verdict, { readonly ok: true }>;

/** The cache lifetime. A token stays valid for up to this long after its signing key is removed. */
export const REMEMBER_MS = 5_000;
const LOGINS_MAX = 10_000;

export class RecentLogins {
  #image: object | null = null;
  /** Keyed by a digest, so that no secret is stored. */
  #logins = new Map<string, { readonly verdict: Good; readonly untilMs: number }>();

  constructor(private readonly clock: Pick<Clock, "nowMs" | "wallMs">) {}

  /**
   * @param image the metadata that `check` uses
   * @param check called on a cache miss
   */
  async judge(
    image: object,
    login: readonly [listener: string, Credentials],
    check: () => Promise<Verdict | null>,
  ): Promise<Verdict | null> {
    if (image !== this.#image || this.#logins.size >= LOGINS_MAX) [this.#image, this.#logins] = [image, new Map()];
    const logins = this.#logins; // captured, because the cache may be replaced during the check
    const key = createHash("sha256").update(JSON.stringify(login)).digest("base64");
    const [known, nowMs] = [logins.get(key), this.clock.nowMs()];
    if (known !== undefined && nowMs < known.untilMs && this.clock.wallMs() < (known.verdict.untilMs ?? Infinity))
      return known.verdict;
    const verdict = await check();
    if (verdict?.ok === true) logins.set(key, { verdict, untilMs: nowMs + REMEMBER_MS });
    return verdict;
  }
}
