import { type AnswerTo, ORDERED_SPAN, placeOfKey, type RecordIncrement, type RequestOf } from '@synod/messages';
import { encodeDefinition, indexPlace, Layout, packed, recordOf, withDeclaration } from '@synod/records';
import type { ShardCommand } from '../../state/commands';
import { ShardBench } from '../../testing/shard-bench';

/** Time after which a request has done all that it can do without the test. */
const SETTLE_US = 5_000;
const layout = new Layout('stock');
const key = layout.keyAt(layout.recordPlace(['id'], { id: 1 }));
const laterKey = layout.keyAt(layout.recordPlace(['id'], { id: 2 }));
const definition = withDeclaration('stock', undefined, {
  key: ['id'],
  indexes: [{ name: 'byRank', fields: ['rank'], unique: false }],
});

let bench: ShardBench;
let definitionVersion: bigint;
beforeEach(async () => {
  bench = new ShardBench(1);
  definitionVersion = 0n;
  await bench.ask(putOf(layout.prefix, encodeDefinition(definition)));
  definitionVersion = bench.clock;
  await bench.ask(putRecord({ n: 0 }));
});

function putOf(at: Buffer, value: Buffer): RequestOf<'mutate'> {
  const checks = [{ key: layout.prefix, version: definitionVersion }];
  const mutations = [{ kind: 'conditional', key: at, checks, writes: [{ key: at, value }] }] as const;
  return { kind: 'mutate', shard: 0, session: bench.now(), sequence: 1, wait: false, mutations };
}

function putRecord(fields: object): RequestOf<'mutate'> {
  return putOf(key, layout.recordValue(JSON.stringify({ id: 1, ...fields }), []));
}

function batchOf(...changes: Partial<RecordIncrement>[]): RequestOf<'increment'> {
  const increments = changes.map((change) => ({
    key,
    definitionVersion,
    amounts: '{"n":1}',
    condition: '{}',
    ...change,
  }));
  return { kind: 'increment', shard: 0, session: bench.now(), sequence: 1, wait: false, increments };
}

/** Returns each outcome, with the field `n` if the answer has the record. */
async function outcomes(answer: Promise<unknown>): Promise<string[]> {
  const { results } = (await bench.time.until(answer)) as AnswerTo<'increment'>;
  return results.map(({ outcome, value }) => (value ? `${outcome} ${String(recordOf({ key, value })['n'])}` : outcome));
}

function run(request: RequestOf<'increment'>): Promise<string[]> {
  return outcomes(bench.send(request));
}

/** Gives the keys from `cut` on to another shard. */
async function split(cut: Buffer): Promise<void> {
  const spans = { kept: { ...ORDERED_SPAN, end: placeOfKey(cut) }, given: { ...ORDERED_SPAN, start: placeOfKey(cut) } };
  const commands: ShardCommand[] = [
    { kind: 'split', step: { kind: 'begin', child: 2, ...spans } },
    { kind: 'split', step: { kind: 'commit', child: 2 } },
  ];
  for (const command of commands) await bench.propose(0, command);
}

/** Runs `event` after the leader has planned a batch, and before it proposes the batch. */
async function runAround(request: RequestOf<'increment'>, event: () => unknown): Promise<string[]> {
  bench.oracleHeld = true;
  const answer = bench.send(request);
  await bench.time.advance(SETTLE_US);
  await event();
  bench.releaseOracle();
  return outcomes(answer);
}

it('the increments of several clients share one batch of the pipeline, and each gets its own record', async () => {
  const batches = jest.spyOn(bench.host(0).pipeline, 'takeBatch');
  const answers = [batchOf({}, {}), batchOf({ condition: '{"n":0}' }), batchOf({})].map((each) => bench.send(each));
  const all: string[] = [];
  for (const answer of answers) all.push(...(await outcomes(answer)));
  expect(all).toEqual(['written 1', 'written 2', 'declined 2', 'written 3']);
  expect(batches).toHaveBeenCalledTimes(1);
});

it('a write in flight spoils the sums and the refusals after it, and their repeats see that write', async () => {
  void bench.send(putRecord({ n: 10 }));
  const changes = [{ condition: '{"n":10}' }, {}, {}];
  expect(await run(batchOf(...changes))).toEqual(['retry', 'retry', 'retry']);
  expect(await run(batchOf(...changes))).toEqual(['written 11', 'written 12', 'written 13']);
});

it('a new leader answers a repeat with the first results, although the record has changed', async () => {
  const request = batchOf({ condition: '{"n":1}' }, {});
  expect(await run(request)).toEqual(['declined 0', 'written 1']);
  await bench.failOver(0);
  expect(await run(request)).toEqual(['declined', 'written']);
  expect(await run(batchOf({}))).toEqual(['written 2']);
});

it('a copy that arrives after the next batch of its session has no effect', async () => {
  const request = batchOf({});
  await run(request);
  await run({ ...request, sequence: 2 });
  await expect(run(request)).rejects.toMatchObject({ kind: 'outcome-unknown' });
  expect(await run(batchOf({}))).toEqual(['written 3']);
});

it('the parent of a split answers a repeat, and refuses a new batch', async () => {
  const request = batchOf({});
  await run(request);
  await split(new Layout('other').prefix);
  expect(await run(request)).toEqual(['written']);
  await expect(run(batchOf({}))).rejects.toMatchObject({ kind: 'wrong-shard' });
});

it('a batch whose first record moves away after its plan is declined for good', async () => {
  await bench.ask(putOf(laterKey, layout.recordValue('{"id":2}', [])));
  const request = batchOf({ key: laterKey }, {});
  expect(await runAround(request, () => split(laterKey))).toEqual(['declined', 'declined']);
  expect(await run(request)).toEqual(['declined', 'declined']);
  expect(await run(batchOf({}))).toEqual(['written 1']);
});

it('a dispute of the record stops an increment, before and after its plan', async () => {
  await expect(runAround(batchOf({}), () => bench.dispute(0, packed(key)))).rejects.toMatchObject({ kind: 'disputed' });
  await expect(run(batchOf({}))).rejects.toMatchObject({ kind: 'disputed' });
});

it('the old and the new index entry are latched before the timestamp is taken', async () => {
  await runAround(batchOf({ amounts: '{"rank":1}' }), () => {
    const latched = bench.host(0).pipeline.latches.flatMap(({ keys }) => [...keys]);
    expect(latched.filter((each) => each.startsWith(packed(layout.keyAt(indexPlace(1)))))).toHaveLength(2);
  });
});

it('no increment builds on a timestamp that the oracle has issued twice', async () => {
  const [first, second] = [batchOf({}), batchOf({})];
  await bench.ask(putRecord({ n: 10 }));
  bench.clock--;
  const answers = [bench.send(first), bench.send(second)] as const;
  expect([await outcomes(answers[0]), await outcomes(answers[1])]).toEqual([['written 11'], ['retry']]);
});

it('a batch of large records ends early', async () => {
  await bench.ask(putRecord({ text: 'x'.repeat(100_000) }));
  expect(await run(batchOf({}, {}, {}))).toEqual(['written 1', 'written 2']);
});

it('an increment that the leader cannot compute does not spoil its batch', async () => {
  await bench.ask(putOf(laterKey, layout.recordValue('null', [])));
  const request = batchOf({ key: laterKey }, { amounts: '{"id":1}' }, { definitionVersion: 1n }, {});
  expect(await run(request)).toEqual(['declined', 'declined', 'declined', 'written 1']);
});

it.each<[string, Partial<RecordIncrement>]>([
  ['not the key of a record', { key: layout.prefix }],
  ['not the key of a record', { key: Buffer.from('0/a') }],
  ['is not JSON', { amounts: '{' }],
  ['an amount that is a string', { amounts: '{"n":"1"}' }],
  ['over 16384 bytes', { amounts: `{"n":{"$bigint":"${'9'.repeat(20_000)}"}}` }],
  ['over 16 levels', { condition: `${'{"$not":'.repeat(20)}{"n":1}${'}'.repeat(20)}` }],
])('the node refuses a malformed increment: %s', async (message, change) => {
  await expect(run(batchOf(change))).rejects.toThrow(message);
});
