import { readFileSync } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import path from 'node:path';
import { LOGICAL_BITS } from '@synod/metadata';
import { Layout, stringifyRecord } from '@synod/records';
import { type Client, type Collection, expiresAtOf, gte, ref } from '@synod/sdk';
import { inMemory } from '@synod/sdk/testing';
import { formatHeading, formatRecordLine, formatRows } from '../export-lines';
import { listText } from '../list-text';
import { importFile, type ImportOptions } from './import';
import { openInput } from './input-file';
import type { ImportLine } from './record-file';
import { SelfReferences } from './self-references';

const SAMPLE = readFileSync(path.join(__dirname, '../../../testdata/collection-export-4-rules.jsonl'), 'utf8');
const key = ['id'];
const shape = { type: 'object', properties: { id: { type: 'number' }, due: { type: 'date' } }, required: key };
const lines = (...records: object[]): string => records.map((record) => `${JSON.stringify(record)}\n`).join('');

/** Imports a text, and returns the notes and the summary. It reads from memory, because simulated time does not wait for a disk. */
async function run(synod: Client, name: string, text: string, options: ImportOptions = {}): Promise<string> {
  const bytes = Buffer.from(text);
  const handle = {
    stat: async () => ({ size: bytes.length }),
    read: async (into: Uint8Array, at: number, length: number, from: number) => ({
      bytesRead: bytes.copy(into, at, from, from + length),
    }),
  };
  const file = await openInput(handle as unknown as FileHandle, '-', options);
  const notes: string[] = [];
  const summary = await importFile(synod, name, file, options, (note) => notes.push(note));
  return [...notes, summary].join('\n');
}

async function exported(synod: Client, name: string): Promise<string> {
  const collection = await synod.collection(name);
  let text = formatHeading({ name, declaration: await collection.describe() });
  for await (const entry of collection.find({}).entries()) text += formatRecordLine(entry);
  return text;
}

it.each([
  { id: 1, at: new Date(5), zero: -0, $date: 'x' },
  { id: 1, $expiresAt: 2, $$expiresAt: 3, nested: { $expiresAt: 4 } },
])('the line from stored JSON is that of its record: %#', (record) => {
  const layout = new Layout('things');
  const plain = { record: { id: 0, name: 'Zoë' }, expiresAt: undefined };
  for (const deadline of [undefined, 2_000_000_000_000n << LOGICAL_BITS])
    for (const dependents of [[], ['entry']]) {
      const rows = [
        { value: layout.recordValue(stringifyRecord(plain.record), []) },
        { value: layout.recordValue(stringifyRecord(record), dependents), deadline },
      ].map((row) => ({ key: layout.prefix, version: 1n, ...row }));
      const expected = [plain, { record, expiresAt: expiresAtOf(deadline) }].map(formatRecordLine).join('');
      expect(formatRows(rows)).toBe(expected);
    }
  expect(formatRows([])).toBe('');
});

it(
  'an import keeps stored fields, and checks their size before any write',
  inMemory(async ({ synod }) => {
    const sample = readFileSync(path.join(__dirname, '../../../testdata/collection-export-5.jsonl'), 'utf8');
    const tooLarge = sample + lines({ id: 2, title: 'x'.repeat(9_000) });
    await expect(run(synod, 'orders', tooLarge)).rejects.toThrow(/^line 3: .*at most 8192/);
    await run(synod, 'orders', sample);
    expect(await exported(synod, 'orders')).toBe(sample);
    expect(await (await synod.collection('orders')).check()).toEqual({ records: 1, entries: 1, problems: [] });
    expect(listText(await synod.collections())).toContain('status stores cents, title');
  }),
);

it(
  'a broken rule is reported with its line, and nothing is written',
  inMemory(async ({ synod }) => {
    await (await synod.collection('owners', { key })).put({ id: 1 });
    const references = { owner: ref('owners', { id: 'owner' }) };
    const stored = await synod.collection('things', { key, shape, checks: { small: { id: gte(0) } }, references });
    const importing = (...records: object[]) => run(synod, 'things', lines({ id: 1, owner: 1 }, ...records));
    await expect(importing({ id: 2, due: 5 })).rejects.toThrow(/^line 2: .*due/);
    await expect(importing({ id: 2 }, { id: -3 })).rejects.toThrow(/^line 3: .*check small/);
    await expect(importing({ id: 2, owner: 2 }, { id: 3, owner: '1' })).rejects.toThrow(
      /^line 2: .*reference owner.*2 records lack a parent \(also line 3\)/,
    );
    expect(await stored.find({}).count()).toBe(0);
  }),
);

it(
  '--raw skips the shape and derive, but still converts and keeps the checks',
  inMemory(async ({ synod, things }) => {
    const stored = await things({ shape, derive: () => ({}), checks: { small: { id: gte(0) } } });
    const file = lines({ id: 1, due: '2030-01-31' }, { id: 2, due: 5 });
    await expect(run(synod, 'things', file)).rejects.toThrow(/^line 1: .*--raw/);
    await run(synod, 'things', file, { raw: true });
    expect(await stored.find({}).toArray()).toEqual([
      { id: 1, due: new Date('2030-01-31') },
      { id: 2, due: 5 },
    ]);
    await expect(run(synod, 'things', lines({ id: -1 }), { raw: true })).rejects.toThrow('check small');
    expect(await stored.describe()).toMatchObject({ shape, derives: true });
  }),
);

it(
  'an export with all kinds of rules comes back as it was',
  inMemory(async ({ synod }) => {
    await expect(run(synod, 'tasks', SAMPLE)).rejects.toThrow(
      /names people, which does not exist.*--without-references/,
    );
    expect(await synod.collections()).toEqual([]);
    await run(synod, 'people', lines({ id: 'ada' }), { keyFields: key });
    await run(synod, 'tasks', SAMPLE);
    expect(await exported(synod, 'tasks')).toBe(SAMPLE);
    expect(
      listText(await synod.collections())
        .split('\n\n')[1]
        ?.replaceAll(/ +/g, ' '),
    ).toBe(
      `COLLECTION RULE STATE CONTENT
tasks version ready 2
tasks shape ready id, hours, due?, owner?, parent?
tasks check positive ready {"hours":{"$gte":0}}
tasks reference owner ready owner to people (id), on delete restrict
tasks reference parent ready parent to tasks (id), on delete cascade
`,
    );

    await run(synod, 'copy', SAMPLE, { from: 'tasks' });
    const { references } = await (await synod.collection('copy')).describe();
    expect(references?.map(({ collection }) => collection)).toEqual(['people', 'copy']);
  }),
);

it(
  'a copy keeps a record that is older than the shape only with --raw, and does not convert it',
  inMemory(async ({ synod, things }) => {
    await things({}, [{ id: 1, due: '2030-01-31' }]);
    await things({ shape });
    const file = await exported(synod, 'things');
    await expect(run(synod, 'copy', file, { from: 'things' })).rejects.toThrow(/^line 2: .*--raw/);
    await run(synod, 'copy', file, { from: 'things', raw: true });
    expect(await exported(synod, 'copy')).toBe(file.replace('things', 'copy'));
  }),
);

it.each([1, 2, 3])('an export of version %d leaves the shape and the version of a collection of version 2', (version) =>
  inMemory(async ({ synod, things }) => {
    const stored = await things({ shape, version: 2 });
    const indexes = [{ name: 'byDue', fields: ['due'], unique: false }];
    const heading = formatHeading({ declaration: { key, indexes, version, shape: { type: 'object' } } });
    expect(await run(synod, 'things', heading + lines({ id: 1 }))).toMatch(/version[^]*1 record written/);
    expect(await stored.describe()).toMatchObject({ shape, version: 2, indexes: version < 2 ? [] : indexes });
  })(),
);

it(
  'collections that refer to each other come back if the first is imported twice',
  inMemory(async (client) => {
    const { synod } = client;
    await synod.collection('a', { key });
    const b = await synod.collection('b', { key, references: { a: ref('a', { id: 'other' }) } });
    const a = await synod.collection('a', { key, references: { b: ref('b', { id: 'other' }) } });
    await synod.transaction(async (tx) => {
      for (const each of [a, b]) await each.in(tx).put({ id: 1, other: 1 });
    });
    const files = [await exported(synod, 'a'), await exported(synod, 'b')] as const;
    const empty = client.connect('empty');
    await run(empty, 'a', files[0], { withoutReferences: true });
    await run(empty, 'b', files[1]);
    await run(empty, 'a', files[0]);
    expect([await exported(empty, 'a'), await exported(empty, 'b')]).toEqual(files);
  }),
);

describe('a collection that refers to itself', () => {
  const references = { up: ref('things', { id: 'up' }), mate: ref('things', { id: 'mate' }) };
  const chain = Array.from({ length: 520 }, (_, id) => ({ id, up: id === 519 ? null : id + 1 }));
  const circles = [
    { id: 0, up: 1 },
    { id: 1, mate: 2 },
    { id: 2, mate: 1, up: 4 },
    { id: 3, mate: 4 },
    { id: 4, mate: 3 },
    { id: 5, up: 5 },
  ];

  it.each([
    ['children before their parents', chain, {}],
    ['parents before their children', chain.toReversed(), {}],
    ['circles', circles, {}],
    ['circles with --replace', circles, { replace: true }],
  ])('takes %s', (_, records, options) =>
    inMemory(async ({ synod }) => {
      const stored: Collection = await synod.collection('things', { key, references });
      expect(await run(synod, 'things', lines(...records), options)).toBe(`${records.length} records written`);
      expect(await stored.find({}).toArray()).toEqual(records.toSorted((a, b) => a.id - b.id));
    })(),
  );

  it(
    'needs each parent in the file or in the collection',
    inMemory(async ({ synod }) => {
      await (await synod.collection('things', { key, references })).put({ id: 1 });
      const file = lines({ id: 2, up: 1 }, { id: 3, up: 4 }, { id: 4, up: 5 });
      await expect(run(synod, 'things', file, { dryRun: true })).rejects.toThrow(
        /^line 3: .*\{"id":5\} does not exist/,
      );
    }),
  );

  it('keeps only a limited number of lines waiting', () => {
    const waiting = new SelfReferences(new Layout('things'), { key }, 1_000);
    const add = (id: number) =>
      waiting.add({ record: { id }, bytes: 300, place: `line ${id}` } as unknown as ImportLine);
    add(1);
    expect(waiting.takeCircle()).toHaveLength(1);
    add(2);
    expect(() => add(3)).toThrow(/line 3: 2 records come before their parents/);
  });
});
