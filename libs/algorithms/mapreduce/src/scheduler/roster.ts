import type { AttemptId, WorkerId } from '../ids';
import type { Registration } from './events';
import type { WorkerName } from './journal';
import type { Payloads } from './model';
import type { EffectQueue } from './effect-queue';

/** Grace period in which a disconnected worker can reconnect without losing its tasks. */
export const RECONNECT_MS = 1_000;
/** Maximum time for which a new master waits for the workers of the previous master. */
export const ADOPTION_MS = 2_000;

/** A worker that has a session with this master. */
export interface Worker extends WorkerName {
  readonly address: string;
  readonly slots: number;
  /** Attempts whose final report has not arrived yet, including attempts that are being stopped. */
  readonly busy: Set<AttemptId>;
}

interface AbsentWorker extends WorkerName {
  readonly deadlineMs: number;
}

/** The workers that are connected, and the absent workers that may still return. */
export class Roster<P extends Payloads> {
  readonly connected = new Map<WorkerId, Worker>();
  private readonly absent = new Map<WorkerId, AbsentWorker>();
  /** Workers of the previous master that have not yet registered with this master. This master does not know which attempts they run. */
  private readonly awaited = new Set<WorkerId>();

  constructor(private readonly effects: EffectQueue<P>) {}

  get adopting(): boolean {
    return this.awaited.size > 0;
  }

  get slots(): number {
    return [...this.connected.values()].reduce((sum, { slots }) => sum + slots, 0);
  }

  has(worker: WorkerId): boolean {
    return this.connected.has(worker) || this.absent.has(worker);
  }

  names(): WorkerName[] {
    return [...this.connected.values(), ...this.absent.values()].map(({ worker, node }) => ({ worker, node }));
  }

  overdue(nowMs: number): WorkerName[] {
    return [...this.absent.values()].filter(({ deadlineMs }) => deadlineMs <= nowMs);
  }

  /** Starts the grace period in which the previous master's workers can register with this master. */
  inherit(names: readonly WorkerName[], nowMs: number): void {
    for (const name of names) {
      this.absent.set(name.worker, { ...name, deadlineMs: nowMs + ADOPTION_MS });
      this.awaited.add(name.worker);
    }
  }

  connect({ worker, node, address, slots, running }: Registration): Worker {
    const known = this.has(worker);
    const connected = { worker, node, address, slots, busy: new Set(running) };
    this.absent.delete(worker);
    this.awaited.delete(worker);
    this.connected.set(worker, connected);
    if (!known) this.save();
    return connected;
  }

  disconnect(worker: WorkerId, nowMs: number): void {
    const node = this.connected.get(worker)?.node;
    if (node === undefined) return;
    this.connected.delete(worker);
    this.absent.set(worker, { worker, node, deadlineMs: nowMs + RECONNECT_MS });
  }

  /** Removes a worker. Returns undefined if the worker is unknown. */
  remove(worker: WorkerId): WorkerName | undefined {
    const name = this.connected.get(worker) ?? this.absent.get(worker);
    for (const group of [this.connected, this.absent, this.awaited]) group.delete(worker);
    if (name !== undefined) this.save();
    return name;
  }

  private save(): void {
    this.effects.put({ kind: 'roster', workers: this.names() });
  }
}
