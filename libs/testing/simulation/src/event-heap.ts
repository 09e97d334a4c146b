/** Owner of an event, usually a simulated process. Events of a dead owner are skipped. Events of a suspended owner are deferred. */
export interface Owner {
  /** Queue for the events that arrive while the owner computes. */
  readonly processor?: { readonly isBusy: boolean; enqueue(event: () => void): void } | undefined;
  /** Node number; 0 for global events. */
  readonly id: number;
  /** Name of the node; `world` for events that belong to no node. */
  readonly node: string;
  readonly state: 'running' | 'suspended' | 'dead';
  defer?(run: () => void): void;
}

/** Event in a simulation. `at` is the planned time of the event, in microseconds of virtual time. */
export interface Event {
  readonly at: number;
  readonly seq: number;
  readonly owner: Owner;
  /** Callback to run when the event fires; undefined if the event was cancelled. */
  run: (() => void) | undefined;
}

/**
 * Binary heap of pending events, earliest first. Events due at the same time run in the order in which they were
 * scheduled.
 */
export class EventHeap {
  private readonly events: Event[] = [];

  get size(): number {
    return this.events.length;
  }

  peek(): Event | undefined {
    return this.events[0];
  }

  push(event: Event): void {
    const { events } = this;
    let index = events.length;
    events.push(event);
    while (index > 0) {
      const parent = (index - 1) >> 1;
      const above = events[parent] as Event;
      if (before(above, event)) break;
      events[index] = above;
      index = parent;
    }
    events[index] = event;
  }

  pop(): Event | undefined {
    const { events } = this;
    const first = events[0];
    const last = events.pop();
    if (first === undefined || last === undefined || events.length === 0) return first;
    const size = events.length;
    let index = 0;
    for (;;) {
      let child = 2 * index + 1;
      if (child >= size) break;
      if (child + 1 < size && before(events[child + 1] as Event, events[child] as Event)) child++;
      const below = events[child] as Event;
      if (before(last, below)) break;
      events[index] = below;
      index = child;
    }
    events[index] = last;
    return first;
  }
}

function before(a: Event, b: Event): boolean {
  return a.at < b.at || (a.at === b.at && a.seq < b.seq);
}
