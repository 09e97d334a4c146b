import { storedDefinition } from '@synod/backup';
import { type Definition, encodeDraft, type Fields, Layout } from '@synod/records';
import { type Collection, ref, type StoredCollection } from '@synod/sdk';
import { SynodError } from '@synod/runtime';
import { inMemory } from '@synod/sdk/testing';
import type { ExistingOptions } from '../../imports/existing';
import { checkChangesNothing } from './existing-records';
import type { ImportLine } from './record-file';
import { SelfReferences } from './self-references';
import { writeRecords } from './writes';

const STORED = { id: 1, cents: 900, at: new Date(5), tags: [{ a: 1n, b: Buffer.from('x') }] };
const OLDER = { ...STORED, cents: 100 };
const LAYOUT = new Layout('things');
const OPTIONS = { nowMs: 10, onProgress: () => undefined, indexes: [{ name: 'byN', fields: ['n'], unique: true }] };

async function* linesOf(records: readonly Fields[], expiresAt?: Date): AsyncGenerator<ImportLine> {
  for (const [at, record] of records.entries()) {
    const draft = encodeDraft(LAYOUT, { key: ['id'], indexes: [] }, record);
    yield { record, draft, keyFields: ['id'], expiresAt, place: `line ${at + 1}`, share: 0, bytes: 1 };
  }
}

const write = (things: Collection, records: Fields[], options: ExistingOptions = {}) =>
  writeRecords(things as StoredCollection, linesOf(records), {
    ...OPTIONS,
    ...options,
    waiting: new SelfReferences(LAYOUT, { key: ['id'] }),
  });

it(
  'the check names the first record that differs, and counts the others',
  inMemory(async (client) => {
    await client.things({}, [STORED, { id: 2 }, { id: 3 }]);
    const lines = linesOf([{ id: 4 }, OLDER, { id: 2 }, { id: 3, n: null }]);
    await expect(checkChangesNothing(client.synod.store, LAYOUT, lines, OPTIONS)).rejects.toThrow(
      /the record \{"id":1\} of line 2 exists .*, and so does 1 more record;/,
    );
  }),
);

it(
  'another expiry is a difference, unless the line has expired',
  inMemory(async (client) => {
    await client.things({}, [STORED]);
    await expect(
      checkChangesNothing(client.synod.store, LAYOUT, linesOf([STORED], new Date(11)), OPTIONS),
    ).rejects.toThrow('expiry');
    await expect(
      checkChangesNothing(client.synod.store, LAYOUT, linesOf([OLDER], new Date(10)), OPTIONS),
    ).resolves.toBeUndefined();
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
    await checkChangesNothing(client.synod.store, LAYOUT, linesOf([record]), OPTIONS);
    await things.put(STORED);
    expect(await write(things, [record], options).catch(String)).toEqual(end);
    expect(await things.get({ id: 1 })).toEqual(STORED);
  })(),
);

const numbered = (count: number): Fields[] => Array.from({ length: count }, (_, id) => ({ id, n: id }));
const UNIQUE = { indexes: { byN: { fields: ['n'], unique: true } } } as const;

it.each([
  ['new records need none', [], {}, 0],
  ['a stored record needs one for its batch', [{ id: 300, n: -1 }], { replace: true }, 1],
])('transactions: %s', (_, stored, options, count) =>
  inMemory(async (client) => {
    const things = await client.things(UNIQUE, stored);
    const run = jest.spyOn(client.synod.store.transactions, 'run');
    expect(await write(things, numbered(600), options)).toMatchObject({ written: 600 });
    expect(run).toHaveBeenCalledTimes(count);
    expect(await things.check()).toEqual({ records: 600, entries: 600, problems: [] });
  })(),
);

it(
  'a unique value that an earlier batch has taken is reported with its line, and the count is exact',
  inMemory(async (client) => {
    const things = await client.things(UNIQUE);
    const message = await write(things, numbered(600).with(400, { id: 400, n: 7 })).catch(String);
    const count = await things.find({}).count();
    expect(message).toMatch(new RegExp(`line 401: .*unique index byN.*; ${count} records written`));
    expect(await things.get({ id: 400 })).toBeUndefined();
  }),
);

it(
  'each line may take the unique value that the line before gives up, in one transaction for each batch',
  inMemory(async (client) => {
    const things = await client.things(UNIQUE, numbered(600));
    const shifted = numbered(600).map((_, id) => ({ id, n: id - 1 }));
    const run = jest.spyOn(client.synod.store.transactions, 'run');
    expect(await write(things, shifted, { replace: true })).toMatchObject({ written: 600 });
    expect(run).toHaveBeenCalledTimes(3);
    expect(await things.find({}).toArray()).toEqual(shifted);
    expect(await things.check()).toEqual({ records: 600, entries: 600, problems: [] });
  }),
);

it.each([201, 250])('a line may not take the unique value that the later record %i gives up', (later) =>
  inMemory(async (client) => {
    const things = await client.things(UNIQUE, numbered(300));
    const records = numbered(300).map((_, id) => ({ id, n: id === 200 ? later : id + 1_000 }));
    await expect(write(things, records, { replace: true })).rejects.toThrow(/^line 201: .*; 200 records written/);
    expect(await things.find({}).toArray()).toEqual([...records.slice(0, 200), ...numbered(300).slice(200)]);
  })(),
);

it(
  'the first duplicate stops the import at its line, except for the batches in flight',
  inMemory(async (client) => {
    const things = await client.things(UNIQUE);
    const records = numbered(2_000).with(400, { id: 400, n: 390 }).with(500, { id: 500, n: 501 });
    await expect(write(things, records)).rejects.toThrow(
      /^line 401: .*\(at the record \{"id":400\} with \{"n":390\}\)/,
    );
    const stored = await things.find({}).toArray();
    expect(stored.slice(0, 400)).toEqual(records.slice(0, 400));
    expect(stored.slice(400).filter(({ id }) => Number(id) < 750 || Number(id) >= 1_250)).toEqual([]);
  }),
);

it.each([
  ['its conditional write', [], 'writes', 'send'],
  ['its transaction', [{ id: 1 }], 'transactions', 'run'],
] as const)('an error of a whole batch names its lines: %s', (_, stored, part, method) =>
  inMemory(async (client) => {
    const things = await client.things({}, [...stored]);
    const target = client.synod.store[part] as unknown as Record<typeof method, () => Promise<unknown>>;
    jest.spyOn(target, method).mockRejectedValue(new SynodError('unavailable', 'no leader'));
    await expect(write(things, numbered(3))).rejects.toThrow(
      'the batch of 3 records from line 1 to line 3: no leader; 0 records written',
    );
  })(),
);

it(
  'children that come before their parents need no transactions of their own',
  inMemory(async (client) => {
    const references = { parent: ref('things', { id: 'parent' }) };
    const things = await client.things({ references });
    const waiting = new SelfReferences(LAYOUT, (await storedDefinition(client.synod.store, LAYOUT)) as Definition);
    // The first batch has roots, children of the last line, and their children.
    const parentOf = (id: number): number | null => (id % 3 === 0 ? null : id % 3 === 1 ? 300 : id - 1);
    const records = Array.from({ length: 301 }, (_, id) => ({ id, parent: parentOf(id) }));
    const run = jest.spyOn(client.synod.store.transactions, 'run');
    const counts = await writeRecords(things as StoredCollection, linesOf(records), { ...OPTIONS, waiting });
    expect(counts).toMatchObject({ written: 301 });
    expect(run.mock.calls.length).toBeLessThan(5);
    expect(await things.find({}).toArray()).toEqual(records);
  }),
);
