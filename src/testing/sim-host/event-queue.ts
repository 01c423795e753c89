/**
 * A priority queue of events, ordered by time and then by scheduling order. It does not use base/min-heap.ts, whose
 * comparator call would dominate the cost of a simulation. Four children per node make the heap shallower, and they are
 * adjacent in memory.
 */
export interface Timed {
  readonly atMs: number;
  readonly order: number;
}

const CHILDREN = 4;

export class EventQueue<Event extends Timed> {
  readonly #events: Event[] = [];

  get size(): number {
    return this.#events.length;
  }

  peek(): Event | undefined {
    return this.#events[0];
  }

  push(event: Event): void {
    const events = this.#events;
    const { atMs, order } = event;
    let at = events.length;
    events.push(event);
    while (at > 0) {
      const up = Math.floor((at - 1) / CHILDREN);
      const parent = events[up] as Event; // every index but 0 has a parent
      if (parent.atMs < atMs || (parent.atMs === atMs && parent.order < order)) break;
      events[at] = parent;
      at = up;
    }
    events[at] = event;
  }

  pop(): Event | undefined {
    const events = this.#events;
    const top = events[0];
    const last = events.pop();
    if (last === undefined || events.length === 0) return top;
    const { atMs, order } = last;
    const count = events.length;
    let at = 0;
    for (;;) {
      const first = CHILDREN * at + 1;
      if (first >= count) break;
      const end = Math.min(first + CHILDREN, count);
      let earliest = first;
      let child = events[first] as Event; // first < count
      for (let i = first + 1; i < end; i++) {
        const other = events[i] as Event;
        if (other.atMs < child.atMs || (other.atMs === child.atMs && other.order < child.order)) {
          earliest = i;
          child = other;
        }
      }
      if (atMs < child.atMs || (atMs === child.atMs && order < child.order)) break;
      events[at] = child;
      at = earliest;
    }
    events[at] = last;
    return top;
  }
}
