import type { MessageCounts } from '@synod/messages';
import { decodeSettings, RATE_MAX, restricts, type Settings } from '@synod/queues';
import type { Timestamp } from '@synod/two-phase-commit';
import { type Item, itemOf, type Range, RANGES } from './item';
import { Lanes } from './lanes';
import { Timeline } from './timeline';
import { type Budget, Window } from './window';

/** Number of remembered starts at which a queue with a rate waits until some expire. A dispatcher must keep them all. */
export const STARTS_MAX = 3 * RATE_MAX;

/** Worker that has an offer, and the time on the dispatcher's clock until which the offer is its alone. */
export interface Holder {
  readonly worker: string;
  readonly untilUs: number;
}

/**
 * State of one queue at one timestamp, and the offers that workers hold. It does no I/O.
 *
 * In a queue with limits, an offer is fenced: its lease commits only while the row of the settings keeps its version. Invariant
 * `fenced-offers-end-in-the-store`: such an offer counts until a change shows that its message, or that row, has a new version.
 */
export class Backlog {
  readonly windows: Readonly<Record<Range, Window>>;
  settings: Settings = { paused: false };
  settingsRow: { readonly value: Buffer; readonly version: Timestamp } | undefined;
  /** Time that the cluster has certainly reached. Invariant `never-early`: only this field decides whether something is due. */
  nowMs = 0;
  private readonly lanes = new Lanes();
  private readonly delayed = new Timeline<Item>();
  private readonly leased = new Timeline<Item>();
  private readonly held = new Timeline<Item>();
  private readonly dead = new Timeline<Item>();
  private readonly offers = new Map<Item, Holder>();
  private readonly fenced = new Set<Item>();

  constructor(budget: Budget) {
    this.windows = {
      starts: new Window(budget),
      due: new Window(budget),
      held: new Window(budget),
      dead: new Window(budget),
    };
  }

  get hasOffers(): boolean {
    return this.offers.size > 0;
  }

  /** Whether every offered message is subject to the present settings. */
  get isEnforced(): boolean {
    return (
      !restricts(this.settings) ||
      [...this.offers.keys()].every((item) => item.kind !== 'queued' || this.fenced.has(item))
    );
  }

  /**
   * Records a version of a row. Changes must come in the order of their commits.
   * @param key as in `Item.key`
   * @param value undefined for a deletion
   */
  apply(key: string, value: Buffer | undefined, version: Timestamp): void {
    if (key === 'settings') return this.configure(value, version);
    const folder = key.slice(0, Math.max(0, key.indexOf('/')));
    const range = RANGES.find((each) => each === folder);
    if (range === undefined) return;
    const window = this.windows[range];
    const known = window.get(key);
    if (known?.version === version) return;
    if (known !== undefined) this.remove(window, known);
    const item = value && itemOf(range, key, value, version);
    if (item === undefined || (!window.covers(key) && this.mayForget(item))) return;
    this.add(window, item);
    if (range !== 'starts' && window.isOverfull) this.evict(window);
  }

  advance(nowMs: number): void {
    this.nowMs = nowMs;
    for (let item = this.delayed.first; item !== undefined && item.atMs <= nowMs; item = this.delayed.first) {
      this.delayed.delete(item);
      this.lanes.count(item, 'ready', 1);
    }
    this.lanes.advance(nowMs);
  }

  /** Offers the next messages that the limits allow. */
  offerMessages(holder: Holder, count: number): Item[] {
    const items: Item[] = [];
    const isFenced = restricts(this.settings);
    if (isFenced && this.windows.starts.items.size >= STARTS_MAX) return items;
    for (let item = this.lanes.next(); item !== undefined && items.length < count; item = this.lanes.next()) {
      this.lanes.count(item, 'ready', -1);
      this.lanes.count(item, 'offered', 1);
      this.offers.set(item, holder);
      if (isFenced) this.fenced.add(item);
      items.push(item);
    }
    return items;
  }

  /** Offers leases that have ended and dead letters that have expired. They run no handler, so no limit applies. */
  offerChores(holder: Holder, count: number): Item[] {
    const items: Item[] = [];
    const collect = (list: Timeline<Item>, untilMs: number): void => {
      for (const item of list.values()) {
        if (item.atMs > untilMs || items.length === count) return;
        if (!this.offers.has(item)) items.push(item);
      }
    };
    collect(this.leased, this.nowMs);
    collect(this.dead, this.nowMs - (this.settings.deadLetterTtlMs ?? Infinity));
    for (const item of items) this.offers.set(item, holder);
    return items;
  }

  /** Takes offers back. Returns false if some are fenced, and so need a new version of the settings. */
  revoke(matches: (holder: Holder) => boolean): boolean {
    const items = [...this.offers].filter(([, holder]) => matches(holder)).map(([item]) => item);
    const free = items.filter((item) => !this.fenced.has(item));
    for (const item of free) this.requeue(item);
    return free.length === items.length;
  }

  /** Returns the next time at which there may be more to offer. */
  wakeAtMs(): number {
    const next = (list: Timeline<Item>, afterMs = 0): number => list.timeAfter(this.nowMs - afterMs) + afterMs;
    const { deadLetterTtlMs = Infinity } = this.settings;
    return Math.min(next(this.delayed), next(this.leased), next(this.dead, deadLetterTtlMs), this.lanes.wakeAtMs());
  }

  counts(): MessageCounts {
    const { nowMs, held, windows } = this;
    const running = this.leased.countAfter(nowMs);
    const delayed = this.delayed.size + held.countAfter(nowMs);
    const oldest = windows.due.find((item) => item.kind === 'queued' || (item.atMs > 0 && item.atMs <= nowMs));
    return {
      waiting: windows.due.items.size + held.size - running - delayed,
      delayed,
      running,
      dead: this.dead.size,
      lagMs: nowMs - Math.min(nowMs, oldest?.atMs ?? nowMs, held.first?.atMs || nowMs),
      capped: RANGES.some((range) => windows[range].bound !== undefined),
      paused: this.settings.paused,
    };
  }

  close(): void {
    for (const range of RANGES) this.windows[range].close();
  }

  private configure(value: Buffer | undefined, version: Timestamp): void {
    this.settingsRow = value && { value: Buffer.from(value), version };
    this.settings = decodeSettings(value?.toString());
    this.lanes.configure(this.settings);
    for (const item of this.fenced) this.requeue(item);
  }

  private add(window: Window, item: Item): void {
    const { kind } = item;
    window.add(item);
    if (kind === 'leased' || kind === 'start') this.lanes.count(item, kind, 1);
    if (kind === 'queued' && item.atMs <= this.nowMs) this.lanes.count(item, 'ready', 1);
    else if (kind !== 'start') this[kind === 'queued' ? 'delayed' : kind].add(item);
  }

  private remove(window: Window, item: Item): void {
    const { kind } = item;
    const wasOffered = this.offers.delete(item);
    this.fenced.delete(item);
    window.delete(item);
    if (kind === 'leased' || kind === 'start') this.lanes.count(item, kind, -1);
    if (kind === 'queued' && item.atMs <= this.nowMs) this.lanes.count(item, wasOffered ? 'offered' : 'ready', -1);
    else if (kind !== 'start') this[kind === 'queued' ? 'delayed' : kind].delete(item);
  }

  private requeue(item: Item): void {
    this.offers.delete(item);
    this.fenced.delete(item);
    if (item.kind !== 'queued') return;
    this.lanes.count(item, 'offered', -1);
    this.lanes.count(item, 'ready', 1);
  }

  private evict(window: Window): void {
    const last = window.findLast((item) => this.mayForget(item));
    if (last === undefined) return;
    this.remove(window, last);
    if (window.covers(last.key)) window.bound = last.key;
  }

  /** Reports whether the limits stay exact without the item. */
  private mayForget(item: Item): boolean {
    return (item.kind !== 'leased' || item.atMs === 0) && !this.offers.has(item);
  }
}
