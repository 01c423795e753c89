/**
 * Checks PLAIN passwords against SCRAM credentials. Each check takes milliseconds, so they run in a separate thread,
 * one at a time, and client addresses take turns: a client that floods the broker with wrong passwords only delays
 * itself. Correct passwords are cached.
 */
import { createHmac, timingSafeEqual } from "node:crypto";
import { credentialOf, type ScramMechanism } from "../../../protocol/security/scram.js";
import { PASSWORD_JOB } from "../../../protocol/security/sasl/password-hashing-job.js";
import type { KnownCredential } from "../../../protocol/security/sasl/scram-exchange.js";
import type { Timer } from "../../../platform/world/clock.js";
import { isWorkerFailure } from "../../../platform/world/worker-failure.js";
import type { OwnWorker, World } from "../../../platform/world/world.js";

export interface PasswordCheck {
  readonly user: string;
  readonly password: string;
  readonly mechanism: ScramMechanism;
  readonly credential: KnownCredential;
  /** False once the client has disconnected. */
  isWanted(): boolean;
}

interface Order extends PasswordCheck {
  readonly resolve: (isRight: boolean | null) => void;
}

const WAITING_MAX = 10_000;
const WAITING_PER_ADDRESS_MAX = 1_000;
const KNOWN_MAX = 10_000;
/**
 * After a wrong password, the thread pauses for this multiple of the check's duration, which limits password guessing
 * to a third of a core.
 */
const REST = 2;
/** After this idle time, the thread ends or is left to other work. */
const IDLE_MS = 60_000;

export class PasswordChecks {
  readonly #secret: Uint8Array;
  /** The pending checks by client address, in round-robin order. */
  readonly #waiting = new Map<string, Order[]>();
  #waitingCount = 0;
  /** Cached passwords by user, as HMACs with a key of this process. */
  readonly #known = new Map<string, { readonly storedKey: Uint8Array; readonly seal: Buffer }>();
  #worker: OwnWorker | null = null;
  #isBusy = false;
  #idle: Timer | null = null;
  #isClosed = false;

  constructor(readonly world: World) {
    this.#secret = world.random.bytes(32);
  }

  /**
   * Returns null if too many checks are pending, in total or from this address. Resolves to null if the thread fails.
   */
  check(address: string, check: PasswordCheck): Promise<boolean | null> | null {
    if (this.#isKnown(check)) return Promise.resolve(true);
    const own = this.#waiting.get(address) ?? [];
    if (this.#isClosed || this.#waitingCount >= WAITING_MAX || own.length >= WAITING_PER_ADDRESS_MAX) return null;
    return new Promise((resolve) => {
      own.push({ ...check, resolve });
      this.#waiting.set(address, own);
      this.#waitingCount++;
      if (!this.#isBusy) this.world.own(this.#work(), "checking passwords");
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#waiting.clear();
    this.#idle?.cancel();
    this.#worker?.end();
  }

  async #work(): Promise<void> {
    const { clock } = this.world;
    this.#isBusy = true;
    this.#idle?.cancel();
    for (let order = this.#next(); order !== null && !this.#isClosed; order = this.#next()) {
      const beganMs = clock.nowMs();
      const isRight = order.isWanted() && (await this.#isRight(order).catch(unchecked));
      order.resolve(isRight);
      const tookMs = clock.nowMs() - beganMs;
      if (isRight !== true && tookMs > 0) await clock.sleep(REST * tookMs);
    }
    this.#isBusy = false;
    if (this.#isClosed) return;
    this.#idle = clock.after(IDLE_MS, () => {
      this.#worker?.end();
      this.#worker = null;
    });
  }

  #next(): Order | null {
    const first = this.#waiting.entries().next().value;
    if (first === undefined) return null;
    const [address, orders] = first;
    const order = orders.shift();
    this.#waiting.delete(address);
    if (orders.length > 0) this.#waiting.set(address, orders); // behind all other addresses
    if (order === undefined) return null;
    this.#waitingCount--;
    return order;
  }

  async #isRight(check: Order): Promise<boolean> {
    const { mechanism, credential, password } = check;
    const { salt, iterations } = credential;
    this.#worker ??= this.world.worker();
    const saltedPassword = await this.#worker.run(PASSWORD_JOB, Buffer.from(password), {
      mechanism,
      salt: Buffer.from(salt).toString("base64"),
      iterations,
    });
    const { storedKey } = credentialOf(mechanism, { salt, iterations, saltedPassword });
    const isRight = timingSafeEqual(storedKey, credential.storedKey) && credential.isReal;
    if (isRight) this.#remember(check);
    return isRight;
  }

  #remember(check: PasswordCheck): void {
    if (this.#known.size >= KNOWN_MAX) this.#known.clear();
    this.#known.set(check.user, { storedKey: check.credential.storedKey, seal: this.#sealOf(check) });
  }

  #isKnown(check: PasswordCheck): boolean {
    const known = this.#known.get(check.user);
    if (known === undefined || !check.credential.isReal) return false;
    return (
      Buffer.compare(known.storedKey, check.credential.storedKey) === 0 &&
      timingSafeEqual(known.seal, this.#sealOf(check))
    );
  }

  #sealOf({ user, password }: PasswordCheck): Buffer {
    return createHmac("sha256", this.#secret).update(`${user.length}/${user}${password}`).digest();
  }
}

function unchecked(error: unknown): null {
  if (!isWorkerFailure(error)) throw error;
  return null;
}
