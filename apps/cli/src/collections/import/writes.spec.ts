import { type Fields, Layout } from '@synod/records';
import type { Collection } from '@synod/sdk';
import { inMemory } from '@synod/sdk/testing';
import type { ExistingOptions } from '../../imports/existing';
import { checkChangesNothing } from './existing-records';
import type { ImportLine } from './record-file';
import { SelfReferences } from './self-references';
import { writeRecords } from './writes';

const STORED = { id: 1, cents: 900, at: new Date(5), tags: [{ a: 1n, b: Buffer.from('x') }] };
const OLDER = { ...STORED, cents: 100 };
const OPTIONS = { nowMs: 10, onProgress: () => undefined };

async function* linesOf(records: readonly Fields[], expiresAt?: Date): AsyncGenerator<ImportLine> {
  for (const [at, record] of records.entries())
    yield { record, key: { id: record['id'] }, expiresAt, place: `line ${at + 1}`, share: 0, bytes: 1 };
}

const write = (things: Collection, records: Fields[], options: ExistingOptions = {}) =>
  writeRecords(things, linesOf(records), {
    ...OPTIONS,
    ...options,
    waiting: new SelfReferences(new Layout('things'), { key: ['id'] }),
    together: (work) => work(things),
  });

it(
  'the check names the first record that differs, and counts the others',
  inMemory(async (client) => {
    const things = await client.things({}, [STORED, { id: 2 }, { id: 3 }]);
    const lines = linesOf([{ id: 4 }, OLDER, { id: 2 }, { id: 3, n: null }]);
    await expect(checkChangesNothing(things, lines, OPTIONS)).rejects.toThrow(
      /the record \{"id":1\} of line 2 exists .*, and so does 1 more record;/,
    );
  }),
);

it(
  'another deadline is a difference, unless the line has expired',
  inMemory(async (client) => {
    const things = await client.things({}, [STORED]);
    await expect(checkChangesNothing(things, linesOf([STORED], new Date(11)), OPTIONS)).rejects.toThrow('deadline');
    await expect(checkChangesNothing(things, linesOf([OLDER], new Date(10)), OPTIONS)).resolves.toBeUndefined();
  }),
);

it(
  'an equal record passes, whatever the order of its fields, and keeps its version',
  inMemory(async (client) => {
    const things = await client.things({}, [STORED]);
    const before = await things.getEntry({ id: 1 });
    const reordered = Object.fromEntries(Object.entries(STORED).toReversed());
    expect(await write(things, [reordered, { id: 2 }])).toMatchObject({ written: 1, equal: 1 });
    expect(await things.getEntry({ id: 1 })).toEqual(before);
  }),
);

it.each([
  [{ keepExisting: true }, { written: 1, kept: 1 }, STORED],
  [{ replace: true }, { written: 2 }, OLDER],
])('%j decides about a record that differs', (options, counts, record) =>
  inMemory(async (client) => {
    const things = await client.things({}, [STORED]);
    expect(await write(things, [OLDER, { id: 2 }], options)).toMatchObject(counts);
    expect(await things.find({}).toArray()).toEqual([record, { id: 2 }]);
  })(),
);

it.each([
  [OLDER, {}, expect.stringMatching(/line 1 exists.*0 records written/)],
  [STORED, {}, expect.objectContaining({ written: 0, equal: 1 })],
  [OLDER, { keepExisting: true }, expect.objectContaining({ written: 0, kept: 1 })],
])('a record that another writer adds after the comparison stays: %#', (record, options, end) =>
  inMemory(async (client) => {
    const things = await client.things();
    const racing = {
      getMany: (keys: Fields[]) => things.getMany(keys).finally(() => things.put(STORED)),
      getEntry: things.getEntry.bind(things),
      insert: things.insert.bind(things),
    };
    expect(await write(racing as unknown as Collection, [record], options).catch(String)).toEqual(end);
    expect(await things.get({ id: 1 })).toEqual(STORED);
  })(),
);
