/**
 * Caches successful authentications, so that HTTP requests need not each verify a signature or password. Any metadata
 * change clears the cache, because users are stored in the metadata.
 */
import { createHash } from "node:crypto";
import type { Credentials } from "../../../protocol/security/sasl/http-authorization-header.js";
import type { AuthenticationResult } from "../../../protocol/security/sasl/server-mechanism-interface.js";
import type { Clock } from "../../../platform/world/clock.js";

type Good = Extract<AuthenticationResult, { readonly ok: true }>;

/** The cache lifetime. A token stays valid for up to this long after its signing key is removed. */
export const REMEMBER_MS = 5_000;
const LOGINS_MAX = 10_000;

export class AuthenticationCache {
  #image: object | null = null;
  /** Keyed by a digest, so that no secret is stored. */
  #logins = new Map<string, { readonly result: Good; readonly untilMs: number }>();

  constructor(private readonly clock: Pick<Clock, "nowMs" | "wallMs">) {}

  /**
   * @param image the metadata that `check` uses
   * @param check called on a cache miss
   */
  async authenticate(
    image: object,
    login: readonly [listener: string, Credentials],
    check: () => Promise<AuthenticationResult | null>,
  ): Promise<AuthenticationResult | null> {
    if (image !== this.#image || this.#logins.size >= LOGINS_MAX) [this.#image, this.#logins] = [image, new Map()];
    const logins = this.#logins; // captured, because the cache may be replaced during the check
    const key = createHash("sha256").update(JSON.stringify(login)).digest("base64");
    const [known, nowMs] = [logins.get(key), this.clock.nowMs()];
    if (known !== undefined && nowMs < known.untilMs && this.clock.wallMs() < (known.result.untilMs ?? Infinity))
      return known.result;
    const result = await check();
    if (result?.ok === true) logins.set(key, { result, untilMs: nowMs + REMEMBER_MS });
    return result;
  }
}
