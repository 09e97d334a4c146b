import { noticeProtocol, type Subscription, type WatchedKeys } from '@synod/messages';
import type { StoreChange } from '@synod/metadata';
import type { ClientPorts, Routing } from '@synod/routing';
import { Backoff, type Cancel, type Connection, untilNextTick } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import { nameOfKeys } from './equal-watches';

/** Watch that waits for notices. */
export interface Listener {
  readonly keys: WatchedKeys;
  /** The only root with such keys; undefined if all roots have some. */
  readonly shard: ShardId | undefined;
  /** Called with a timestamp up to which the watch should read; with undefined if it should read up to the present. */
  wake(ts: Timestamp | undefined): void;
}

export interface Listening {
  /** Asks for a call of `wake` as soon as the keys may have changed after `afterTs`. */
  expect(afterTs: Timestamp): void;
  cancel(): void;
}

/** Subscription that all watches of the same keys share. */
interface Entry {
  readonly id: number;
  readonly name: string;
  /** Watches, each with its position. */
  readonly listeners: Map<Listener, Timestamp>;
}

/** Stream to one storage node. */
interface Link {
  readonly connection: Connection<Subscription>;
  readonly token: string | undefined;
  /** Subscriptions that the node knows, each with the position after which it owes a notice; undefined if it owes none. */
  readonly owes: Map<number, Timestamp | undefined>;
}

/** Longest time between two reads of an idle watch. The reads keep its position within the retention time. */
const REFRESH_MS_MAX = 60_000;
const REFRESHES_PER_RETENTION = 4;
const RECONNECT_MIN_US = 100_000;
const RECONNECT_MAX_US = 2_000_000;
/** Time after which a watch reads by itself if a node has refused to wake it. */
const REFUSED_US = 1_000_000;

/**
 * Subscribes the watches of a client at the nodes with a replica of their shards, over one stream for each node. Followers are included,
 * so the client need not notice an election: the new leader wakes the watch.
 */
export class Notices {
  private readonly protocol = noticeProtocol();
  private readonly entries = new Map<number, Entry>();
  private readonly entriesByName = new Map<string, Entry>();
  private readonly links = new Map<string, Link>();
  /** Addresses whose stream has broken since the last attempt to reconnect. */
  private readonly broken = new Set<string>();
  private readonly refused = new Set<number>();
  private readonly addresses = new Map<ShardId | undefined, readonly string[]>();
  /** Addresses of each shard that has a part in `addresses`. */
  private readonly voters = new Map<ShardId, readonly string[]>();
  /** Timers and listeners. They exist only while there are watches. */
  private readonly running = new Map<'routing' | 'routes' | 'store' | 'refresh' | 'reconnect' | 'refused', Cancel>();
  /** Latest attempt to reconnect. */
  private reconnect: { readonly backoff: Backoff; readonly atUs: number } | undefined;
  private refreshUs = 0;
  private nextId = 1;

  constructor(
    private readonly ports: ClientPorts,
    private readonly routing: Routing,
  ) {}

  /** Subscribes a watch. The cluster must be known. */
  listen(listener: Listener, afterTs: Timestamp): Listening {
    if (this.entries.size === 0) this.start();
    const name = nameOfKeys(listener.keys);
    const entry: Entry = this.entriesByName.get(name) ?? { id: this.nextId++, name, listeners: new Map() };
    const { id, listeners } = entry;
    this.entries.set(id, entry);
    this.entriesByName.set(name, entry);
    listeners.set(listener, afterTs);
    this.subscribe(id, listener, afterTs);
    return {
      expect: (ts) => {
        if (!listeners.has(listener)) return;
        listeners.set(listener, ts);
        this.subscribe(id, listener, ts);
      },
      cancel: () => {
        if (listeners.delete(listener) && listeners.size === 0) this.cancel(entry);
      },
    };
  }

  private start(): void {
    this.addresses.clear();
    this.voters.clear();
    this.running.set('routing', this.routing.onChange(this.routingChanged));
    this.running.set('routes', this.routing.routes.onChange(this.routeChanged));
    this.running.set('store', this.routing.store.onChange(this.storeChanged));
    this.refreshLater();
  }

  private cancel({ id, name }: Entry): void {
    this.entries.delete(id);
    this.entriesByName.delete(name);
    for (const [address, { connection, owes }] of this.links) {
      if (this.entries.size === 0) this.disconnect(address);
      else if (owes.delete(id)) connection.send(this.message(id, undefined, 0n));
    }
    if (this.entries.size > 0) return;
    for (const cancel of this.running.values()) cancel();
    this.running.clear();
    this.broken.clear();
  }

  /** Sends the subscription to the nodes that do not owe a notice for this position or an earlier one. */
  private subscribe(id: number, listener: Listener, afterTs: Timestamp): void {
    for (const address of this.addressesOf(listener.shard)) {
      const link = this.linkTo(address);
      const owedAfterTs = link?.owes.get(id);
      if (link === undefined || (owedAfterTs !== undefined && owedAfterTs <= afterTs)) continue;
      link.owes.set(id, afterTs);
      if (!link.connection.send(this.message(id, listener.keys, afterTs))) this.reconnectLater(address);
    }
  }

  private subscribeAll(): void {
    this.broken.clear();
    for (const { id, listeners } of this.entries.values())
      for (const [listener, afterTs] of listeners) this.subscribe(id, listener, afterTs);
  }

  /** Most changes report a size, a load or a leader, and leave the subscriptions as they are. */
  private readonly storeChanged = ({ shards, hasSpans }: StoreChange): void => {
    if (shards === undefined || hasSpans || shards.some((shard) => this.hasMoved(shard))) this.routingChanged();
    else if (this.broken.size > 0) this.subscribeAll();
  };

  private hasMoved(shard: ShardId): boolean {
    const before = this.voters.get(shard)?.toSorted().join();
    return before !== undefined && before !== this.routing.shard(shard).candidates().toSorted().join();
  }

  private readonly routingChanged = (): void => {
    const before = [...this.addresses].join();
    const shards = [...this.addresses.keys()];
    this.addresses.clear();
    const wanted = new Set(shards.flatMap((shard) => this.addressesOf(shard)));
    for (const address of this.links.keys()) if (!wanted.has(address)) this.disconnect(address);
    if (this.broken.size > 0 || [...this.addresses].join() !== before) this.subscribeAll();
    if (this.wantedRefreshUs() < this.refreshUs) this.refresh();
  };

  private readonly routeChanged = (address: string): void => {
    this.disconnect(address);
    this.subscribeAll();
  };

  private addressesOf(shard: ShardId | undefined): readonly string[] {
    let known = this.addresses.get(shard);
    if (known === undefined) {
      const shards = shard === undefined ? this.routing.map.shards : this.routing.map.heirsOf(shard);
      for (const each of shards) this.voters.set(each, this.routing.shard(each).candidates());
      known = [...new Set(shards.flatMap((each) => this.voters.get(each) ?? []))].sort();
      this.addresses.set(shard, known);
    }
    return known;
  }

  private linkTo(address: string): Link | undefined {
    const token = this.ports.tokens?.token;
    const known = this.links.get(address);
    if (known !== undefined && known.token !== token) this.reconnectLater(address);
    if (this.broken.has(address)) return undefined;
    if (known !== undefined) return known;
    const owes = new Map<number, Timestamp | undefined>();
    const connection = this.ports.transport.connect(
      this.protocol,
      this.routing.routes.to(address),
      {
        receive: ({ id, ts }) => {
          if (owes.has(id)) owes.set(id, undefined);
          if (ts === 0n) this.wakeLater(id);
          else this.wake(id, ts);
        },
        closed: (_reason, _refused, rejection) => {
          // A read renews an expired token, or reports the rejection.
          if (rejection !== undefined) for (const id of owes.keys()) this.wakeLater(id);
          else this.routing.routes.suspect(address);
          this.reconnectLater(address);
        },
      },
      token,
    );
    const link = { connection, token, owes };
    this.links.set(address, link);
    return link;
  }

  private disconnect(address: string): void {
    this.links.get(address)?.connection.close();
    this.links.delete(address);
  }

  private reconnectLater(address: string): void {
    this.disconnect(address);
    this.broken.add(address);
    if (this.running.has('reconnect')) return;
    const nowUs = this.ports.clock.monotonicUs();
    const { reconnect } = this;
    const failsAgain = reconnect !== undefined && nowUs - reconnect.atUs < RECONNECT_MAX_US;
    const backoff = failsAgain ? reconnect.backoff : new Backoff(this.ports, RECONNECT_MIN_US, RECONNECT_MAX_US);
    const delayUs = backoff.nextUs();
    this.reconnect = { backoff, atUs: nowUs + delayUs };
    this.after('reconnect', delayUs, () => this.subscribeAll());
  }

  private wake(id: number, ts: Timestamp | undefined): void {
    for (const listener of this.entries.get(id)?.listeners.keys() ?? []) listener.wake(ts);
  }

  private wakeLater(id: number): void {
    this.refused.add(id);
    if (this.running.has('refused')) return;
    this.after('refused', REFUSED_US, () => {
      for (const each of this.refused) this.wake(each, undefined);
      this.refused.clear();
    });
  }

  private refresh(): void {
    for (const id of this.entries.keys()) this.wake(id, undefined);
    this.refreshLater();
  }

  private refreshLater(): void {
    this.refreshUs = this.wantedRefreshUs();
    this.after('refresh', untilNextTick(this.ports.clock, this.refreshUs), () => this.refresh());
  }

  private wantedRefreshUs(): number {
    const { retentionMs } = this.routing.store.settings;
    return 1_000 * Math.min(REFRESH_MS_MAX, Math.ceil(retentionMs / REFRESHES_PER_RETENTION));
  }

  private after(name: 'refresh' | 'reconnect' | 'refused', delayUs: number, run: () => void): void {
    this.running.get(name)?.();
    const cancel = this.ports.timers.after(delayUs, () => {
      this.running.delete(name);
      run();
    });
    this.running.set(name, cancel);
  }

  private message(id: number, keys: WatchedKeys | undefined, afterTs: Timestamp): Subscription {
    return { id, keys, afterTs, clusterId: this.routing.cluster?.clusterId ?? '' };
  }
}
