import type { storeV1 } from '@synod/messages';
import { ref } from '@synod/sdk';
import { BatchWriter } from '@synod/store-client';
import { ADA, adaWith, aShop, GERMAN, grant } from './testing/shop';
import { type Caller, onBench, refusal, type StoreBench } from './testing/store-bench';

type Method = 'UpdateRecords' | 'DeleteRecords';
type Last = Partial<storeV1.UpdateRecordsResponse__Output>;

const METHODS: readonly Method[] = ['UpdateRecords', 'DeleteRecords'];
const german = { collection: 'orders', condition: JSON.stringify(GERMAN) };
const COUNT = 2_000;
const ALL_ITEMS = { query: { collection: 'items' }, all: true };
const TO_ITEMS = [{ name: 'item', collection: 'items', on: { id: 'itemId' }, onDelete: 'ON_DELETE_CASCADE' as const }];

/**
 * Returns the last message of a bulk change, and its end.
 * @param midway runs after the first message
 */
async function run(
  bench: StoreBench,
  method: Method,
  request: storeV1.UpdateRecordsRequest,
  caller?: Caller,
  midway?: () => unknown,
): Promise<Last & { end: string }> {
  let last: Last | undefined;
  const read = async (): Promise<void> => {
    for await (const message of bench.stream(method, { fields: '{"status":"held"}', ...request }, caller)) {
      if (last === undefined) await midway?.();
      last = message;
    }
  };
  const end = await refusal(read());
  return { ...last, end };
}

/** Stores records for several batches. From then on, each batch of a bulk change takes five seconds. */
async function slowItems(bench: StoreBench) {
  const { synod } = bench;
  await synod.collection('items', { key: ['id'] });
  const items = await synod.collection('items');
  await items.insertMany(Array.from({ length: COUNT }, (_, id) => ({ id, status: 'open' })));
  // oxlint-disable-next-line unbound-method
  const { flush } = BatchWriter.prototype;
  jest.spyOn(BatchWriter.prototype, 'flush').mockImplementation(async function (this: BatchWriter<unknown>) {
    await bench.pass(5_000);
    return flush.call(this);
  });
  return items;
}

afterEach(() => jest.restoreAllMocks());

it(
  'a bulk change reaches the records that its has selects',
  onBench(async (bench) => {
    const { orders } = await aShop(bench);
    await orders.update({ id: 0 }, { status: 'held' });
    const progress = { visited: '15', changed: '14', done: true, alreadyDone: false };
    expect(await run(bench, 'UpdateRecords', { query: german })).toMatchObject({ progress, end: 'no error' });
    const held = await orders.find({ status: 'held' }).toArray();
    expect(new Set(held.map(({ customerId }) => customerId))).toEqual(new Set([0, 3, 6]));
    expect(await run(bench, 'DeleteRecords', { query: german })).toMatchObject({ progress: { changed: '15' } });
    expect([await orders.find({}).count(), await orders.find({ status: 'held' }).count()]).toEqual([25, 0]);
  }),
);

it(
  'a dry run reports changes and refusals, and raw skips the shape',
  onBench(async (bench) => {
    const { orders } = await aShop(bench);
    const shape = '{"type":"object","properties":{"status":{"enum":["open","sent"]}}}';
    const checks = [{ name: 'cheap', condition: '{"$anyOf":[{"status":{"$not":"held"}},{"id":{"$lt":30}}]}' }];
    await bench.call('DeclareCollection', { collection: 'orders', key: ['id'], version: 1, shape, checks });
    const dryRun = (raw: boolean) => run(bench, 'UpdateRecords', { query: { ...german, raw }, dryRun: true });
    expect(await dryRun(false)).toMatchObject({ progress: { changed: '0' }, dryRun: { refused: '15' } });
    const { progress, dryRun: report } = await dryRun(true);
    expect(progress).toMatchObject({ visited: '15', changed: '11', done: true });
    expect(report?.refusals.map(({ key }) => key).sort()).toEqual([30, 32, 35, 38].map((id) => `{"id":${id}}`));
    expect(report?.samples[0]?.after).toContain('"held"');
    expect(await orders.find({ status: 'held' }, { unchecked: ['status'] }).count()).toBe(0);
  }),
);

it(
  'a refused record ends an update, whose last message has the number of changed records',
  onBench(async (bench) => {
    const items = await slowItems(bench);
    const checks = [{ name: 'low', condition: '{"$anyOf":[{"status":"open"},{"id":{"$lt":600}}]}' }];
    await bench.call('DeclareCollection', { collection: 'items', key: ['id'], checks });
    const { progress, end } = await run(bench, 'UpdateRecords', ALL_ITEMS);
    expect(end).toMatch(/^invalid-argument.*600 records were changed before/);
    expect([progress?.changed, progress?.done, await items.find({ status: 'held' }).count()]).toEqual([
      '600',
      false,
      600,
    ]);
  }),
);

it(
  'an id that is reused with other values skips nothing',
  onBench(async (bench) => {
    await aShop(bench);
    const changes = [];
    for (const fields of ['{"n":1}', '{ "n": 1 }', '{"n":2}'])
      changes.push((await run(bench, 'UpdateRecords', { query: german, id: 'a', fields })).progress);
    expect(changes).toMatchObject([false, true, false].map((alreadyDone) => ({ changed: '15', alreadyDone })));
  }),
);

describe.each(METHODS)('%s', (method) => {
  it(
    'refuses a missing condition, an empty id and a caller who may only read',
    onBench(async (bench) => {
      const { orders } = await aShop(bench);
      for (const condition of ['', '{}', '{"$allOf":[]}', '{"$anyOf":[{},{"id":1}]}'])
        expect((await run(bench, method, { query: { collection: 'orders', condition } })).end).toMatch(/set all$/);
      expect((await run(bench, method, { query: german, id: '' })).end).toMatch(/^invalid-argument: id has 0 bytes/);
      grant(bench, { orders: 'read', customers: 'read' });
      expect((await run(bench, method, { query: german }, ADA)).end).toMatch(/^permission-denied.*write/);
      expect(await orders.find({ status: 'open' }).count()).toBe(16);
    }),
  );

  it(
    'outlasts the limit of a call',
    onBench(async (bench) => {
      const items = await slowItems(bench);
      let isLate = false;
      void bench.pass(30_000).then(() => (isLate = true));
      const { progress } = await run(bench, method, ALL_ITEMS);
      expect([progress?.done, isLate, await items.find({ status: 'open' }).count()]).toEqual([true, true, 0]);
    }),
  );

  it(
    'reports an unknown outcome when its coordinator drains, and its id continues at another',
    onBench(async (bench) => {
      const items = await slowItems(bench);
      const request = { ...ALL_ITEMS, id: 'once' };
      const cut = await run(bench, method, request, { at: 0 }, () => bench.hosts[0]?.drain(0));
      expect(cut.end).toMatch(/^outcome-unknown: the change was cut off after at least/);
      expect(await items.find({ status: 'open' }).count()).toBeGreaterThan(0);
      const { progress } = await run(bench, method, request, { at: 1 });
      expect([progress?.changed, await items.find({ status: 'open' }).count()]).toEqual([String(COUNT), 0]);
    }),
  );

  it(
    'stops with an unknown outcome when the right to write ends',
    onBench(async (bench) => {
      const items = await slowItems(bench);
      const users = grant(bench, { items: 'read-write' });
      const { end } = await run(bench, method, ALL_ITEMS, ADA, () => users.splice(0, 1, adaWith({ items: 'read' })));
      expect(end).toMatch(/^outcome-unknown.*may not write/);
      await bench.pass(100_000);
      expect(await items.find({ status: 'open' }).count()).toBeGreaterThan(0);
    }),
  );

  it(
    'runs at most four times at once for a user',
    onBench(async (bench) => {
      await aShop(bench);
      grant(bench, { orders: 'read-write' });
      const change = async (id: number) => {
        const query = { collection: 'orders', condition: `{"id":${id}}` };
        return (await run(bench, method, { query }, { ...ADA, at: 0 })).end.split(':')[0];
      };
      const ends = await Promise.all([1, 2, 3, 4, 5].map(change));
      expect([ends.filter((end) => end === 'overloaded').length, await change(6)]).toEqual([1, 'no error']);
    }),
  );
});

it(
  'references need their rights, even if no record matches',
  onBench(async (bench) => {
    await bench.call('DeclareCollection', { collection: 'items', key: ['id'] });
    await bench.call('DeclareCollection', { collection: 'parts', key: ['id'], references: TO_ITEMS });
    const ALL_PARTS = { query: { collection: 'parts' }, all: true };
    grant(bench, { items: 'read-write', parts: 'read' });
    expect((await run(bench, 'DeleteRecords', ALL_ITEMS, ADA)).end).toMatch(/may not write the collection "parts"/);
    grant(bench, { parts: 'read-write' });
    for (const dryRun of [false, true])
      expect((await run(bench, 'UpdateRecords', { ...ALL_PARTS, dryRun }, ADA)).end).toMatch(/may not read.*"items"/);
    grant(bench, { items: 'read-write', parts: 'read-write' });
    expect((await run(bench, 'DeleteRecords', ALL_ITEMS, ADA)).end).toBe('no error');
  }),
);

it(
  'a cascade that is declared during a deletion needs its right too',
  onBench(async (bench) => {
    await slowItems(bench);
    const items = await bench.synod.collection('items');
    grant(bench, { items: 'read-write', parts: 'read' });
    const declare = async (): Promise<void> => {
      const references = { item: ref(items, { id: 'itemId' }, { onDelete: 'cascade' }) };
      await (await bench.synod.collection('parts', { key: ['id'], references })).put({ id: 1, itemId: COUNT - 1 });
    };
    expect((await run(bench, 'DeleteRecords', ALL_ITEMS, ADA, declare)).end).toMatch(/may not write.*"parts"/);
    expect(await (await bench.synod.collection('parts')).find({}).count()).toBe(1);
  }),
);

it(
  'a parent that is declared during an update needs its right too',
  onBench(async (bench) => {
    await slowItems(bench);
    const secrets = await bench.synod.collection('secrets', { key: ['id'] });
    grant(bench, { items: 'read-write' });
    const declare = () =>
      bench.synod.collection('items', { key: ['id'], references: { secret: ref(secrets, { id: 'secretId' }) } });
    expect((await run(bench, 'UpdateRecords', ALL_ITEMS, ADA, declare)).end).toMatch(/may not read.*"secrets"/);
  }),
);
