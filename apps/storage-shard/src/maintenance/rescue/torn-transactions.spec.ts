import { NO_BALLOT } from '@synod/paxos';
import { MemoryStore } from '@synod/runtime/testing';
import { datedTxnId, type ShardId, type TxnHandle, type Work } from '@synod/two-phase-commit';
import { encodeCommand, type ShardCommand } from '../../state/commands';
import type { Value } from '../../state/rows/row-codec';
import { aborted, committed } from '../../testing/requests';
import { Rollback } from './rollback';
import { ShardCopy } from './shard-copy';
import { findTears, resolveInDoubt } from './torn-transactions';

type Writes = Readonly<Record<string, string | undefined>>;
/** Log of a shard. Its entries are certainly chosen, except those after a `'?'`. */
type Log = readonly (ShardCommand | '?')[];

const txnAt = (beginTs: bigint, anchor: ShardId = 0): TxnHandle => ({ id: datedTxnId(beginTs), anchor });
const t = txnAt(9n);

function workOf(txn: TxnHandle, writes: Writes): Work<Value> {
  const rows = Object.entries(writes).map(([key, value]) => ({
    key,
    value: value === undefined ? undefined : Buffer.from(value),
  }));
  return { attempt: { txn, attempt: 1, priority: 1_000n }, reads: [], writes: rows };
}

const prepare = (txn: TxnHandle, writes: Writes): ShardCommand => ({ kind: 'prepare', work: workOf(txn, writes) });
const resolve = (txn: TxnHandle, ts: bigint): ShardCommand => ({ kind: 'resolve', txn, outcome: committed(ts) });
const raise = (safePoint: bigint, horizon: bigint): ShardCommand => ({
  kind: 'raise-floor',
  safePoint,
  horizon,
  clockTs: 0n,
});

function commit(txn: TxnHandle, commitTs: bigint, writes: Writes, otherShards?: ShardId[]): ShardCommand {
  return { kind: 'commit-one-phase', work: workOf(txn, writes), commitTs, ...(otherShards && { otherShards }) };
}

function put(ts: bigint, key: string, value: string): ShardCommand {
  const mutations = [{ kind: 'put', key: Buffer.from(key), value: Buffer.from(value) } as const];
  return { kind: 'mutate', firstTs: ts, sessionExpiryTs: 0n, batch: { session: ts, sequence: 1, mutations } };
}

async function copyOf(shard: ShardId, log: Log, hasQuorum: boolean): Promise<ShardCopy> {
  const certainCount = log.includes('?') ? log.indexOf('?') : log.length;
  const entries = log
    .filter((command) => command !== '?')
    .map((command, index) => {
      const commands = [encodeCommand(command)];
      return { instance: index + 1, value: commands, commands, term: NO_BALLOT, learned: index < certainCount };
    });
  const state = { appliedThrough: 0, snapshotThrough: 0, slot: 0, term: NO_BALLOT } as const;
  const copy = new ShardCopy(shard, new MemoryStore(), { state, entries, hasQuorum });
  await copy.replay();
  return copy;
}

/** Returns the rows that a rescue saves from the given logs. An undefined log stands for a shard without a copy. */
async function saved(logs: readonly (Log | undefined)[], { hasQuorum = false } = {}): Promise<Writes> {
  const copies = new Map<ShardId, ShardCopy>();
  for (const [shard, log] of logs.entries()) if (log) copies.set(shard, await copyOf(shard, log, hasQuorum));
  const tears = await findTears(copies);
  await resolveInDoubt(copies);
  const afterTs = Rollback.targetOf(tears);
  const rollback = afterTs === undefined ? undefined : await Rollback.plan(copies, afterTs, tears.blindAfterTs);
  const rows: [string, string][] = [];
  for (const copy of copies.values()) {
    for await (const page of rollback?.pages(copy, () => undefined) ?? copy.pages())
      for (const { key, value } of page) rows.push([key.toString(), value.toString()]);
  }
  expect(new Map(rows).size).toBe(rows.length);
  return Object.fromEntries(rows);
}

describe('a transaction in doubt', () => {
  it('commits if its anchor has committed it', async () => {
    expect(await saved([[commit(t, 10n, { a: 't' }, [1])], [prepare(t, { b: 't' })]])).toEqual({ a: 't', b: 't' });
  });

  it('aborts if its anchor has no decision', async () => {
    expect(await saved([[], [put(5n, 'b', 'old'), prepare(t, { b: 't' })]])).toEqual({ b: 'old' });
  });

  it('follows another participant if its anchor is left out', async () => {
    const [b, c] = [prepare(t, { b: 't' }), prepare(t, { c: 't' })];
    expect(await saved([undefined, [b], [c, resolve(t, 10n)]])).toEqual({ b: 't', c: 't' });
    expect(await saved([undefined, [b], [c]])).toEqual({});
  });
});

describe('a committed transaction', () => {
  const before = [put(1n, 'a', 'old'), put(2n, 'gone', 'old')];
  const writes = { a: 't', gone: undefined, fresh: 't' };
  const undone = { a: 'old', gone: 'old' };

  it('is undone if a participant lacks its prepare', async () => {
    expect(await saved([[...before, commit(t, 10n, writes, [1])], []])).toEqual(undone);
  });

  it('is undone if its anchor lacks the decision', async () => {
    expect(await saved([[], [...before, prepare(t, writes), resolve(t, 10n)]])).toEqual(undone);
  });

  it('is undone if its anchor is left out and another shard may lack its prepare', async () => {
    expect(await saved([undefined, [...before, prepare(t, writes), resolve(t, 10n)], []])).toEqual(undone);
  });

  it('is undone if a participant has its outcome, but a vote for another value in place of its prepare', async () => {
    expect(
      await saved([
        [...before, commit(t, 10n, writes, [1])],
        ['?', resolve(t, 10n)],
      ]),
    ).toEqual(undone);
  });

  it.each([[[1]], [undefined]])(
    'is undone if only one replica voted for it, and it aborted (list: %j)',
    async (list) => {
      const participant: Log = [
        prepare(t, { b: 't' }),
        { kind: 'resolve', txn: t, outcome: aborted() },
        put(20n, 'c', 'put'),
      ];
      expect(await saved([[...before, '?', commit(t, 10n, writes, list)], participant])).toEqual({
        ...undone,
        c: 'put',
      });
    },
  );

  it('stays although a shard without a part in it is idle', async () => {
    expect(await saved([[commit(t, 10n, { a: 't' }, [])], []])).toEqual({ a: 't' });
  });

  it('without a list of participants stays only if no shard can lack it', async () => {
    const anchor = [commit(t, 10n, { a: 't' })];
    expect(await saved([anchor, []])).toEqual({});
    expect(await saved([anchor, []], { hasQuorum: true })).toEqual({ a: 't' });
    expect(await saved([anchor, [put(11n, 'b', 'put')]])).toEqual({ a: 't', b: 'put' });
  });
});

describe('a rollback', () => {
  const torn = commit(t, 10n, { a: 't' }, [1]);

  it('drops later transactions and later writes of undone keys, and keeps other puts', async () => {
    const later = [put(11n, 'a', 'put'), put(12n, 'c', 'put'), commit(txnAt(13n), 14n, { c: 'u', d: 'u' }, [])];
    expect(await saved([[torn, ...later], []])).toEqual({ c: 'put' });
  });

  it('drops all keys of a later transaction whose record is collected', async () => {
    const long = txnAt(2n);
    const collect: ShardCommand = { kind: 'collect', versions: [], txns: [long], sessionExpiryTs: 0n };
    const anchor = [torn, commit(long, 11n, { a: 'long', d: 'long' }, []), raise(3n, 3n), collect];
    expect(await saved([anchor, [raise(3n, 0n)]])).toEqual({});
  });

  it('drops every write that is newer than a copy from before the horizon', async () => {
    const recent = [put(4n, 'a', 'old'), put(11n, 'a', 'put'), raise(3n, 3n)];
    expect(await saved([recent, [put(5n, 'b', 'old')]])).toEqual({ a: 'old', b: 'old' });
  });
});
