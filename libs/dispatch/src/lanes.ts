import BTree from 'sorted-btree';
import type { Limits, Settings } from '@synod/queues';
import { byPriority, type Item } from './item';
import { Timeline } from './timeline';

/** Part of a message in the limits. A `start` is the record that a lease leaves behind for the rate. */
export type Role = 'ready' | 'offered' | 'leased' | 'start';

/** Use of one set of limits. Invariant `offers-count`: an offer counts as a running message and as a start, until its fate is known. */
class Usage {
  offered = 0;
  leased = 0;
  readonly starts = new Timeline<Item>();

  count(item: Item, role: Exclude<Role, 'ready'>, change: 1 | -1): void {
    if (role !== 'start') this[role] += change;
    else if (change > 0) this.starts.add(item);
    else this.starts.delete(item);
  }

  /** Returns the earliest time at which another message may start; Infinity if time alone does not help. */
  opensAtMs({ concurrency = Infinity, rate }: Limits, nowMs: number): number {
    if (this.offered + this.leased >= concurrency) return Infinity;
    if (rate === undefined) return 0;
    const sinceMs = nowMs - rate.perMs;
    if (this.offered + this.starts.countAfter(sinceMs) < rate.max) return 0;
    return this.starts.timeAfter(sinceMs) + rate.perMs;
  }
}

/** Due messages with one limit key. */
class Lane extends Usage {
  readonly ready = new BTree<Item, undefined>(undefined, byPriority);
  /** Entry of the lane in `Lanes.heads`. */
  head: Item | undefined;
  /** Order of the lane in `Lanes.throttled`. */
  atMs = 0;

  constructor(readonly key: string) {
    super();
  }
}

/** Chooses the next due message that the limits allow. A key at its limit is set aside as a whole, so its backlog costs nothing. */
export class Lanes {
  private settings: Settings = { paused: false };
  private nowMs = 0;
  private readonly total = new Usage();
  private readonly lanes = new Map<string, Lane>();
  /** First message of each lane that is within its limits. */
  private readonly heads = new BTree<Item, undefined>(undefined, byPriority);
  /** Lanes that wait for their rate. */
  private readonly throttled = new Timeline<Lane>();
  /** Lanes whose place in `heads` and `throttled` is out of date. */
  private readonly changed = new Set<Lane>();

  configure(settings: Settings): void {
    const isSame = JSON.stringify(settings.perKey) === JSON.stringify(this.settings.perKey);
    this.settings = settings;
    if (!isSame) for (const lane of this.lanes.values()) this.changed.add(lane);
  }

  advance(nowMs: number): void {
    this.nowMs = nowMs;
    for (const lane of this.throttled.values()) {
      if (lane.atMs > nowMs) break;
      this.changed.add(lane);
    }
    this.placeChanged();
  }

  count(item: Item, role: Role, change: 1 | -1): void {
    const lane = this.lanes.get(item.limitKey) ?? new Lane(item.limitKey);
    this.lanes.set(lane.key, lane);
    this.changed.add(lane);
    if (role !== 'ready') {
      lane.count(item, role, change);
      this.total.count(item, role, change);
    } else if (change > 0) lane.ready.set(item, undefined);
    else lane.ready.delete(item);
  }

  next(): Item | undefined {
    const { settings, nowMs } = this;
    this.placeChanged();
    return settings.paused || this.total.opensAtMs(settings, nowMs) > nowMs ? undefined : this.heads.minKey();
  }

  /** Returns the next time at which a rate lets a message start. */
  wakeAtMs(): number {
    this.placeChanged();
    const totalMs = this.heads.size === 0 ? 0 : this.total.opensAtMs(this.settings, this.nowMs);
    return Math.min(totalMs || Infinity, this.throttled.first?.atMs ?? Infinity);
  }

  private placeChanged(): void {
    for (const lane of this.changed) if (lane.head !== undefined) this.heads.delete(lane.head);
    for (const lane of this.changed) this.place(lane);
    this.changed.clear();
  }

  private place(lane: Lane): void {
    const { perKey } = this.settings;
    this.throttled.delete(lane);
    lane.atMs = lane.key === '' || perKey === undefined ? 0 : lane.opensAtMs(perKey, this.nowMs);
    lane.head = lane.atMs <= this.nowMs ? lane.ready.minKey() : undefined;
    if (lane.head !== undefined) this.heads.set(lane.head, undefined);
    else if (lane.ready.size > 0) this.throttled.add(lane);
    else if (lane.offered + lane.leased + lane.starts.size === 0) this.lanes.delete(lane.key);
  }
}
