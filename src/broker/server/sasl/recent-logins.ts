/**
 * Logins that were good a moment ago, so that not each HTTP request verifies a signature or a password. Any change of
 * the metadata, which has the users, ends them all.
 */
import { createHash } from "node:crypto";
import type { Credentials } from "../../../protocol/security/sasl/authorization.js";
import type { Verdict } from "../../../protocol/security/sasl/exchange.js";
import type { Clock } from "../../../platform/world/clock.js";

type Good = Extract<Verdict, { readonly ok: true }>;

/** So long a token may outlast the removal of its key. */
export const REMEMBER_MS = 5_000;
const LOGINS_MAX = 10_000;

export class RecentLogins {
  #image: object | null = null;
  /** By a digest, so that no secret is kept. */
  #logins = new Map<string, { readonly verdict: Good; readonly untilMs: number }>();

  constructor(private readonly clock: Pick<Clock, "nowMs" | "wallMs">) {}

  /** @param image the metadata by which `check` judges. @param check called unless the login is remembered */
  async judge(
    image: object,
    login: readonly [listener: string, Credentials],
    check: () => Promise<Verdict | null>,
  ): Promise<Verdict | null> {
    if (image !== this.#image || this.#logins.size >= LOGINS_MAX) [this.#image, this.#logins] = [image, new Map()];
    const logins = this.#logins; // not the one that may replace it during the check
    const key = createHash("sha256").update(JSON.stringify(login)).digest("base64");
    const [known, nowMs] = [logins.get(key), this.clock.nowMs()];
    if (known !== undefined && nowMs < known.untilMs && this.clock.wallMs() < (known.verdict.untilMs ?? Infinity))
      return known.verdict;
    const verdict = await check();
    if (verdict?.ok === true) logins.set(key, { verdict, untilMs: nowMs + REMEMBER_MS });
    return verdict;
  }
}
