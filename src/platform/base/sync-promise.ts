/**
 * A lightweight promise for the record hot path. Unlike a promise, it calls back synchronously when it is settled, has
 * a single consumer, and cannot fail. It can be awaited.
 */
import { assert } from "./assert.js";
import { isPromise } from "./cross-realm-type-checks.js";

/** A value or a pending value. Promises are for the rare cases that need a thread or another node. */
export type Eventually<Value> = Value | SyncPromise<Value> | Promise<Value>;

export class SyncPromise<Value> implements PromiseLike<Value> {
  /** Typed with `never`, so that `SyncPromise` is covariant in its value, like a promise. */
  #taker: ((value: never) => void) | null = null;
  #kept: { readonly value: Value } | null = null;
  #isSettled = false;
  #promise: Promise<Value> | null = null;

  settle(value: Value): void {
    assert(!this.#isSettled, "a value comes once");
    this.#isSettled = true;
    if (this.#taker === null) this.#kept = { value };
    else this.#taker(value as never);
  }

  /** Calls back with the value, immediately if it is already available. */
  take(taker: (value: Value) => void): void {
    assert(this.#taker === null, "a value has one taker");
    this.#taker = taker;
    if (this.#kept !== null) taker(this.#kept.value);
  }

  map<Next>(next: (value: Value) => Next): SyncPromise<Next> {
    const later = new SyncPromise<Next>();
    this.take((value) => later.settle(next(value)));
    return later;
  }

  then<Next = Value, Never = never>(
    onValue?: ((value: Value) => Next | PromiseLike<Next>) | null,
    onError?: ((error: unknown) => Never | PromiseLike<Never>) | null,
  ): Promise<Next | Never> {
    return (this.#promise ??= new Promise((resolve) => this.take(resolve))).then(onValue, onError);
  }
}

/** Applies `next` as soon as the value is available. */
export function andThen<Value, Next>(first: Eventually<Value>, next: (value: Value) => Next): Eventually<Next> {
  if (first instanceof SyncPromise) return first.map(next);
  return isPromise(first) ? first.then(next) : next(first);
}
