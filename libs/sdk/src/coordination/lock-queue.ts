import {
  type CoordinationEntry,
  type CoordinationEvent,
  type KvRequest,
  lockNameOf,
  placeKey,
  queueRange,
} from '@synod/metadata';
import { type Call, type Cancel, onAbort, SynodError } from '@synod/runtime';
import { checkedController, type HeldLease, type LeasePorts, type Leases } from './leases';
import { ENDLESS, follow, readAll, type Reading } from './ranges';

/** Place of one caller in a lock queue. It is one key, attached to a shared lease. */
export class Place {
  /** Revision at which the key was created; undefined until the cluster has answered. */
  created: bigint | undefined;
  /** Whether a copy of the request that creates the key may still take effect. */
  isInDoubt = false;
  /** Promise that tells whether the cluster has confirmed that the key is gone. */
  gone: Promise<boolean> = Promise.resolve(true);
  /** Called when the place is seen in the queue at `revision`. `holder` is undefined if it is this place's turn. */
  moved: ((holder: CoordinationEntry | undefined, revision: bigint) => void) | undefined;
  private readonly controller: AbortController;

  constructor(
    readonly key: Buffer,
    readonly lease: HeldLease,
    /** Name of the lock in error messages. */
    readonly what: string,
  ) {
    this.controller = checkedController(() => lease.check());
  }

  /** Signal that aborts when the place is given up or lost. */
  get signal(): AbortSignal {
    return this.controller.signal;
  }

  end(reason: unknown): void {
    this.controller.abort(reason);
  }

  lose(why: string): void {
    this.end(new PlaceLost(`${this.what} was lost: ${why}`));
  }
}

/** Reason for the end of a place whose key or lease has gone. A waiter then takes a new place. */
export class PlaceLost extends SynodError {
  constructor(message: string) {
    super('failed-precondition', message);
  }
}

/**
 * One client's view of the queue of a lock or an election; see `lock-keys.ts` for its keys. The client reads the queue once and then follows
 * it with one watch, however many places it has. Invariant `one-holder`: a place gets its turn only when its key is the oldest.
 *
 * Source: Burrows, "The Chubby Lock Service" (OSDI 2006), §2.4, and etcd's client/v3/concurrency.
 */
export class LockQueue {
  /** Places of this client, by key as Latin-1 text. */
  private readonly places = new Map<string, Place>();
  /** Slots whose keys can be used again. The store keeps deleted keys until a compaction, and every read of the queue passes over them. */
  private readonly freeSlots: number[] = [];
  private slotCount = 0;
  /** Keys of all clients at `revision`, oldest first. */
  private line = new Map<string, CoordinationEntry>();
  private revision = 0n;
  private isCurrent = false;
  private stopFollowing: Cancel | undefined;

  /** @param emptied called when the client has no place left */
  constructor(
    private readonly ports: LeasePorts & { readonly leases: Leases },
    private readonly name: Buffer,
    private readonly emptied: () => void,
  ) {}

  /** Key of the holder; undefined if there is none, or if the client has lost contact with the cluster. */
  get holder(): CoordinationEntry | undefined {
    return this.isCurrent ? this.line.values().next().value : undefined;
  }

  /**
   * Takes a place at the end of the queue.
   * @param lease lease from `Leases.join`; the queue leaves it when the place is gone
   * @param what name of the lock in error messages
   */
  enter(lease: HeldLease, value: Buffer, what: string): Place {
    const slot = this.freeSlots.pop() ?? this.slotCount++;
    const place = new Place(placeKey(this.name, lease.id, slot), lease, what);
    this.places.set(idOf(place), place);
    const forget = (): void => {
      stopListening();
      if (!this.places.delete(idOf(place))) return;
      this.freeSlots.push(slot);
      if (this.places.size > 0) return;
      this.stopFollowing?.();
      this.emptied();
    };
    const leaseEnded = (): void => {
      place.lose((lease.signal.reason as Error).message);
      forget();
    };
    const stopListening = onAbort(lease.signal, leaseEnded);
    if (lease.signal.aborted) leaseEnded();
    place.gone = this.occupy(place, value).then((isGone) => {
      // A key in doubt may still appear. Its place stays until the lease ends, so that `review` deletes the key.
      if (place.isInDoubt) lease.isRetired = true;
      else forget();
      this.ports.leases.leave(lease);
      return isGone;
    });
    return place;
  }

  /** Changes the value of a place's key, unless the key is gone. */
  async rewrite({ key, lease, created, signal }: Place, value: Buffer): Promise<void> {
    const txn = {
      compare: [createdAt(key, created ?? -1n)],
      success: [{ requestPut: { key, value, lease: String(lease.id) } }],
    };
    await this.ports.etcd.send({ body: { txn }, bytes: 2 * key.length + value.length }, 'idempotent', {
      ...ENDLESS,
      signal,
    });
  }

  /** Creates the key of a place, and deletes it when the place ends. */
  private async occupy(place: Place, value: Buffer): Promise<boolean> {
    await this.create(place, value);
    if (place.lease.signal.aborted) return false;
    if (place.created !== undefined || place.isInDoubt) this.stopFollowing ??= this.follow();
    this.review(place);
    if (!place.signal.aborted) await new Promise<void>((resolve) => onAbort(place.signal, resolve));
    if (place.isInDoubt) this.review(place);
    return place.created === undefined || this.delete(place, place.created);
  }

  private async create(place: Place, value: Buffer): Promise<void> {
    const { key, lease, signal } = place;
    const txn = {
      compare: [createdAt(key, 0n)],
      success: [{ requestPut: { key, value, lease: String(lease.id) } }],
      failure: [{ requestRange: { key, keysOnly: true } }],
    };
    let unanswered = 0;
    const request: KvRequest = { body: { txn }, bytes: 3 * key.length + value.length, sent: () => unanswered++ };
    try {
      const answer = (await this.ports.etcd.send(request, 'idempotent', { ...ENDLESS, signal })).txn;
      place.created = BigInt(
        answer?.responses[0]?.responseRange?.kvs[0]?.createRevision ?? answer?.header?.revision ?? 0,
      );
      unanswered--;
    } catch (error) {
      const kind = error instanceof SynodError && !signal.aborted ? error.kind : 'outcome-unknown';
      if (kind !== 'outcome-unknown') unanswered--;
      if (kind === 'not-found') lease.lose('the lease has expired or was revoked');
      if (kind === 'outcome-unknown') place.lose('the cluster did not confirm its key');
      place.end(error);
    }
    place.isInDoubt = unanswered > 0;
  }

  /** Deletes one incarnation of a place's key. Tries for as long as the lease lives, because the key would block the lock for that long. */
  private async delete({ key, lease }: Place, created: bigint): Promise<boolean> {
    const txn = { compare: [createdAt(key, created)], success: [{ requestDeleteRange: { key } }] };
    const request: KvRequest = { body: { txn }, bytes: 2 * key.length, urgent: true };
    try {
      await this.ports.etcd.send(request, 'idempotent', { ...ENDLESS, signal: lease.signal });
      return true;
    } catch (error) {
      lease.lose(`a key of its lease cannot be deleted: ${(error as Error).message}`);
      return false;
    }
  }

  /** Reads the queue, and keeps `line` current. */
  private follow(): Cancel {
    const { etcd } = this.ports;
    const range = queueRange(this.name);
    const reading = new AbortController();
    let stopWatching: Cancel | undefined;
    const fail = (error: unknown): void => {
      if (reading.signal.aborted) return;
      [this.line, this.revision, this.isCurrent, this.stopFollowing] = [
        new Map<string, CoordinationEntry>(),
        0n,
        false,
        undefined,
      ];
      for (const place of [...this.places.values()]) {
        place.end(error);
        // Without a watch, nobody would see the key appear.
        if (place.isInDoubt) place.lease.lose((error as Error).message);
      }
    };
    const read = async (): Promise<void> => {
      this.isCurrent = false;
      const known = await readQueue(this.ports, this.name, { ...ENDLESS, signal: reading.signal });
      if (reading.signal.aborted) return;
      [this.line, this.revision, this.isCurrent] = [
        new Map(known.entries.map((entry) => [idOf(entry), entry])),
        known.revision,
        true,
      ];
      stopWatching = follow(etcd, { ...range, startRevision: known.revision + 1n }, known, {
        events: (events, revision) => this.apply(events, revision),
        compacted: () => void read().catch(fail),
        refused: fail,
        started: () => (this.isCurrent = true),
        interrupted: () => (this.isCurrent = false),
      });
      for (const place of [...this.places.values()]) this.review(place);
    };
    read().catch(fail);
    return () => {
      reading.abort();
      stopWatching?.();
    };
  }

  private apply(events: readonly CoordinationEvent[], revision: bigint): void {
    for (const { type, entry } of events) {
      if (type === 'put' && isPlace(this.name, entry)) this.line.set(idOf(entry), entry);
      else this.line.delete(idOf(entry));
    }
    this.revision = revision;
    for (const id of [...events.map(({ entry }) => idOf(entry)), this.line.keys().next().value]) {
      const place = id === undefined ? undefined : this.places.get(id);
      if (place !== undefined) this.review(place);
    }
  }

  /** Compares a place with the queue, and tells the place where it stands. */
  private review(place: Place): void {
    const entry = this.line.get(idOf(place));
    if (place.signal.aborted) {
      if (place.isInDoubt && entry !== undefined && entry.createRevision !== place.created)
        void this.delete(place, entry.createRevision);
      return;
    }
    // Until then, the key in `line` may be that of an earlier place in the same slot.
    if (place.created === undefined || this.revision < place.created) return;
    if (entry?.createRevision !== place.created) return place.lose('its key was deleted, or its lease has ended');
    const [holder] = this.line.values();
    place.moved?.(holder === entry ? undefined : holder, this.revision);
  }
}

/** Reads the keys of a lock's queue, oldest first. */
export async function readQueue(ports: LeasePorts, name: Buffer, call: Call): Promise<Reading> {
  const reading = await readAll(ports, queueRange(name), call, (entry) => isPlace(name, entry));
  reading.entries.sort((a, b) => Number(a.createRevision - b.createRevision));
  return reading;
}

function isPlace(name: Buffer, entry: CoordinationEntry): boolean {
  return lockNameOf(entry)?.equals(name) === true;
}

function idOf({ key }: { readonly key: Buffer }): string {
  return key.toString('latin1');
}

function createdAt(key: Buffer, revision: bigint) {
  return { key, result: 'EQUAL', target: 'CREATE', createRevision: String(revision) } as const;
}
