/** Login sessions. They are stored only in this thread's memory, so they are valid on one node and lost on restart. */
import { createHash } from "node:crypto";
import { sameText } from "../../protocol/security/constant-time-compare.js";
import type { SaslLogin } from "../../protocol/security/sasl-client.js";
import type { UserConnections } from "./user-connections.js";
import type { ClientWorld } from "./broker-dialer.js";

export const SESSION_IDLE_MS = 2 * 3_600_000;
export const SESSION_MAX_MS = 12 * 3_600_000;
/** Beyond these limits, the least recently used session is closed. */
export const SESSIONS_MAX = { all: 1_000, perUser: 20 };
const TOKEN_BYTES = 32;

interface Session {
  readonly account: UserConnections;
  readonly beganMs: number;
  readonly usedMs: number;
}

export class Sessions {
  /** Sessions in LRU order, keyed by token hash so that lookup timing reveals nothing about the tokens. */
  readonly #all = new Map<string, Session>();

  constructor(readonly world: Pick<ClientWorld, "clock" | "random">) {}

  /** Closes expired sessions, and returns the number that remain. */
  count(): number {
    this.#end((session) => this.#hasExpired(session));
    return this.#all.size;
  }

  /**
   * @param made the newly authenticated account, which is closed if one with the same credentials already exists
   * @returns the session token
   */
  open(made: UserConnections): string {
    const { clock, random } = this.world;
    this.count();
    const own = [...this.#all.values()].filter(({ account }) => account.user === made.user);
    const account = own.find((one) => sameText(secretOf(one.account.login), secretOf(made.login)))?.account ?? made;
    if (account !== made) made.close();
    const token = Buffer.from(random.bytes(TOKEN_BYTES)).toString("base64url");
    this.#all.set(hashOf(token), { account, beganMs: clock.nowMs(), usedMs: clock.nowMs() });
    const [oldest] =
      own.length >= SESSIONS_MAX.perUser ? own : this.#all.size > SESSIONS_MAX.all ? this.#all.values() : [];
    this.#end((session) => session === oldest);
    return token;
  }

  use(token: string | null): UserConnections | null {
    const key = hashOf(token ?? "");
    const session = this.#all.get(key);
    if (session === undefined) return null;
    if (this.#hasExpired(session)) return (this.close(token), null);
    this.#all.delete(key);
    this.#all.set(key, { ...session, usedMs: this.world.clock.nowMs() });
    return session.account;
  }

  close(token: string | null): void {
    const found = this.#all.get(hashOf(token ?? ""));
    if (found !== undefined) this.#end((session) => session === found);
  }

  /** Closes the account's sessions, or all sessions if no account is given. */
  closeAll(account?: UserConnections): void {
    this.#end((session) => account === undefined || session.account === account);
  }

  #hasExpired({ beganMs, usedMs }: Session): boolean {
    const nowMs = this.world.clock.nowMs();
    return nowMs - usedMs >= SESSION_IDLE_MS || nowMs - beganMs >= SESSION_MAX_MS;
  }

  #end(isOver: (session: Session) => boolean): void {
    const unused = new Set<UserConnections>();
    for (const [key, session] of this.#all) if (isOver(session) && this.#all.delete(key)) unused.add(session.account);
    for (const { account } of this.#all.values()) unused.delete(account);
    for (const account of unused) account.close();
  }
}

function hashOf(token: string): string {
  return createHash("sha256").update(token).digest("base64");
}

function secretOf(login: SaslLogin | null): string {
  return login === null ? "" : `${login.mechanism} ${"password" in login ? login.password : login.token()}`;
}
