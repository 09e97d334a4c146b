import {
  collectionPrefix,
  type ConditionalWrite,
  encodeDependents,
  type Mutation,
  type StorageRequest,
  type Write,
} from '@synod/messages';
import { STORE_VERSION } from '@synod/runtime';
import { aborted, handleOf, onePhaseOf, prepareOf, resolveOf } from '../../testing/requests';
import { ShardBench } from '../../testing/shard-bench';
import { decodeCommand, encodeCommand, encodedMutationsOf } from '../commands';
import { spanOf } from '../rows/timestamps';

const DEFINITION = collectionPrefix('c').toString();
const keyOf = (name: string): Buffer => Buffer.from(DEFINITION + name);
const put = (name: string): Write => ({ key: keyOf(name), value: Buffer.from('v') });
const expiring = (name: string, dependent: string): Write => ({
  key: keyOf(name),
  value: encodeDependents([keyOf(dependent)]),
  ttlMs: 1,
});
let bench: ShardBench;

beforeEach(() => {
  bench = new ShardBench(2, {}, STORE_VERSION, [1]);
});

function conditional(writes: Write[], versions: Record<string, bigint> = { '': 0n }): ConditionalWrite {
  const checks = Object.entries(versions).map(([name, version]) => ({ key: keyOf(name), version }));
  return { kind: 'conditional', key: keyOf('a'), checks, writes };
}

function batchOf(...mutations: Mutation[]): StorageRequest {
  return { kind: 'mutate', shard: 1, session: bench.now(), sequence: 1, mutations, wait: false };
}

const versionOf = (name: string): bigint => bench.host(1).stateMachine.rows.liveVersion(keyOf(name));

describe('a conditional write', () => {
  it('writes all keys at one timestamp or none, and gives a repeat the same answer', async () => {
    const insert = (name: string): Mutation =>
      conditional([put(name), put('unique')], { '': 0n, [name]: 0n, unique: 0n });
    const batch = batchOf(insert('a'), insert('b'));
    const answer = await bench.ask(batch);
    expect(answer).toMatchObject({
      firstTs: versionOf('a'),
      results: [{ outcome: 'written' }, { outcome: 'mismatch', number: 2 }],
    });
    expect(['unique', 'b'].map(versionOf)).toEqual([versionOf('a'), 0n]);
    await bench.failOver(1);
    expect(await bench.ask(batch)).toEqual(answer);
  });

  it('follows only a write that has taken effect', async () => {
    const insert = conditional([put('a')], { '': 0n, a: 0n });
    const successor = { ...conditional([put('a')]), follows: true } as const;
    const outcomes = ['mismatch', 'written', 'written', 'mismatch', 'mismatch', 'mismatch'];
    expect(await bench.ask(batchOf(successor, insert, successor, insert, successor, successor))).toMatchObject({
      firstTs: versionOf('a') - 2n,
      results: outcomes.map((outcome) => ({ outcome })),
    });
  });

  it('is not lost between two increments of its key in one batch', async () => {
    const key = Buffer.from('1/counter');
    const increment: Mutation = { kind: 'increment', key, by: 1 };
    const batch = batchOf(
      increment,
      { kind: 'conditional', key, checks: [], writes: [{ key, value: Buffer.from('10') }] },
      increment,
    );
    const answer = await bench.ask(batch);
    expect(answer).toMatchObject({ results: [{ number: 1 }, { outcome: 'written' }] });
    await bench.failOver(1);
    expect(await bench.ask(batch)).toEqual(answer);
    expect(await bench.ask(batchOf(increment))).toMatchObject({ results: [{ number: 11 }] });
  });

  it('passes a reader of the definition, but not a reader of its own keys', async () => {
    await bench.ask(prepareOf(1, { txn: 't', reads: { [DEFINITION]: 0n, [`${DEFINITION}b`]: 0n } }));
    expect(await bench.ask(batchOf(conditional([put('a')]), conditional([put('c'), put('b')])))).toMatchObject({
      results: [{ outcome: 'written' }, { outcome: 'locked' }],
    });
  });

  it.each<[string, Mutation]>([
    ['reserved for the collection "c"', { kind: 'put', key: keyOf('a'), value: undefined }],
    ['reserved for the collection "c"', conditional([put('a')], { a: 0n })],
    ['keys of one collection', conditional([{ key: collectionPrefix('d'), value: undefined }])],
    [
      'one hash tag',
      {
        kind: 'conditional',
        key: Buffer.from('{a}'),
        checks: [],
        writes: [{ key: Buffer.from('{b}'), value: undefined }],
      },
    ],
    ['occurs twice', conditional([put('a'), put('a')])],
    ['list of its dependents', conditional([{ ...put('a'), ttlMs: 1 }])],
    ['list of its dependents', conditional([expiring('a', 'x'.repeat(5_000))])],
  ])('is refused with "%s"', async (message, mutation) => {
    await expect(bench.ask(batchOf(mutation))).rejects.toThrow(message);
  });

  it('has a format that never changes', () => {
    const [key, value] = [Buffer.from('k'), encodeDependents([keyOf('e')])];
    const writes = [
      { key, value, ttlMs: 7 },
      { key, value: undefined },
    ];
    const mutations = [{ kind: 'conditional', key, checks: [{ key, version: 3n }], writes }] as const;
    const command = {
      kind: 'mutate',
      batch: { session: 1n, sequence: 1, mutations },
      firstTs: 2n,
      sessionExpiryTs: 0n,
    } as const;
    const fields = ['010c016b', '01016b0000000000000003', '02016b0300000000000000070100000003010165', '016b00'];
    expect(encodedMutationsOf(encodeCommand(command))).toEqual(Buffer.from(fields.join(''), 'hex'));
    expect(decodeCommand(encodeCommand(command))).toEqual(command);
  });
});

describe('a transaction in a collection', () => {
  const reads = { [DEFINITION]: 0n };
  const writing = (name: string): Record<string, string> => ({ [DEFINITION + name]: 'v' });

  it('must have read the definition', async () => {
    await expect(bench.ask(onePhaseOf(1, { txn: 't', writes: writing('a') }))).rejects.toThrow('reserved');
  });

  it.each([
    ['passes one that waits for another record', 'a', 'prepared'],
    ['yields to one that waits to change the definition', '', 'conflict'],
  ])('%s', async (_rule, awaited, kind) => {
    await bench.ask(prepareOf(1, { txn: 'holder', reads, writes: writing('a') }));
    void bench.send(onePhaseOf(1, { txn: 'waiter', priority: 2n, alone: true, reads, writes: writing(awaited) }));
    await bench.time.advance(1_000);
    expect(await bench.ask(prepareOf(1, { txn: 'young', priority: 3n, reads, writes: writing('b') }))).toMatchObject({
      kind,
    });
  });
});

it('a row does not expire while a dependent is locked, and then takes the dependent along', async () => {
  await bench.ask(batchOf(conditional([expiring('a', 'entry'), put('entry')])));
  await bench.ask(prepareOf(1, { txn: 't', reads: { [`${DEFINITION}entry`]: versionOf('entry') } }));
  bench.clock += spanOf(10);
  bench.host(1).sweep();
  await bench.time.advance(10_000);
  expect(versionOf('a')).not.toBe(0n);
  await bench.ask(resolveOf(1, handleOf('t', 0), aborted()));
  await bench.time.advance(10_000);
  const deletion = { value: undefined, version: bench.clock };
  expect(['a', 'entry'].map((name) => bench.host(1).stateMachine.rows.newest(keyOf(name)))).toEqual([
    deletion,
    deletion,
  ]);
});
