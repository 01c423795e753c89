/** A value that is not there yet, for the path of records. Unlike a promise it is passed on in the very call that brings it, it has one taker, and it cannot fail. It can be awaited. */
import { assert } from "./assert.js";
import { isPromise } from "./realm.js";

/** A promise where the rare case needs a thread or another node. */
export type Eventually<Value> = Value | Later<Value> | Promise<Value>;

export class Later<Value> implements PromiseLike<Value> {
  /** Of a wider type, so that a Later can stand for one of a wider value, as a promise can. */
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

  /** Calls back with the value, at once if it is there. */
  take(taker: (value: Value) => void): void {
    assert(this.#taker === null, "a value has one taker");
    this.#taker = taker;
    if (this.#kept !== null) taker(this.#kept.value);
  }

  map<Next>(next: (value: Value) => Next): Later<Next> {
    const later = new Later<Next>();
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

/** Goes on with a value as soon as it is there. */
export function andThen<Value, Next>(first: Eventually<Value>, next: (value: Value) => Next): Eventually<Next> {
  if (first instanceof Later) return first.map(next);
  return isPromise(first) ? first.then(next) : next(first);
}
