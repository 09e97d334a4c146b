// A device for speed must change no result. Each seed draws a program, runs it with all devices, and then without each of them.
// The concurrent calls of a program commute, so every right run returns the same values and leaves the same data.
// Source: the metamorphic tests of Pebble.
import { placeOfKey } from '@synod/messages';
import { orderSplit } from '@synod/metadata';
import { Layout, RECORDS } from '@synod/records';
import { DirectClient, Waves } from '@synod/routing';
import { SynodError } from '@synod/runtime';
import { type AnyRecord, type Collection, lt } from '@synod/sdk';
import { Draws } from '@synod/simulation';
import { Writes } from '@synod/store-client';
import { Lockstep } from '../../../../apps/txn-coordinator/src/lockstep';
import { ComingWrites } from '../../../../libs/store-client/src/spread/coming-writes';
import { SpreadWrites } from '../../../../libs/store-client/src/spread/spread-writes';
import { LocalTurns } from '../../../../libs/store-client/src/transactions/local-turns';
import { TransactionClaims } from '../../../../libs/store-client/src/transactions/transaction-claims';
import { onCluster, type TestProcess } from '../quiet-cluster';

const SEED = Number(process.env['SYNOD_FUZZ_SEED'] ?? 1);
const LANES = 10;
const LANE_CALLS = 12;
const BURST_CALLS = 12;
const ACCOUNTS = 4;
const POPULAR = { id: -1 };

/** Functions that turn a device off. Each returns a spy, which shows that the program has reached the device. */
const DEVICES: Record<string, () => jest.SpyInstance> = {
  'planned writes': () => jest.spyOn(Writes.prototype, 'send').mockResolvedValue({ outcome: 'refused' }),
  chains: () => jest.spyOn(Writes.prototype, 'takesSuccessor').mockReturnValue(false),
  'write groups': () => jest.spyOn(SpreadWrites.prototype, 'commit').mockResolvedValue('refused'),
  'the wait of a group': () => jest.spyOn(ComingWrites.prototype, 'arrival').mockReturnValue(undefined),
  'increments at the leader': () =>
    jest
      .spyOn(DirectClient.prototype, 'increment')
      .mockResolvedValue({ outcome: 'declined', value: undefined, ts: 0n }),
  waves: () => jest.spyOn(Waves.prototype, 'join').mockImplementation((send) => Promise.resolve().then(send)),
  lockstep: () => jest.spyOn(Lockstep.prototype, 'join').mockImplementation((request) => request),
  'local turns': () => jest.spyOn(LocalTurns.prototype, 'take').mockResolvedValue(() => undefined),
  claims: () => jest.spyOn(TransactionClaims.prototype, 'queue').mockResolvedValue(),
};

const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const add = (record?: AnyRecord): AnyRecord => ({ ...record, n: Number(record?.['n'] ?? 0) + 1 });

/** Declares the collection `stock`. In the layout `split`, its records lie apart from their index. */
async function open({ synod, asOperator, sleep }: TestProcess, layout: string): Promise<Collection> {
  await synod.collection('stock', { key: ['id'], indexes: { bySeat: { fields: ['seat'], unique: true } } });
  if (layout === 'split') {
    const { routing } = synod.store;
    const cut = new Layout('stock').keyAt(RECORDS);
    const child = await orderSplit(asOperator(), routing.shardOf(cut), placeOfKey(cut));
    while (routing.map.spanOf(child.shard) === undefined) await sleep(10);
  }
  return synod.collection('stock');
}

/** Returns the value of a call, or its refusal. */
function endOf(call: Promise<unknown>): Promise<unknown> {
  return call.catch((error: unknown) => {
    if (!(error instanceof SynodError)) throw error;
    return `${error.kind} ${error.details.index ?? ''}`.trim();
  });
}

/** Makes calls one after another, on two records, three unique values and a message that no other lane uses. */
async function runLane({ synod }: TestProcess, stock: Collection, lane: number): Promise<unknown[]> {
  const draws = new Draws(SEED, 'plan', `lane ${lane}`);
  const ends: unknown[] = [];
  for (let count = 0; count < LANE_CALLS; count++) {
    const [id, seat] = [2 * lane + draws.below(2), 3 * lane + draws.below(3)];
    const calls = [
      () => stock.insert({ id, seat, n: 0 }),
      () => stock.insertMany([0, 1].map((at) => ({ id: 2 * lane + at, seat: 3 * lane + at }))),
      () => stock.put({ id, seat }),
      () => stock.update({ id }, { seat }),
      () => stock.update({ id }, add, { if: { n: lt(2) } }),
      () => stock.upsert({ id }, add),
      () => stock.increment({ id }, { n: 1 }),
      () => stock.delete({ id }),
      () => synod.transaction((tx) => stock.in(tx).insert({ id, seat })),
      () => synod.queues.enqueue('mail', seat, { id: String(id) }),
    ];
    ends.push(await endOf(calls[draws.below(calls.length)]!()));
  }
  return ends;
}

/** Adds to one record from two connections at once, until it reaches a limit. Returns the sums and refusals, sorted. */
async function runBurst(handles: readonly Collection[]): Promise<unknown[]> {
  const draws = new Draws(SEED, 'plan', 'burst');
  const options = { if: { n: lt(BURST_CALLS - 3) } };
  const calls = range(BURST_CALLS).map(async () => {
    const stock = handles[draws.below(handles.length)]!;
    const record =
      draws.below(4) === 0 ? stock.increment(POPULAR, { n: 1 }, options) : stock.update(POPULAR, add, options);
    return (await record)['n'];
  });
  return (await Promise.all(calls.map(endOf))).map(String).sort();
}

/** Moves amounts between a few accounts, all at once. */
async function runTransfers({ synod, other }: TestProcess): Promise<unknown[]> {
  const draws = new Draws(SEED, 'plan', 'transfers');
  const transfer = (amount: number): Promise<void> => {
    const from = draws.below(ACCOUNTS);
    const keys = [from, (from + 1 + draws.below(ACCOUNTS - 1)) % ACCOUNTS].map((account) => `account/${account}`);
    return (amount % 3 === 0 ? other : synod).transaction(async (tx) => {
      const balances = await Promise.all(keys.map((key) => tx.get(key)));
      for (const [at, key] of keys.entries()) tx.put(key, String(Number(balances[at] ?? 0) + (at ? amount : -amount)));
    });
  };
  await Promise.all(range(BURST_CALLS).map(transfer));
  return Promise.all(range(ACCOUNTS).map((account) => synod.kv.get(`account/${account}`)));
}

async function resultsOf(layout: string, roundTripUs: number): Promise<{ lanes: unknown[][] }> {
  let results!: { lanes: unknown[][] };
  const program = async (process: TestProcess): Promise<void> => {
    const stock = await open(process, layout);
    const handles = [stock, await process.other.collection('stock')];
    await stock.insert({ ...POPULAR, n: 0 });
    const [burst, balances, ...lanes] = await Promise.all([
      runBurst(handles),
      runTransfers(process),
      ...range(LANES).map((lane) => runLane(process, stock, lane)),
    ]);
    const data = { records: await stock.find({}).toArray(), problems: (await stock.check()).problems };
    results = Object.assign({ lanes }, { burst, balances }, data);
  };
  await onCluster(program, { shards: 4, roundTripUs })();
  return results;
}

let expected: Awaited<ReturnType<typeof resultsOf>>;

beforeAll(async () => {
  expected = await resultsOf('split', 0);
});
afterEach(() => jest.restoreAllMocks());

it('the program meets refusals, and keeps the index exact', () => {
  expect(expected.lanes.flat()).toEqual(expect.arrayContaining(['not-found', 'already-exists key']));
  expect(expected).toMatchObject({ problems: [], burst: expect.arrayContaining(['failed-precondition']) as unknown });
});

it.each(Object.entries(DEVICES))('the results are the same without %s', async (_, turnOff) => {
  const device = turnOff();
  expect(await resultsOf('split', 0)).toEqual(expected);
  expect(device).toHaveBeenCalled();
});

it('the results are the same without any device', async () => {
  for (const turnOff of Object.values(DEVICES)) turnOff();
  expect(await resultsOf('split', 0)).toEqual(expected);
});

it.each([
  ['whole', 0],
  ['whole', 36_000],
  ['split', 36_000],
])('the results are the same in a collection that is %s, at a round trip of %d µs', async (layout, roundTripUs) => {
  expect(await resultsOf(layout, roundTripUs)).toEqual(expected);
});
