/**
 * Runs the simulation's steps ("turns") on Node's real event loop, and meanwhile blocks access to the real clock,
 * timers and random numbers. No other file in sim-host/ uses the real environment.
 *
 * Between two events, every promise chain has to settle. Only the end of a macrotask guarantees that, and Node runs the
 * microtasks between any two immediates. So turns are scheduled in batches of hundreds, with one immediate each. A
 * batch runs in one phase of the event loop, so no other callback (a socket, a test runner's timer) interrupts it. On
 * Node 20, a turn in a batch of 512 takes 0.07 µs, or 0.25 µs with promises to settle. An immediate that schedules the
 * next one takes 1.5 µs, because it polls the operating system each time. (`process._tickCallback` and V8's natives
 * also drain microtasks, but without guarantees. `vm` drains only promises created in its context.)
 *
 * During a batch, nondeterministic globals throw for every caller, including packages, so that a run cannot depend on
 * them. Only a reference that was saved earlier bypasses this guard, and the architecture test ensures that our own
 * code saves none.
 */
import { BufferPool } from "../../platform/base/buffer-pool.js";
import { isBytes, toError } from "../../platform/base/cross-realm-type-checks.js";
import { FrameSplitter } from "../../protocol/wire/frame.js";

/** The size of the first batch of turns. It is small for the sake of short runs, and doubles with each batch. */
const TURNS_FIRST = 64;
const TURNS_MAX = 4096;
const UNINITIALIZED = 0xa7; // fills new buffers, so that uninitialized memory is the same in every run
const RELEASED = 0xd2; // fills buffers that were returned to a pool

const real = {
  setImmediate: globalThis.setImmediate,
  now: globalThis.performance.now.bind(globalThis.performance),
  Date: globalThis.Date,
  allocUnsafe: Buffer.allocUnsafe,
  allocUnsafeSlow: Buffer.allocUnsafeSlow,
};

/** Thrown if a nondeterministic global, such as `Date.now`, is used while a simulation runs. */
export class RealWorldTouched extends Error {
  override readonly name = "RealWorldTouched";
  constructor(what: string) {
    super(`${what} was used while a simulation runs; take it from the World`);
  }
}

/** Real milliseconds, for measuring how fast a simulation is. Nothing in a simulation may depend on them. */
export function realMs(): number {
  return real.now();
}

export interface TurnsOptions {
  /** Whether nondeterministic globals throw during the turns. False only for tests whose own code uses them. */
  readonly guarded: boolean;
  /** Called with unhandled promise rejections that occur during a turn. */
  readonly onStray: (error: unknown) => void;
  /** Called between batches of turns, when the real clock and timers are usable. */
  readonly onPause?: () => void;
}

/** Calls `step` once a turn until it returns false or throws. All promises settle between two calls. */
export function takeTurns(step: () => boolean, { guarded, onStray, onPause }: TurnsOptions): Promise<void> {
  return new Promise((resolve, reject) => {
    let going = true;
    let turns = TURNS_FIRST;
    let outcome = () => resolve();
    let lift: () => void = () => undefined;
    const fail = (error: unknown) => {
      going = false;
      outcome = () => reject(toError(error));
    };
    const turn = () => {
      if (!going) return;
      try {
        going = step();
      } catch (error) {
        fail(error);
      }
    };
    const first = () => {
      process.on("unhandledRejection", onStray);
      if (guarded) lift = raiseGuard();
    };
    const last = () => {
      lift();
      process.off("unhandledRejection", onStray);
      try {
        if (going) onPause?.();
      } catch (error) {
        fail(error);
      }
      if (going) list();
      else outcome();
    };
    const list = () => {
      real.setImmediate(first);
      for (let i = 0; i < turns; i++) real.setImmediate(turn);
      real.setImmediate(last);
      turns = Math.min(turns * 2, TURNS_MAX);
    };
    list();
  });
}

type Call = (...given: unknown[]) => unknown;

interface Guarded {
  readonly target: object;
  readonly name: string;
  /** Creates the guarded replacement for the original function. */
  readonly instead: (original: Call) => unknown;
}

const guard = { isInPlace: false, raised: 0 };

/**
 * Makes nondeterministic globals throw until the returned function is called. The replacements are installed
 * permanently, and call the originals while the guard is inactive. Each change to `Math` or `Buffer` makes V8 discard
 * all optimized code that uses them, so restoring the originals every time would take a quarter of a run.
 */
export function raiseGuard(): () => void {
  if (!guard.isInPlace) listGuarded().forEach(replace);
  guard.isInPlace = true;
  guard.raised++;
  return () => void guard.raised--;
}

/**
 * Installs a replacement. The few non-configurable properties are skipped, because they call other guarded functions.
 */
function replace({ target, name, instead }: Guarded): void {
  const descriptor = Object.getOwnPropertyDescriptor(target, name);
  if (descriptor?.configurable === false) return;
  const value = instead(Reflect.get(target, name) as Call); // the list holds functions only
  Object.defineProperty(target, name, {
    value,
    writable: true,
    configurable: true,
    enumerable: descriptor?.enumerable ?? false,
  });
}

function check(what: string): void {
  if (guard.raised > 0) throw new RealWorldTouched(what);
}

/** Guards a function and its function-valued properties, such as `hrtime.bigint` and the promisified `setTimeout`. */
function throwing(original: Call, what: string): Call {
  return new Proxy(original, {
    apply(target, self, given: unknown[]) {
      check(what);
      return Reflect.apply(target, self, given);
    },
    get(target, name) {
      const value: unknown = Reflect.get(target, name);
      return typeof value === "function" && !(name in Function.prototype)
        ? throwing(value as Call, `${what}.${String(name)}`)
        : value;
    },
  });
}

function listGuarded(): readonly Guarded[] {
  const all = (target: object | undefined, label: string, names: string): Guarded[] =>
    target === undefined
      ? []
      : names
          .split(" ")
          .filter((name) => name in target)
          .map((name) => ({ target, name, instead: (original) => throwing(original, `${label}${name}`) }));
  const timers = "setTimeout setInterval setImmediate";
  const draws =
    "randomBytes randomInt randomUUID randomFill randomFillSync getRandomValues pbkdf2 scrypt generateKeyPair generateKey";
  const zlibAsync =
    "gzip gunzip deflate inflate deflateRaw inflateRaw unzip brotliCompress brotliDecompress zstdCompress zstdDecompress";
  return [
    ...all(globalThis, "", `${timers} fetch`),
    ...all(process.getBuiltinModule("node:timers"), "timers.", timers),
    ...all(process.getBuiltinModule("node:timers/promises"), "timers/promises.", timers),
    ...all(real.Date, "Date.", "now"),
    { target: globalThis, name: "Date", instead: guardedDate },
    ...all(Math, "Math.", "random"),
    ...all(globalThis.performance, "performance.", "now"),
    ...all(globalThis.crypto, "crypto.", "getRandomValues randomUUID"),
    ...all(process.getBuiltinModule("node:crypto"), "crypto.", draws),
    ...all(process.getBuiltinModule("node:zlib"), "zlib.", zlibAsync),
    ...all(process, "process.", "nextTick hrtime uptime"),
    { target: Buffer, name: "allocUnsafe", instead: () => fresh(real.allocUnsafe) },
    { target: Buffer, name: "allocUnsafeSlow", instead: () => fresh(real.allocUnsafeSlow) },
    { target: BufferPool.prototype, name: "give", instead: emptied },
    { target: BufferPool.prototype, name: "giveIfLent", instead: emptied },
    { target: FrameSplitter.prototype, name: "recycle", instead: emptied },
  ];
}

function fresh(allocate: (bytes: number) => Buffer): (bytes: number) => Buffer {
  return (bytes) => (guard.raised > 0 ? allocate(bytes).fill(UNINITIALIZED) : allocate(bytes));
}

/**
 * Overwrites buffers that are returned to a pool, even if they are too small to be reused, to expose use after release.
 */
function emptied(give: Call): Call {
  return function (this: unknown, ...given: unknown[]) {
    const [view] = given;
    if (guard.raised > 0 && isBytes(view)) view.fill(RELEASED);
    return Reflect.apply(give, this, given);
  };
}

/** Guards the forms of `Date` that read the current time. `new Date(wallMs)` is still allowed. */
function guardedDate(): DateConstructor {
  return new Proxy(real.Date, {
    construct(target, given: unknown[], newTarget: new () => object) {
      if (given.length === 0) check("new Date()");
      return Reflect.construct(target, given, newTarget) as object;
    },
    apply(target) {
      check("Date()");
      return target();
    },
  });
}
