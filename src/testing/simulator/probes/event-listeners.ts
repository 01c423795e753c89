/** A synchronous event. Listeners are called in the order in which they were added. */
export class EventListeners<T> {
  readonly #listeners: ((what: T) => void)[] = [];

  on(listener: (what: T) => void): void {
    this.#listeners.push(listener);
  }

  emit(what: T): void {
    for (const listener of this.#listeners) listener(what);
  }
}
