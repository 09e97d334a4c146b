import { invariant } from '@synod/invariant';
import type { Caller } from '../../auth/caller';
import type { AccessCheck } from '../../auth/gatekeeper';
import type { CoordinationHost } from '../../coordination-host';
import {
  deleteRangeRequest,
  putRequest,
  rangeRequest,
  type KeyValue,
  type LeaseId,
  type RangeRequest,
  type Revision,
} from '../../state/requests';
import type { RangeResult } from '../../state/results';
import { prefixRangeEnd, spanOf, type Span } from '../../state/span';

const POINT = Buffer.alloc(0);

/** Position of a waiter in a lock queue. Each position is one key in the store, attached to the waiter's lease. */
export interface Place {
  readonly key: Buffer;
  readonly createRevision: Revision;
  readonly lease: LeaseId;
  /** Revision of the store when this queue position was created or looked up. */
  readonly revision: Revision;
}

/** Error for a waiter that has lost its position in the lock queue, because its lease ended or its key was deleted. */
export class PlaceLost extends Error {
  constructor(key: Buffer) {
    super(`the session of ${key.toString()} has ended`);
    this.name = 'PlaceLost';
  }
}

/**
 * Queue of clients that wait for a lock or an election. Each client has one key in the store, attached to its lease. The client with the
 * oldest key holds the lock.
 * Source: etcd's client/v3/concurrency (mutex.go, election.go, key.go), after Burrows, "The Chubby Lock Service" (OSDI 2006), §2.4.
 */
export class LockQueue {
  constructor(
    private readonly host: CoordinationHost,
    /** Prefix of all keys in the queue. It ends with a slash. */
    private readonly prefix: Buffer,
    /** Client that requested the lock or the election. The queue reads and writes its keys with this client's permissions. */
    private readonly caller: Caller,
  ) {}

  /** Returns the check that a caller may read the queue. */
  mayRead(): AccessCheck {
    return (authorities, store, who) =>
      authorities.refuseUse(store, who, 'read', this.prefix, prefixRangeEnd(this.prefix));
  }

  /** Returns the check that a caller may have a position in the queue. */
  mayWait(lease: LeaseId): AccessCheck {
    return (authorities, store, who) =>
      authorities.refuseUse(store, who, 'write', this.keyOf(lease), POINT) ?? this.mayRead()(authorities, store, who);
  }

  /** Reports whether a lease has a position in the queue, as far as this member has applied the log. */
  async includes(lease: LeaseId): Promise<boolean> {
    return (await this.host.range(rangeRequest(this.keyOf(lease), POINT), true, this.caller)).count > 0n;
  }

  /** Enqueues a waiter, identified by its lease, and returns its position. A waiter that is already queued keeps its position. */
  async enlist(lease: LeaseId, value: Buffer): Promise<Place & { readonly present: KeyValue | undefined }> {
    const key = this.keyOf(lease);
    const result = await this.host.txn(
      {
        kind: 'txn',
        compare: [{ key, rangeEnd: POINT, target: 'create', result: 'equal', operand: 0n }],
        success: [putRequest(key, value, { lease })],
        failure: [rangeRequest(key, POINT)],
      },
      this.caller,
    );
    const response = result.responses[0];
    const present = response?.kind === 'range' ? response.entries[0] : undefined;
    const createRevision = present?.createRevision ?? result.revision;
    return { key, createRevision, lease, revision: result.revision, present };
  }

  /**
   * Waits until the caller is the first in the queue.
   * @returns a revision that is higher than those of all earlier lock holders (invariant `fencing-revision-grows`)
   * @throws {PlaceLost} if the caller's lease ended or its key was deleted
   */
  async waitForTurn(place: Place, signal: AbortSignal): Promise<Revision> {
    // Latest revision at which this member saw the waiter's own key. The watch of this key starts after this revision, because older
    // revisions may already be compacted.
    let seen = place.revision;
    /** Store revision at the last read of the lock queue. */
    let turn = seen;
    for (;;) {
      signal.throwIfAborted();
      const ahead = await this.lastBefore(place);
      turn = ahead.revision;
      if (ahead.entry === undefined) break;
      const { key } = ahead.entry;
      const deleted = (of: Buffer, after: Revision) => (until: AbortSignal) =>
        this.changed(of, after + 1n, until, (type) => type === 'delete');
      // Watch the waiter's own key too, so that the wait fails immediately if the waiter's lease expires.
      await firstOf(signal, [deleted(key, ahead.revision), deleted(place.key, seen)]);
      seen = await this.requireOwn(place);
    }
    // The lease may have expired although its key still exists. In that case, do not grant the lock, because the holder would lose it at
    // once.
    const [{ remainingSeconds }, held] = await Promise.all([
      this.host.leases.timeToLive(place.lease, false, this.caller),
      this.host.range(rangeRequest(place.key, POINT), false, this.caller).then((own) => revisionWith(place, own)),
    ]);
    if (remainingSeconds <= 0n) throw new PlaceLost(place.key);
    // At revision `turn`, the keys of all earlier holders are deleted. Each earlier holder got its revision while its key still existed. So
    // all these revisions are lower than `turn`.
    invariant(held >= turn, 'fencing-revision-grows', () => `${held} of a turn at ${turn}`);
    return held;
  }

  /** Removes a position from the queue. Does nothing if the position no longer exists. */
  async leave({ key, createRevision }: Place): Promise<void> {
    await this.host.txn(
      {
        kind: 'txn',
        compare: [{ key, rangeEnd: POINT, target: 'create', result: 'equal', operand: createRevision }],
        success: [deleteRangeRequest(key, POINT)],
        failure: [],
      },
      'service',
    );
  }

  /**
   * Checks that a waiter is still in the lock queue, as far as this member has applied the log.
   * @returns the revision of the store
   * @throws {PlaceLost} if the waiter's key is gone
   */
  private async requireOwn(place: Place): Promise<Revision> {
    return revisionWith(place, await this.readSince(place, rangeRequest(place.key, POINT)));
  }

  /**
   * Reads a state that is at least as new as a position. No key can join the queue before that position any more, so a stale state only
   * makes the waiter wait longer, and the read needs no round trip to the leader.
   */
  private async readSince(place: Place, request: RangeRequest): Promise<RangeResult> {
    const local = await this.host.range(request, true, this.caller);
    return local.revision >= place.revision ? local : this.host.range(request, false, this.caller);
  }

  private keyOf(lease: LeaseId): Buffer {
    return Buffer.concat([this.prefix, Buffer.from(BigInt.asUintN(64, lease).toString(16))]);
  }

  /**
   * Reads the lock holder's entry at the head of the queue.
   * @returns the entry (undefined if the queue is empty) and the read revision
   */
  async holder(): Promise<{ readonly entry: KeyValue | undefined; readonly revision: Revision }> {
    const result = await this.host.range(
      rangeRequest(this.prefix, prefixRangeEnd(this.prefix), { sortTarget: 'create', sortOrder: 'ascend', limit: 1n }),
      false,
      this.caller,
    );
    return { entry: result.entries[0], revision: result.revision };
  }

  /**
   * Yields the key-value entry of the current lock holder, and then the entry of each later holder. May skip holders that release the lock
   * quickly.
   */
  async *holders(
    signal: AbortSignal,
  ): AsyncGenerator<{ readonly entry: KeyValue; readonly revision: Revision }, void, undefined> {
    while (!signal.aborted) {
      const { entry, revision } = await this.holder();
      // Start the watch at the revision of this read. The revision of the key itself may already be compacted.
      if (entry === undefined) await this.enlisted(revision + 1n, signal);
      else {
        yield { entry, revision };
        await this.changed(entry.key, revision + 1n, signal, () => true);
      }
    }
  }

  /**
   * Waits for a change to the key at revision `fromRevision` or later. Returns immediately if that revision is already compacted.
   * @param counts predicate that selects the changes to wait for
   */
  private changed(
    key: Buffer,
    fromRevision: Revision,
    signal: AbortSignal,
    counts: (type: 'put' | 'delete') => boolean,
  ): Promise<void> {
    return this.event(spanOf(key, POINT), fromRevision, signal, counts);
  }

  /** Waits until a client joins this lock queue at revision `fromRevision` or later. */
  private enlisted(fromRevision: Revision, signal: AbortSignal): Promise<void> {
    return this.event(spanOf(this.prefix, prefixRangeEnd(this.prefix)), fromRevision, signal, (type) => type === 'put');
  }

  private event(
    span: Span,
    startRevision: Revision,
    signal: AbortSignal,
    counts: (type: 'put' | 'delete') => boolean,
  ): Promise<void> {
    return new Promise((resolve, reject) => {
      const done = (settle: () => void): void => {
        watch.cancel();
        signal.removeEventListener('abort', abort);
        settle();
      };
      const abort = (): void => done(() => reject(signal.reason as Error));
      const watch = this.host.watches.watch(
        { span, startRevision, withoutPuts: false, withoutDeletes: false, previous: false },
        {
          deliver: (events) => {
            if (events.some(({ type }) => counts(type))) done(resolve);
            return true;
          },
          compacted: () => done(resolve),
        },
      );
      signal.addEventListener('abort', abort);
      if (signal.aborted) abort();
    });
  }

  private async lastBefore(place: Place): Promise<{ entry: KeyValue | undefined; revision: Revision }> {
    const result = await this.readSince(
      place,
      rangeRequest(this.prefix, prefixRangeEnd(this.prefix), {
        sortTarget: 'create',
        sortOrder: 'descend',
        limit: 1n,
        maxCreateRevision: place.createRevision - 1n,
      }),
    );
    return { entry: result.entries[0], revision: result.revision };
  }
}

/** Returns the revision of a read of a waiter's key. @throws {PlaceLost} if the key is gone */
function revisionWith(place: Place, own: RangeResult): Revision {
  if (own.entries[0]?.createRevision !== place.createRevision) throw new PlaceLost(place.key);
  return own.revision;
}

/** Waits for the first of several events, then cancels the other waits. */
async function firstOf(signal: AbortSignal, waits: readonly ((until: AbortSignal) => Promise<void>)[]): Promise<void> {
  const settled = new AbortController();
  try {
    await Promise.race(waits.map((wait) => wait(AbortSignal.any([signal, settled.signal]))));
  } finally {
    settled.abort();
  }
}
