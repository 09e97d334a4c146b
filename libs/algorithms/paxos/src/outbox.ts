import type { ReplicaId } from './ballot';
import type { Delivery, Effects, Settled } from './effects';
import type { Message } from './messages';
import type { RareState } from './rare-states';
import type { ReplicaRecord } from './records';

const NONE: readonly never[] = Object.freeze([]);

/** Result of every step that has no effects. The object is shared to save memory. */
export const NO_EFFECTS: Effects = Object.freeze({
  sendNow: NONE,
  persist: NONE,
  send: NONE,
  chosen: NONE,
  settled: NONE,
  needsSnapshot: NONE,
  reached: NONE,
});

type Lists = { readonly [K in keyof Effects]: Effects[K][number][] };

/** Collects the effects of one step. All parts of a replica write to the same outbox. */
export class Outbox {
  private gathered: Lists | undefined;

  /** Sends a message immediately, without waiting for the disk. Any records that the message depends on must already be durable. */
  sendNow(to: ReplicaId, message: Message): void {
    this.lists.sendNow.push({ to, message });
  }

  /** Sends a message only after all earlier log records are on disk. */
  send(to: ReplicaId, message: Message): void {
    this.lists.send.push({ to, message });
  }

  persist(record: ReplicaRecord): void {
    this.lists.persist.push(record);
  }

  chosen(delivery: Delivery): void {
    this.lists.chosen.push(delivery);
  }

  settle(settled: Settled): void {
    this.lists.settled.push(settled);
  }

  needsSnapshot(from: ReplicaId): void {
    this.lists.needsSnapshot.push(from);
  }

  reached(state: RareState): void {
    const { reached } = this.lists;
    if (!reached.includes(state)) reached.push(state);
  }

  /** Returns the effects collected since the last call. The returned object never changes afterwards. */
  take(): Effects {
    const effects = this.gathered ?? NO_EFFECTS;
    this.gathered = undefined;
    return effects;
  }

  private get lists(): Lists {
    this.gathered ??= { sendNow: [], persist: [], send: [], chosen: [], settled: [], needsSnapshot: [], reached: [] };
    return this.gathered;
  }
}
