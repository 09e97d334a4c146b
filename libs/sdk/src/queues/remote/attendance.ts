import type { QueueKeys } from '@synod/queues';
import { type Cancel, FORMATS, onAbort } from '@synod/runtime';
import { Scheduler } from '../scheduler';
import type { Shared } from '../shared';
import { Warnings } from '../warnings';

/** Time for which a queue counts as attended after its last take. */
const LINGER_US = 60_000_000;
/** Number of attended queues above which none lingers. */
const LINGERING_MAX = 256;

interface Attended {
  readonly stopping: AbortController;
  takes: number;
  cancelEnd?: Cancel;
}

/** Does for remote workers what a worker does beside its messages: runs the schedules of the queue, and lets `list` show the queue. */
export class Attendance {
  private readonly queues = new Map<string, Attended>();

  constructor(private readonly shared: Shared) {
    onAbort(shared.calls.closed, () => [...this.queues.keys()].forEach((queue) => this.end(queue)));
  }

  /** Notes a take in progress. Returns a function that notes its end. */
  enter(keys: QueueKeys): Cancel {
    const { queue } = keys;
    const attended = this.queues.get(queue) ?? this.start(keys);
    this.queues.set(queue, attended);
    attended.cancelEnd?.();
    attended.takes++;
    return () => {
      if (--attended.takes > 0 || attended.stopping.signal.aborted) return;
      if (this.queues.size > LINGERING_MAX) this.end(queue);
      else attended.cancelEnd = this.shared.ports.timers.after(LINGER_US, () => this.end(queue));
    };
  }

  private start(keys: QueueKeys): Attended {
    const { store, ports } = this.shared;
    const stopping = new AbortController();
    const { signal } = stopping;
    const warnings = new Warnings(ports, keys.queue);
    store.kv.insert(keys.about, JSON.stringify({ format: FORMATS.queueRows }), { signal }).catch(() => undefined);
    void new Scheduler(this.shared, keys, signal, (error) => warnings.error(error)).run();
    return { stopping, takes: 0 };
  }

  private end(queue: string): void {
    const attended = this.queues.get(queue);
    this.queues.delete(queue);
    attended?.cancelEnd?.();
    attended?.stopping.abort();
  }
}
