import type { SchedulerEffect } from './events';
import { type JournalEntry, type JournalWrite, keyOf } from './journal';
import type { Payloads } from './model';

/** Collects the effects of a step, and delays the actions that depend on journal writes. */
export class EffectQueue<P extends Payloads> {
  private ready: SchedulerEffect<P>[] = [];
  private written = 0;
  private durable = 0;
  private readonly waiting: { readonly position: number; readonly action: () => void }[] = [];

  /** Number of journal writes that are not yet durable. */
  get backlog(): number {
    return this.written - this.durable;
  }

  emit(effect: SchedulerEffect<P>): void {
    this.ready.push(effect);
  }

  put(entry: JournalEntry<P>): void {
    this.write({ kind: 'put', key: keyOf(entry), entry });
  }

  erase(prefix: string): void {
    this.write({ kind: 'erase', prefix });
  }

  /** Runs an action as soon as all journal writes so far are durable. */
  whenDurable(action: () => void): void {
    if (this.backlog === 0) action();
    else this.waiting.push({ position: this.written, action });
  }

  emitWhenDurable(effect: SchedulerEffect<P>): void {
    this.whenDurable(() => this.emit(effect));
  }

  journaled(position: number): void {
    this.durable = Math.max(this.durable, position);
    const blocked = this.waiting.findIndex((waiter) => waiter.position > this.durable);
    for (const { action } of this.waiting.splice(0, blocked < 0 ? this.waiting.length : blocked)) action();
  }

  /** Removes and returns the collected effects. */
  take(): SchedulerEffect<P>[] {
    const { ready } = this;
    this.ready = [];
    return ready;
  }

  private write(write: JournalWrite<P>): void {
    this.emit({ kind: 'journal', position: ++this.written, write });
  }
}
