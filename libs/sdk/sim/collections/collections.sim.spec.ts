import { Layout } from '@synod/records';
import { type AnyRecord, type Client, type Collection, gte, lt, type Synod } from '@synod/sdk';
import { onCluster } from '@synod/simulator';
import { z } from 'zod';

const Issue = z.object({
  project: z.string(),
  number: z.number(),
  title: z.string(),
  status: z.enum(['open', 'closed']).default('open'),
  labels: z.array(z.string()).default([]),
  author: z.object({ name: z.string() }).optional(),
});
const openIssues = (synod: Synod) =>
  synod.collection('issues', {
    schema: Issue,
    key: ['project', 'number'],
    indexes: {
      byStatus: ['project', 'status', 'number'],
      byLabel: ['labels'],
      byAuthor: ['author.name'],
      byTitle: { fields: ['project', 'title'], unique: true },
    },
  });
const issue = (number: number) => ({ project: 'web', number, title: `title ${number}` });
const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const PLAIN = { key: ['id'] };
const BY_N = { ...PLAIN, indexes: { byN: ['n'] } };
const UNIQUE_N = { ...PLAIN, indexes: { byN: { fields: ['n'], unique: true } } };

async function fails(work: () => unknown, kind: string, message: RegExp): Promise<void> {
  await expect(Promise.resolve().then(work)).rejects.toMatchObject({
    kind,
    message: expect.stringMatching(message) as unknown,
  });
}

async function filled(synod: Synod, declaration: typeof PLAIN, count: number): Promise<Collection> {
  await synod.collection('things', declaration);
  const things = await synod.collection('things');
  await Promise.all(range(count).map((id) => things.insert({ id, n: id })));
  return things;
}

/** Returns options that abort a long call after its first batch. */
function interrupted(): { signal: AbortSignal; onProgress: () => void } {
  const aborter = new AbortController();
  return { signal: aborter.signal, onProgress: () => aborter.abort(new Error('stopped')) };
}

const rowsOf = (synod: Client) => synod.stored.kv.entries(new Layout('things').prefix).toArray();

describe('records', () => {
  it(
    'a record is inserted, read, updated under its version and deleted',
    onCluster(async ({ synod }) => {
      const issues = await openIssues(synod);
      expect(await issues.insert(issue(1))).toEqual({ ...issue(1), status: 'open', labels: [] });
      const ifVersion = (await issues.getEntry(issue(1)))!.version;
      await issues.update(issue(1), { author: { name: 'Ada' } }, { ifVersion });
      await fails(() => issues.put(issue(1), { ifVersion }), 'failed-precondition', /has changed/);
      expect((await issues.find({ 'author.name': 'Ada' }, { index: 'byAuthor' }).first())?.number).toBe(1);
      await expect(issues.insert(issue(1))).rejects.toMatchObject({
        kind: 'already-exists',
        details: { index: 'key' },
      });
      await fails(() => issues.insert({ ...issue(1), number: 2 }), 'already-exists', /issues.*byTitle/);
      const key = { project: issue(1).project, number: 1 };
      expect([await issues.delete(key), await issues.delete(key)]).toEqual([true, false]);
      await fails(() => issues.update(issue(1), {}), 'not-found', /"number":1/);
      expect(await issues.check()).toEqual({ records: 0, entries: 0, problems: [], invalid: [], invalidCount: 0 });
    }),
  );

  it(
    'an insert and a get send the requests of their kind in kv',
    onCluster(async ({ synod, requests }) => {
      const issues = await openIssues(synod);
      const sent = async (work: (number: number) => Promise<unknown>): Promise<string[]> => {
        await work(1);
        requests.length = 0;
        await work(2);
        return [...requests];
      };
      expect(await sent((number) => issues.insert(issue(number)))).toEqual(await sent(() => synod.kv.put('a', 'b')));
      expect(await sent((number) => issues.get(issue(number)))).toEqual(await sent(() => synod.kv.get('a')));
    }),
  );

  it(
    'concurrent updates of one record all count, inside and outside a transaction',
    onCluster(async ({ synod }) => {
      const things = await filled(synod, UNIQUE_N, 1);
      const add = (thing: AnyRecord): AnyRecord => ({ ...thing, n: Number(thing['n']) + 1 });
      await Promise.all(range(50).map(() => things.update({ id: 0 }, add)));
      await synod.transaction((tx) => Promise.all(range(5).map(() => things.in(tx).update({ id: 0 }, add))));
      expect(await things.find({}, { index: 'byN' }).toArray()).toEqual([{ id: 0, n: 55 }]);
    }),
  );

  it(
    'a record that the caller changes during the call keeps its entries right',
    onCluster(async ({ synod }) => {
      const things = await filled(synod, BY_N, 0);
      const record = { id: 1, n: 1 };
      const writing = things.put(record);
      record.n = 2;
      await writing;
      await things.update({ id: 1 }, (thing) => Object.assign(thing, { n: [thing['n'], 3] }));
      expect(await things.get({ id: 1 })).toEqual({ id: 1, n: [1, 3] });
      expect(await things.check()).toEqual({ records: 1, entries: 2, problems: [] });
    }),
  );

  it(
    'a record expires with its entries, also those of a later index',
    onCluster(async ({ synod, sleep }) => {
      const things = await filled(synod, PLAIN, 0);
      for (const id of [1, 2]) await things.insert({ id, n: id }, { ttlMs: 2_000 });
      await things.update({ id: 1 }, { n: 3 });
      await things.update({ id: 2 }, {}, { ttlMs: Infinity });
      await synod.collection('things', UNIQUE_N);
      await sleep(5_000);
      expect(await things.check()).toEqual({ records: 1, entries: 1, problems: [] });
    }),
  );

  it(
    'missing and null values sort first, and are no duplicates',
    onCluster(async ({ synod }) => {
      const things = await filled(synod, UNIQUE_N, 1);
      for (const thing of [{ id: 1 }, { id: 2, n: null }, { id: 3, n: [] }]) await things.insert(thing);
      expect((await things.find({}, { index: 'byN' }).toArray()).map(({ id }) => id)).toEqual([1, 2, 3, 0]);
      expect(await things.find({ n: lt(5) }, { index: 'byN' }).count()).toBe(1);
    }),
  );

  it(
    'records near the size limit are paged, indexed and migrated',
    onCluster(async ({ synod }) => {
      const things = await filled(synod, PLAIN, 0);
      for (const id of range(10)) await things.insert({ id, n: id, text: 'x'.repeat(1_000_000) });
      await synod.collection('things', BY_N);
      expect((await things.find({}, { index: 'byN' }).page()).records.length).toBe(10);
      expect(await things.migrate((thing) => ({ ...thing, n: -1 }))).toEqual({ visited: 10, changed: 10 });
    }),
  );
});

describe('bad input', () => {
  it(
    'the compiler and the client refuse the same mistakes',
    onCluster(async ({ synod }) => {
      const issues = await openIssues(synod);
      // @ts-expect-error no such status
      await fails(() => issues.insert({ ...issue(1), status: 'new' }), 'invalid-argument', /issues.*schema: status/);
      // @ts-expect-error a key field is missing
      await fails(() => issues.get({ project: 'web' }), 'invalid-argument', /issues.*"number" is missing/);
      // @ts-expect-error no such index
      await fails(() => issues.find({}, { index: 'byAge' }).page(), 'not-found', /issues.*byAge.*byStatus/);
      // @ts-expect-error the name of an index is no condition
      await fails(() => issues.find('byStatus'), 'invalid-argument', /issues: find takes a condition/);
      // @ts-expect-error undefined is no value
      await fails(() => issues.find({ project: undefined }), 'invalid-argument', /"project" is undefined/);
      // @ts-expect-error an object is no operator
      await fails(() => issues.find({ project: { $gt: 'a' } }), 'invalid-argument', /"project" is a plain object/);
      // @ts-expect-error no such option
      await fails(() => issues.find({}).page({ offset: 20 }), 'invalid-argument', /offset/);
      await fails(
        // @ts-expect-error no such field
        () => synod.collection('issues', { schema: Issue, key: ['id'] }),
        'invalid-argument',
        /issues: the field "id" is not in the schema/,
      );
      await fails(
        () => synod.collection('issues', { schema: Issue, key: ['number'] }),
        'failed-precondition',
        /issues: its key/,
      );
    }),
  );

  it(
    'a bad record names its field, and writes nothing',
    onCluster(async ({ synod }) => {
      const things = await filled(synod, BY_N, 2);
      const before = await rowsOf(synod);
      const { cursor: after } = await things.find({}).page({ limit: 1 });
      const cases: [() => unknown, RegExp][] = [
        [() => things.put({ id: NaN }), /things.*"id" is NaN/],
        [() => things.put({ id: 'x'.repeat(1_100) }), /things: the key \(id\)/],
        [() => things.put({ id: 5, n: 'x'.repeat(1_100) }), /things.*byN \(n\)/],
        [() => things.put({ id: 5, n: {} }), /things.*"n"/],
        [() => things.put({ id: 5, a: [new Map()] }), /things.*"a.0" is of type Map/],
        [() => things.put({ id: 5, a: 'x'.repeat(1 << 20) }), /things: the record has/],
        [() => things.update({ id: 1 }, { id: 5 }), /things.*cannot change the key/],
        [() => things.update({ id: 1 }, { $set: { n: 1 } }), /no operators/],
        [() => things.update({ id: 1 }, { n: { increment: 1 } }), /no operators such as "increment" in the field "n"/],
        [() => things.find({ n: 1 }).page({ after }), /things: after is not a cursor/],
        [() => things.find({}, { index: 'byN' }).page({ after }), /things: after is a cursor of an index/],
        [() => things.find({}).deleteMany(), /all: true/],
        [() => things.watch({ snapshot: true }), /leading fields/],
        [() => synod.collection('things', { key: [] }), /things: key must/],
        [() => synod.collection('a/b', PLAIN), /name of a collection/],
      ];
      for (const [work, message] of cases) await fails(work, 'invalid-argument', message);
      await fails(() => synod.collection('things', UNIQUE_N), 'failed-precondition', /things: its index byN/);
      expect(await rowsOf(synod)).toEqual(before);
    }),
  );

  it(
    "an update refuses Prisma's operators on a value, and stores the same object in a new field or over an object",
    onCluster(async ({ synod }) => {
      const things = await synod.collection('things', PLAIN);
      const record = await things.insert({ id: 1, tags: ['a'], title: 'x', step: { increment: 1 } });
      for (const change of [{ tags: { push: 'b' } }, { title: { set: 'y' } }]) {
        await fails(() => things.update({ id: 1 }, change), 'invalid-argument', /no operators/);
        await fails(() => things.find({}).updateMany(change), 'invalid-argument', /no operators/);
      }
      const change = { step: { increment: 2 }, fresh: { set: 3 } };
      expect(await things.update({ id: 1 }, change)).toEqual({ ...record, ...change });
    }),
  );

  it(
    'a write past the limit of a transaction leaves no part, even if its error is caught',
    onCluster(async ({ synod }) => {
      const things = await filled(synod, BY_N, 0);
      await synod.transaction(async (tx) => {
        // These leave room for the record, but not for all its index entries.
        for (const at of range(8)) tx.put(`${at}`, 'x'.repeat(2 ** 20 - 100));
        await fails(() => things.in(tx).insert({ id: 1, n: range(20) }), 'invalid-argument', /things: the transaction/);
      });
      expect(await things.check()).toEqual({ records: 0, entries: 0, problems: [] });
    }),
  );

  it(
    'a transaction fails if it has not awaited a write, or belongs to another connection',
    onCluster(async ({ synod, other }) => {
      const things = await filled(synod, BY_N, 0);
      await fails(
        () =>
          synod.transaction(
            async (tx) =>
              void things
                .in(tx)
                .insert({ id: 1 })
                .catch(() => undefined),
          ),
        'failed-precondition',
        /await/,
      );
      await fails(() => other.transaction((tx) => things.in(tx).insert({ id: 1 })), 'invalid-argument', /connection/);
      expect(await things.find({}).count()).toBe(0);
    }),
  );
});

describe('change under load', () => {
  it(
    'a migration that stops midway says what it has changed',
    onCluster(async ({ other }) => {
      const things = await filled(other, PLAIN, 12);
      const spoil = (thing: AnyRecord): AnyRecord => ({ ...thing, n: thing['id'] === 7 ? NaN : -1 });
      await fails(() => things.migrate(spoil), 'invalid-argument', /"n" is NaN.*{"id":7}.*7 records were changed/);
      await fails(
        () => things.find({}).updateMany({ n: 0 }, { onProgress: () => void other.close() }),
        'outcome-unknown',
        /5 records were changed/,
      );
    }),
  );

  it(
    'an interrupted build refuses queries, and continues where it stopped',
    onCluster(async ({ synod, other }) => {
      const things = await filled(synod, PLAIN, 12);
      await expect(other.collection('things', BY_N, interrupted())).rejects.toThrow('stopped');
      await fails(() => things.find({}, { index: 'byN' }).page(), 'failed-precondition', /byN is being built/);
      const counts: number[] = [];
      await other.collection('things', BY_N, { onProgress: ({ visited }) => counts.push(visited) });
      expect(counts).toEqual([10, 12]);
      expect((await things.find({}, { index: 'byN' }).page()).records).toHaveLength(12);
    }),
  );

  it(
    'a unique index over duplicates names them, and leaves nothing',
    onCluster(async ({ synod, other, warnings, sleep }) => {
      const things = await filled(synod, PLAIN, 12);
      await things.put({ id: 11, n: 2 });
      await fails(() => other.collection('things', UNIQUE_N), 'already-exists', /{"id":2} and {"id":11}.*byN/);
      expect(await rowsOf(synod)).toHaveLength(13);
      const later = await other.collection('things', UNIQUE_N, { background: true });
      await sleep(2_000);
      await fails(() => later.ready(), 'already-exists', /{"id":2} and {"id":11}/);
      expect(warnings).toHaveLength(1);
    }),
  );

  it(
    'a duplicate that is deleted during a build leaves the entry of the other record',
    onCluster(async ({ synod, other }) => {
      const things = await filled(synod, PLAIN, 12);
      await things.put({ id: 11, n: 2 });
      await things.put({ id: 10, n: { fits: false } });
      await expect(other.collection('things', UNIQUE_N, interrupted())).rejects.toThrow('stopped');
      for (const id of [10, 11]) await things.delete({ id });
      await other.collection('things', UNIQUE_N);
      expect(await things.check()).toEqual({ records: 10, entries: 10, problems: [] });
    }),
  );

  it(
    'an abandoned build of a unique index blocks no update of a duplicate, and still finds it later',
    onCluster(async ({ synod, other }) => {
      const things = await filled(synod, PLAIN, 12);
      await things.put({ id: 11, n: 2 });
      await expect(other.collection('things', UNIQUE_N, interrupted())).rejects.toThrow('stopped');
      await things.update({ id: 11 }, { seen: true });
      await expect(things.update({ id: 10 }, { n: 2 })).rejects.toMatchObject({ kind: 'already-exists' });
      await expect(other.collection('things', UNIQUE_N)).rejects.toThrow('{"id":2} and {"id":11}');
    }),
  );

  it(
    'an older schema keeps the fields and indexes of a newer one',
    onCluster(async ({ synod, other }) => {
      const older = await synod.collection('things', {
        schema: z.object({ id: z.number(), a: z.object({ b: z.number() }) }),
        key: ['id'],
      });
      const newer = await other.collection('things', { ...BY_N, version: 1, schema: z.looseObject({}) });
      await newer.insert({ id: 1, n: 7, a: { b: 1, c: 1 } });
      await older.update({ id: 1 }, (thing) => ({ ...thing, a: { ...thing.a, b: 2 } }));
      await synod.collection('things', PLAIN);
      expect(await newer.find({ n: 7 }, { index: 'byN' }).toArray()).toEqual([{ id: 1, n: 7, a: { b: 2, c: 1 } }]);
    }),
  );

  it(
    'updateMany changes each record once, although it moves them ahead and is interrupted',
    onCluster(async ({ other }) => {
      const things = await filled(other, BY_N, 12);
      const change = (thing: Record<string, unknown>) => ({ ...thing, n: Number(thing['n']) + 100 });
      const raise = (options = {}) => things.find({}, { index: 'byN' }).updateMany(change, { ...options, id: 'raise' });
      await expect(raise(interrupted())).rejects.toThrow('stopped');
      for (const end of await Promise.all([raise(), raise()])) expect(end).toEqual({ visited: 12, changed: 12 });
      expect(await raise()).toEqual({ visited: 12, changed: 12, alreadyDone: true });
      expect(await things.find({}).toArray()).toEqual(range(12).map((id) => ({ id, n: id + 100 })));
      await fails(() => things.migrate((thing) => thing, { id: 'raise' }), 'invalid-argument', /another query/);
    }),
  );

  it(
    'deleteMany spares a record that has left the query meanwhile',
    onCluster(async ({ other }) => {
      const things = await filled(other, BY_N, 30);
      let moved: Promise<unknown> | undefined;
      const onProgress = (): void => void (moved ??= things.put({ id: 29, n: -1 }));
      expect(await things.find({ n: gte(1) }, { index: 'byN' }).deleteMany({ onProgress })).toEqual({
        visited: 29,
        changed: 28,
      });
      expect((await things.find({}).toArray()).map(({ id }) => id)).toEqual([0, 29]);
    }),
  );

  it(
    'a process learns that another has dropped its index or its collection',
    onCluster(async ({ synod, other }) => {
      expect(await synod.collections()).toEqual([]);
      const things = await filled(synod, BY_N, 12);
      await synod.collection('things-2', PLAIN);
      const same = await other.collection('things');
      expect([await same.dropIndex('byN'), await same.dropIndex('byN')]).toEqual([true, false]);
      await fails(() => things.find({}, { index: 'byN' }).page(), 'not-found', /no index/);
      expect(await rowsOf(synod)).toHaveLength(13);
      expect((await synod.collections()).map(({ name }) => name)).toEqual(['things', 'things-2']);
      await same.drop();
      expect(await rowsOf(synod)).toEqual([]);
      await fails(() => things.insert({ id: 1 }), 'not-found', /does not exist/);
      await other.collection('things', { key: ['name'] });
      await fails(() => things.insert({ id: 1 }), 'failed-precondition', /its key/);
    }),
  );

  it(
    'the check finds a missing entry and a stray one',
    onCluster(async ({ synod }) => {
      const things = await filled(synod, BY_N, 2);
      const [definition, firstEntry, , , lastRecord] = (await rowsOf(synod)).map(({ keyBytes }) => keyBytes);
      await synod.store.transactions.run(async (tx) => {
        await tx.get(definition!);
        for (const key of [firstEntry!, lastRecord!]) tx.delete(key);
      });
      expect((await things.check()).problems).toEqual([
        'the index byN lacks an entry of the record {"id":0}',
        'the index byN has a stray entry of the missing record {"id":1}',
      ]);
      await fails(() => things.find({}, { index: 'byN' }).page(), 'corrupt', /missing record/);
    }),
  );
});

describe('changes', () => {
  it(
    'a watch reports the records below leading key fields',
    onCluster(async ({ synod }) => {
      const issues = await openIssues(synod);
      const watch = issues.watch({ project: 'web' });
      await watch.ready;
      await issues.insert({ ...issue(1), project: 'website' });
      await issues.delete(await issues.insert(issue(2)));
      const seen = [];
      for await (const { changes } of watch) if (seen.push(...changes) >= 2) break;
      expect(seen).toMatchObject([
        { type: 'put', record: issue(2) },
        { type: 'delete', key: { project: 'web', number: 2 } },
      ]);
    }),
  );

  it(
    'a live query reads again only after a change of its page',
    onCluster(async ({ synod, sleep, requests }) => {
      const things = await filled(synod, BY_N, 3);
      const aborter = new AbortController();
      const pages: string[] = [];
      const reading = (async () => {
        for await (const { records, cursor } of things
          .find({}, { index: 'byN' })
          .live({ limit: 2, signal: aborter.signal }))
          pages.push(records.map(({ id, note = '' }) => [id, note].join('')).join() + (cursor ? '…' : ''));
      })();
      await sleep(500);
      requests.length = 0;
      await things.delete(await things.insert({ id: 9, n: 9 }));
      await sleep(500);
      expect(requests).not.toContain('query');
      for (const write of [
        () => things.update({ id: 1 }, { note: '!' }),
        () => things.delete({ id: 2 }),
        () => things.put({ id: 3, n: -1 }),
      ]) {
        await write();
        await sleep(500);
      }
      aborter.abort();
      await reading;
      expect(pages).toEqual(['0,1…', '0,1!…', '0,1!', '3,0…']);
    }),
  );
});
