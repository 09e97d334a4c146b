import { InvariantViolation } from '@synod/invariant';
import { MemoryShard } from './testing/memory-shard';
import { isFinal, type Work } from './participant';
import type { Decision } from './decision';

const ANCHOR = 0;
const committed = (attempt: number, commitTs: bigint): Decision => ({ state: 'committed', attempt, commitTs });
const aborted = (attempt: number): Decision => ({ state: 'aborted', attempt });
const handle = (id: string) => ({ id, anchor: ANCHOR });

/**
 * Builds one shard's share of a transaction attempt, for example `work('t', { reads: { a: 0n }, writes: { b: 'x' } })`. The attempt number
 * defaults to 1.
 */
function work(
  id: string,
  what: { reads?: Record<string, bigint>; writes?: Record<string, string>; attempt?: number; priority?: bigint },
): Work<string> {
  return {
    attempt: { txn: handle(id), attempt: what.attempt ?? 1, priority: what.priority ?? 1n },
    reads: Object.entries(what.reads ?? {}).map(([key, version]) => ({ key, version })),
    writes: Object.entries(what.writes ?? {}).map(([key, value]) => ({ key, value })),
  };
}

describe('on prepare, a participant', () => {
  it('puts intents on written keys, and shared locks on keys that were only read', () => {
    const shard = new MemoryShard(1);
    const t = work('t', { reads: { a: 0n, b: 0n }, writes: { b: 'x', c: 'y' } });
    expect(shard.prepare(t, 10n)).toEqual({ kind: 'prepared', prepTs: 10n });
    expect(shard.intent('b')?.txn.id).toBe('t');
    expect(shard.intent('c')?.prepTs).toBe(10n);
    expect(shard.intent('a')).toBeUndefined();
    expect(shard.sharedLocks('a').map((lock) => lock.txn.id)).toEqual(['t']);
    expect(shard.sharedLocks('b')).toEqual([]);
  });

  it('gives a repeated request the first answer', () => {
    const shard = new MemoryShard(1);
    const t = work('t', { writes: { a: 'x' } });
    shard.prepare(t, 10n);
    expect(shard.prepare(t, 50n)).toEqual({ kind: 'prepared', prepTs: 10n });
    expect(shard.intent('a')?.prepTs).toBe(10n);
  });

  it('votes no if a key has changed since it was read', () => {
    const shard = new MemoryShard(ANCHOR);
    shard.commitOnePhase(work('u', { writes: { a: 'new' } }), 5n);
    expect(shard.prepare(work('t', { reads: { a: 0n }, writes: { b: 'x' } }), 10n)).toEqual({
      kind: 'refused',
      refusal: { kind: 'changed', key: 'a' },
    });
    expect(shard.quiet).toBe(true);
  });

  it('votes no on conflicts between two writes, or between a read and a write', () => {
    const shard = new MemoryShard(1);
    shard.prepare(work('t', { reads: { a: 0n }, writes: { b: 'x' } }), 10n);
    for (const other of [{ writes: { b: 'y' } }, { writes: { a: 'y' } }, { reads: { b: 0n } }]) {
      expect(shard.prepare(work('u', other), 11n)).toMatchObject({
        kind: 'refused',
        refusal: { kind: 'locked', holder: { txn: handle('t') } },
      });
    }
  });

  it('lets any number of transactions read the same key', () => {
    const shard = new MemoryShard(1);
    shard.prepare(work('t', { reads: { a: 0n } }), 10n);
    expect(shard.prepare(work('u', { reads: { a: 0n } }), 11n)).toEqual({ kind: 'prepared', prepTs: 11n });
    shard.resolve(handle('t'), aborted(1));
    expect(shard.sharedLocks('a').map((lock) => lock.txn.id)).toEqual(['u']);
  });

  it('rejects an aborted attempt, and accepts the next one', () => {
    const shard = new MemoryShard(1);
    shard.resolve(handle('t'), aborted(1)); // The abort arrives before the prepare.
    expect(shard.prepare(work('t', { writes: { a: 'x' } }), 10n)).toEqual({ kind: 'decided', record: aborted(1) });
    expect(shard.quiet).toBe(true);
    expect(shard.prepare(work('t', { writes: { a: 'x' }, attempt: 2 }), 11n)).toMatchObject({ kind: 'prepared' });
  });

  it('follows the decision record if it is the anchor', () => {
    const shard = new MemoryShard(ANCHOR);
    shard.decide(handle('t'), aborted(3));
    expect(shard.prepare(work('t', { writes: { a: 'x' }, attempt: 3 }), 10n)).toMatchObject({ kind: 'decided' });
    expect(shard.prepare(work('t', { writes: { a: 'x' }, attempt: 4 }), 10n)).toMatchObject({ kind: 'prepared' });
  });

  // The earlier attempt may be about to commit. If this shard dropped its intents, an acknowledged write would be lost.
  it('does not replace the locks of an earlier attempt that is still in doubt', () => {
    const shard = new MemoryShard(1);
    shard.prepare(work('t', { writes: { a: 'x' } }), 10n);
    expect(shard.prepare(work('t', { writes: { a: 'y' }, attempt: 2 }), 20n)).toMatchObject({
      kind: 'refused',
      refusal: { kind: 'earlier-attempt', earlier: { attempt: 1 } },
    });
    shard.resolve(handle('t'), aborted(1));
    expect(shard.prepare(work('t', { writes: { a: 'y' }, attempt: 2 }), 20n)).toEqual({
      kind: 'prepared',
      prepTs: 20n,
    });
    expect(shard.prepare(work('t', { writes: { a: 'x' } }), 21n)).toMatchObject({ kind: 'refused' });
  });

  it('throws if the commit timestamp was taken before the locks', () => {
    const shard = new MemoryShard(ANCHOR);
    shard.commitOnePhase(work('u', { writes: { a: 'x' } }), 20n);
    expect(() => shard.commitOnePhase(work('t', { reads: { a: 20n }, writes: { a: 'y' } }), 15n)).toThrow(
      InvariantViolation,
    );
  });
});

describe('a one-phase commit', () => {
  it('writes versions and record together, and returns the same timestamp to a repeated request', () => {
    const shard = new MemoryShard(ANCHOR);
    const t = work('t', { reads: { a: 0n }, writes: { a: 'x' } });
    expect(shard.commitOnePhase(t, 10n)).toEqual({ kind: 'decided', record: committed(1, 10n) });
    expect(shard.commitOnePhase(t, 99n)).toEqual({ kind: 'decided', record: committed(1, 10n) });
    expect(shard.versions('a')).toEqual([{ commitTs: 10n, value: 'x' }]);
    expect(shard.quiet).toBe(true);
  });

  it('is rejected after recovery has aborted its attempt', () => {
    const shard = new MemoryShard(ANCHOR);
    expect(shard.decide(handle('t'), aborted(1))).toEqual(aborted(1));
    expect(shard.commitOnePhase(work('t', { writes: { a: 'x' } }), 10n)).toEqual({
      kind: 'decided',
      record: aborted(1),
    });
    expect(shard.versions('a')).toEqual([]);
  });

  it('releases the locks of an attempt that has prepared first', () => {
    const shard = new MemoryShard(ANCHOR);
    const t = work('t', { writes: { a: 'x' } });
    shard.prepare(t, 10n);
    expect(shard.commitOnePhase(t, 11n)).toEqual({ kind: 'decided', record: committed(1, 11n) });
    expect([shard.quiet, shard.newestVersion('a')]).toEqual([true, 11n]);
  });

  it('respects the locks of other transactions', () => {
    const shard = new MemoryShard(ANCHOR);
    shard.prepare(work('u', { writes: { a: 'x' } }), 10n);
    expect(shard.commitOnePhase(work('t', { writes: { a: 'y' } }), 11n)).toMatchObject({ kind: 'refused' });
  });
});

describe('on decide, the anchor', () => {
  it('resolves its own locks in the same log entry', () => {
    const shard = new MemoryShard(ANCHOR);
    shard.prepare(work('t', { writes: { a: 'x' } }), 10n);
    expect(shard.decide(handle('t'), committed(1, 12n), [ANCHOR, 1])).toEqual(committed(1, 12n));
    expect(shard.versions('a')).toEqual([{ commitTs: 12n, value: 'x' }]);
    expect(shard.quiet).toBe(true);
  });

  it('throws if it has not voted for the commit itself', () => {
    const shard = new MemoryShard(ANCHOR);
    expect(() => shard.decide(handle('t'), committed(1, 12n), [ANCHOR, 1])).toThrow('commit-needs-every-vote');
    shard.prepare(work('t', { writes: { a: 'x' } }), 10n);
    expect(() => shard.decide(handle('t'), committed(1, 9n), [ANCHOR, 1])).toThrow('commit-ts-after-votes');
  });

  it('throws if it is not the anchor of the transaction', () => {
    expect(() => new MemoryShard(1).decide(handle('t'), aborted(1))).toThrow('one-record-per-transaction');
  });

  it('keeps a later attempt in doubt when an earlier one is aborted', () => {
    const shard = new MemoryShard(ANCHOR);
    shard.prepare(work('t', { writes: { a: 'x' }, attempt: 2 }), 10n);
    shard.decide(handle('t'), aborted(1));
    expect(shard.intent('a')?.attempt).toBe(2);
  });
});

describe('on resolve, a participant', () => {
  it('turns intents into versions at the commit timestamp, and releases all locks', () => {
    const shard = new MemoryShard(1);
    shard.prepare(work('t', { reads: { r: 0n }, writes: { a: 'x', b: 'y' } }), 10n);
    shard.resolve(handle('t'), committed(1, 30n));
    expect(shard.versions('a')).toEqual([{ commitTs: 30n, value: 'x' }]);
    expect(shard.versions('b')).toEqual([{ commitTs: 30n, value: 'y' }]);
    expect(shard.versions('r')).toEqual([]);
    expect(shard.quiet).toBe(true);
    shard.resolve(handle('t'), committed(1, 30n));
    expect(shard.versions('a')).toHaveLength(1);
  });

  it('drops the intents of any attempt except the committed one', () => {
    const shard = new MemoryShard(1);
    shard.prepare(work('t', { writes: { a: 'x' } }), 10n);
    shard.resolve(handle('t'), committed(2, 30n));
    expect(shard.versions('a')).toEqual([]);
    expect(shard.quiet).toBe(true);
    // The transaction has committed, so every later attempt gets the same answer.
    expect(shard.prepare(work('t', { writes: { a: 'x' }, attempt: 3 }), 40n)).toEqual({
      kind: 'decided',
      record: committed(2, 30n),
    });
  });

  // Gray & Lamport, §3: a prepared participant may not abort without the decision.
  it('stays in doubt and keeps its intents if only an earlier attempt is aborted', () => {
    const shard = new MemoryShard(1);
    shard.prepare(work('t', { writes: { a: 'x' }, attempt: 2 }), 10n);
    shard.resolve(handle('t'), aborted(1));
    expect(shard.intent('a')?.attempt).toBe(2);
    shard.resolve(handle('t'), committed(2, 30n));
    expect(shard.versions('a')).toEqual([{ commitTs: 30n, value: 'x' }]);
  });

  it('drops intents whose timestamp is above that of the commit', () => {
    const shard = new MemoryShard(1);
    shard.prepare(work('t', { writes: { a: 'x' } }), 10n);
    shard.resolve(handle('t'), committed(1, 9n));
    expect(shard.versions('a')).toEqual([]);
    expect(shard.quiet).toBe(true);
  });

  it('treats the same id at another anchor as another transaction', () => {
    const shard = new MemoryShard(1);
    shard.prepare(work('t', { writes: { a: 'x' } }), 10n);
    const other = work('t', { writes: { a: 'y' } });
    const elsewhere = { ...other, attempt: { ...other.attempt, txn: { id: 't', anchor: 7 } } };
    expect(shard.prepare(elsewhere, 11n)).toMatchObject({ kind: 'refused', refusal: { kind: 'locked' } });
    shard.resolve({ id: 't', anchor: 7 }, aborted(1));
    expect(shard.intent('a')?.prepTs).toBe(10n);
  });

  it('throws if the outcome contradicts an earlier one', () => {
    const shard = new MemoryShard(1);
    shard.prepare(work('t', { writes: { a: 'x' } }), 10n);
    shard.resolve(handle('t'), committed(1, 30n));
    expect(() => shard.resolve(handle('t'), aborted(1))).toThrow('decision-never-changes');
    shard.resolve(handle('u'), aborted(2));
    expect(() => shard.resolve(handle('u'), committed(2, 9n))).toThrow('decision-never-changes');
    shard.resolve(handle('u'), committed(3, 9n));
    expect(shard.participation(handle('u'))).toEqual({ phase: 'committed', attempt: 3, commitTs: 9n });
  });
});

describe('a live check', () => {
  const checking = (version: bigint): Work<string> => ({
    ...work('t', { writes: { b: 'x' }, priority: 20n }),
    reads: [{ key: 'a', version, live: true }],
  });
  const MISMATCH = { kind: 'refused', refusal: { kind: 'mismatch', key: 'a' } } as const;

  it('fails for a value that was deleted and collected', () => {
    const shard = new MemoryShard(1);
    shard.safePoint = 10n;
    expect(shard.prepare(checking(5n), 30n)).toEqual(MISMATCH);
  });

  it('passes after the deletion of its key, so its refusal is not final', () => {
    const shard = new MemoryShard(1);
    shard.write('a', 25n, 'x');
    expect(shard.prepare(checking(0n), 30n)).toEqual(MISMATCH);
    shard.write('a', 26n, undefined);
    expect(shard.prepare(checking(0n), 30n).kind).toBe('prepared');
    expect(isFinal(MISMATCH.refusal)).toBe(false);
  });

  it.each([0n, 5n])('of version %d waits for an intent', (version) => {
    const shard = new MemoryShard(1);
    shard.write('a', 5n, 'x');
    shard.prepare(work('u', { writes: { a: 'y' } }), 6n);
    expect(shard.prepare(checking(version), 30n)).toMatchObject({ refusal: { kind: 'locked' } });
  });
});
