import type { storeV1 } from '@synod/messages';
import type { SynodError } from '@synod/runtime';
import { ADA, grant } from './testing/shop';
import { onBench, refusal, type StoreBench } from './testing/store-bench';

const key = ['id'];
const shape = JSON.stringify({ type: 'object', properties: { left: { type: 'number', maximum: 9 } } });
const checks = [{ name: 'inStock', condition: '{"left":{"$gte":0}}' }];
const to = (collection: string, onDelete: storeV1.OnDelete): storeV1.Reference[] => [
  { name: 'up', collection, on: { id: 'up' }, onDelete },
];

/** Ways to send one write. */
const FORMS: Record<string, (bench: StoreBench, write: storeV1.RecordWrite, caller?: object) => Promise<unknown>> = {
  alone: ({ call }, write, caller) => call('WriteRecord', { write }, caller),
  'with a request id': ({ call }, write, caller) =>
    call('WriteRecord', { requestId: JSON.stringify(write), write }, caller),
  'in a transaction': ({ call }, writeRecord, caller) => call('Execute', { then: [{ writeRecord }] }, caller),
};

/** Declares authors, their books and the books' notes, with one record each. */
async function aLibrary({ call }: StoreBench, ofBooks: storeV1.OnDelete, ofNotes: storeV1.OnDelete): Promise<void> {
  await call('DeclareCollection', { collection: 'authors', key });
  await call('DeclareCollection', {
    collection: 'books',
    key,
    shape,
    version: 2,
    checks,
    references: to('authors', ofBooks),
  });
  await call('DeclareCollection', { collection: 'notes', key, references: to('books', ofNotes) });
  for (const collection of ['authors', 'books', 'notes'])
    await call('WriteRecord', { write: { collection, insert: '{"id":1,"up":1,"left":1}' } });
}

async function brokenRule(call: Promise<unknown>): Promise<unknown[]> {
  const { kind, details } = (await call.then(
    () => ({ details: {} }),
    (error: unknown) => error,
  )) as SynodError;
  return [kind, details.reason, details.rule, details.collection];
}

describe.each(Object.entries(FORMS))('a write %s', (form, send) => {
  it(
    'gets the reason and the name of a broken rule',
    onBench(async (bench) => {
      await aLibrary(bench, 'ON_DELETE_UNSPECIFIED', 'ON_DELETE_RESTRICT');
      const write = (fields: storeV1.RecordWrite) => brokenRule(send(bench, { collection: 'books', ...fields }));
      const [misfit, failed] = [
        ['invalid-argument', 'shape-mismatch', undefined, 'books'],
        ['invalid-argument', 'check-failed', 'inStock', 'books'],
      ];
      expect(await write({ put: '{"id":2,"left":10}' })).toEqual(misfit);
      // A lone increment runs at a leader, which this cluster lacks. collections.e2e.spec.ts sends one.
      if (form !== 'alone') {
        expect(await write({ key: '{"id":1}', increment: '{"left":9}' })).toEqual(misfit);
        expect(await write({ key: '{"id":1}', increment: '{"left":-2}', raw: true })).toEqual(failed);
      }
      expect(await write({ key: '{"id":1}', upsert: '{"left":-1}' })).toEqual(failed);
      expect(await write({ key: '{"id":1}', update: '{"up":2}', raw: true })).toEqual([
        'failed-precondition',
        'parent-missing',
        'up',
        'books',
      ]);
      expect(await write({ delete: '{"id":1}' })).toEqual(['failed-precondition', 'record-referenced', 'up', 'books']);
      await send(bench, { collection: 'books', put: '{"id":2,"left":10}', raw: true });
    }),
  );

  it(
    'needs raw where the application derives fields, also if that is newer than the last call',
    onBench(async (bench) => {
      await aLibrary(bench, 'ON_DELETE_RESTRICT', 'ON_DELETE_RESTRICT');
      await send(bench, { collection: 'notes', put: '{"id":2}' }, { at: 0 });
      await bench.synod.collection('notes', { key, derive: () => ({}) });
      const write = { collection: 'notes', put: '{"id":3}' };
      expect(await refusal(send(bench, write, { at: 0 }))).toMatch(/^failed-precondition.*say raw/);
      await send(bench, { ...write, raw: true });
      expect((await bench.call('ListCollections', {})).collections.map(({ needsRaw }) => needsRaw)).toEqual([
        false,
        false,
        true,
      ]);
    }),
  );

  it(
    'of a child needs the right to read its parents, whether or not the parent exists',
    onBench(async (bench) => {
      await aLibrary(bench, 'ON_DELETE_RESTRICT', 'ON_DELETE_RESTRICT');
      const write = (up: number) => refusal(send(bench, { collection: 'notes', put: `{"id":2,"up":${up}}` }, ADA));
      grant(bench, { notes: 'read-write' });
      for (const up of [1, 2]) expect(await write(up)).toMatch(/^permission-denied.*read the collection "books"/);
      grant(bench, { notes: 'read-write', books: 'read' });
      expect(await write(1)).toBe('no error');
    }),
  );

  it.each<[storeV1.OnDelete, Record<string, 'read' | 'read-write'>, RegExp]>([
    ['ON_DELETE_RESTRICT', { books: 'read-write' }, /may not read the collection "notes"/],
    ['ON_DELETE_RESTRICT', { books: 'read-write', notes: 'read' }, /^failed-precondition/],
    ['ON_DELETE_CASCADE', { books: 'read', notes: 'read-write' }, /may not write the collection "books"/],
    ['ON_DELETE_CASCADE', { books: 'read-write', notes: 'read' }, /may not write the collection "notes"/],
    ['ON_DELETE_SET_NULL', { books: 'read-write', notes: 'read' }, /may not write the collection "notes"/],
    ['ON_DELETE_CASCADE', { books: 'read-write', notes: 'read-write' }, /^no error/],
  ])('that cascades to %s with the rights %j ends with %s', (ofNotes, uses, end) =>
    onBench(async (bench) => {
      await aLibrary(bench, 'ON_DELETE_CASCADE', ofNotes);
      grant(bench, { authors: 'read-write', ...uses });
      const outcome = await refusal(send(bench, { collection: 'authors', delete: '{"id":1}' }, ADA));
      expect(outcome).toMatch(end);
      const notes = await bench.synod.collection('notes');
      expect(await notes.find({ up: 1 }).count()).toBe(outcome === 'no error' ? 0 : 1);
    })(),
  );
});

it(
  'a transaction may write a child before its parent, and each of its writes has its own raw',
  onBench(async (bench) => {
    await aLibrary(bench, 'ON_DELETE_RESTRICT', 'ON_DELETE_RESTRICT');
    const execute = (...writes: storeV1.RecordWrite[]) =>
      refusal(bench.call('Execute', { then: writes.map((writeRecord) => ({ writeRecord })) }));
    const book = { collection: 'books', put: '{"id":2,"up":2,"left":10}' };
    expect(await execute({ ...book, raw: true }, { collection: 'authors', put: '{"id":2}' })).toBe('no error');
    expect(await execute({ ...book, raw: true }, { ...book, put: '{"id":3,"left":10}' })).toMatch(
      /^invalid-argument: then\[1\]/,
    );
  }),
);

it(
  'ListCollections shows the rules as they can be declared, and DropRule removes them',
  onBench(async (bench) => {
    const { call } = bench;
    await aLibrary(bench, 'ON_DELETE_SET_NULL', 'ON_DELETE_RESTRICT');
    const books = async () => (await call('ListCollections', {})).collections[1]!;
    const listed = await books();
    const references = to('authors', 'ON_DELETE_SET_NULL');
    expect(listed).toMatchObject({ indexes: [], shape, version: 2, checks, references, referrers: ['notes'] });
    await call('DeclareCollection', { collection: 'books', ...listed });
    expect(await books()).toEqual(listed);
    for (const rule of [{ check: 'inStock' }, { reference: 'up' }])
      for (const dropped of [true, false])
        expect(await call('DropRule', { collection: 'books', ...rule })).toEqual({ dropped });
    expect(await books()).toMatchObject({ checks: [], references: [] });
    await call('WriteRecord', { write: { collection: 'books', put: '{"id":2,"up":2,"left":-1}' } });
    expect(await brokenRule(call('DeclareCollection', { collection: 'books', key, version: 3, checks }))).toEqual([
      'failed-precondition',
      'rule-broken',
      'inStock',
      'books',
    ]);
  }),
);

it(
  'declaring or dropping a reference needs the right to write its parent',
  onBench(async (bench) => {
    const { call } = bench;
    await aLibrary(bench, 'ON_DELETE_RESTRICT', 'ON_DELETE_RESTRICT');
    const before = await bench.synod.collections();
    grant(bench, { notes: 'read-write', mine: 'read-write', books: 'read' });
    const denial = /^permission-denied.*write the collection "books"/;
    const references = to('books', 'ON_DELETE_RESTRICT');
    expect(await refusal(call('DeclareCollection', { collection: 'mine', key, references }, ADA))).toMatch(denial);
    expect(await refusal(call('DropRule', { collection: 'notes', reference: 'up' }, ADA))).toMatch(denial);
    expect(await refusal(call('DropRule', { collection: 'books', check: 'inStock' }, ADA))).toMatch(denial);
    expect(await bench.synod.collections()).toEqual(before);
  }),
);

it.each<[storeV1.DeclareCollectionRequest, string]>([
  [{ shape: '{' }, 'shape is not JSON'],
  [{ shape: '"unknown"' }, 'must be a JSON object'],
  [{ shape: '{"type":"day"}' }, 'shape'],
  [{ checks: [...checks, ...checks] }, 'two checks have the same name'],
  [{ checks: [{ name: 'empty' }] }, 'JSON'],
  [{ references: to('books', 7 as never) }, 'on_delete is unknown'],
])('the declaration %j is refused', (parts, problem) =>
  onBench(async ({ call }) => {
    const outcome = await refusal(call('DeclareCollection', { collection: 'books', key, ...parts }));
    expect(outcome).toMatch(new RegExp(`^invalid-argument.*${problem}`));
  })(),
);
