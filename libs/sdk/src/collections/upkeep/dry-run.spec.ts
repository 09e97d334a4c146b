import { z } from 'zod';
import type { Collection } from '../../api/collections';
import type { AnyRecord } from '../../api/declarations';
import { ref } from '../../sdk';
import { inMemory, type MemoryCollections, numbered } from '../../testing/memory-collections';
import { gte, lt } from '../operators';

const raise = (thing: AnyRecord) => ({ ...thing, n: Number(thing['n']) + 1_000 });
const all = (things: Collection) => things.find({}).toArray();
const commitsOf = ({ requests }: MemoryCollections) =>
  requests.filter(({ kind }) => /commit|mutate|prepare/.test(kind));

it(
  'a dry run counts and samples the changes, and writes neither records nor progress',
  inMemory(async (client) => {
    const things = await client.things({ derive: ({ n }: never) => ({ twice: n * 2 }) }, numbered(600));
    const change = (thing: AnyRecord) => (Number(thing['id']) % 2 === 0 ? raise(thing) : undefined);
    const [before, commits] = [await all(things), commitsOf(client).length];
    const onProgress = jest.fn();
    const result = await things.migrate(change, { dryRun: true, id: 'raise', onProgress });
    expect(result).toMatchObject({ visited: 600, changed: 300, refused: 0, refusals: [] });
    expect(result.samples).toHaveLength(5);
    expect(result.samples[1]).toEqual({ before: { id: 2, n: 2, twice: 4 }, after: { id: 2, n: 1_002, twice: 2_004 } });
    expect(onProgress).toHaveBeenLastCalledWith({ visited: 600, changed: 300, total: 600, remainingMs: 0 });
    expect(commits).toBeGreaterThan(0);
    expect([await all(things), commitsOf(client).length]).toEqual([before, commits]);
    expect(await things.migrate(raise, { id: 'raise' })).toEqual({ visited: 600, changed: 600 });
  }),
);

it(
  'a dry run of updateMany visits only the matches',
  inMemory(async (client) => {
    const things = await client.things({ indexes: { byN: ['n'] } }, numbered(10));
    const result = await things.find({ n: gte(7) }).updateMany({ n: 9 }, { dryRun: true });
    expect(result).toMatchObject({ visited: 3, changed: 2, samples: [{ after: { id: 7, n: 9 } }, {}] });
    await expect(things.migrate(raise, { dryRun: 'yes' as never })).rejects.toThrow('dryRun');
    expect(await all(things)).toEqual(numbered(10));
  }),
);

it(
  'a dry run with an id begins where the work has stopped',
  inMemory(async (client) => {
    const things = await client.things({}, numbered(12));
    const halt = new AbortController();
    await things.migrate(raise, { id: 'raise', signal: halt.signal, onProgress: () => halt.abort() }).catch(String);
    expect(await things.migrate(raise, { id: 'raise', dryRun: true })).toMatchObject({ visited: 7, changed: 7 });
    await things.migrate(raise, { id: 'raise' });
    expect(await things.migrate(raise, { id: 'raise', dryRun: true })).toMatchObject({ changed: 0, alreadyDone: true });
  }, 5),
);

it(
  'a dry run counts all refusals, and lists the first hundred',
  inMemory(async (client) => {
    const things = await client.things({ checks: { small: { n: lt(1_000) } } }, numbered(300));
    const { changed, refused, refusals } = await things.migrate(raise, { dryRun: true });
    expect([changed, refused, refusals.map(({ key }) => key['id'])]).toEqual([0, 300, [...Array(100).keys()]]);
  }),
);

it(
  'a dry run knows the unique values that earlier batches would take and free',
  inMemory(async (client) => {
    const things = await client.things({ indexes: { byN: { fields: ['n'], unique: true } } }, numbered(600));
    const values = new Map([
      [0, -1],
      [400, 0],
      [500, -1],
    ]);
    const change = (thing: AnyRecord) => ({ ...thing, n: values.get(thing['id'] as number) ?? thing['n'] });
    expect(await things.migrate(change, { dryRun: true })).toMatchObject({
      changed: 2,
      refusals: [{ key: { id: 500 } }],
    });
    await expect(things.migrate(change)).rejects.toThrow('{"id":500}); 2 records were changed before');
  }),
);

it(
  'a dry run fails in an outage, and reports an error of its function as a refusal',
  inMemory(async (client) => {
    const things = await client.things({ indexes: { byN: { fields: ['n'], unique: true } } }, numbered(3));
    const error = new TypeError('planted');
    const failing = (thing: AnyRecord) => (thing['id'] === 1 ? Promise.reject(error) : raise(thing));
    expect(await things.migrate(failing, { dryRun: true })).toMatchObject({
      changed: 2,
      refusals: [{ key: { id: 1 }, reason: 'planted', error }],
    });
    const killing = (thing: AnyRecord) => {
      if (thing['id'] === 0) client.killStorage();
      return raise(thing);
    };
    await expect(things.migrate(killing, { dryRun: true })).rejects.toMatchObject({ kind: 'unavailable' });
  }),
);

describe.each<[string, AnyRecord, kind: string, reason: string | undefined, usesSchema: boolean]>([
  ['the schema', { n: 'text' }, 'invalid-argument', undefined, true],
  ['the shape', { n: 'text' }, 'invalid-argument', 'shape-mismatch', false],
  ['a check', { stock: -1 }, 'invalid-argument', 'check-failed', true],
  ['a reference', { owner: 'nobody' }, 'failed-precondition', 'parent-missing', true],
  ['a unique index', { n: 1_000 }, 'already-exists', 'unique-violation', true],
])('a record that %s refuses', (_rule, bad, kind, reason, usesSchema) => {
  const RECORDS = numbered(300).map((thing) => ({ ...thing, stock: 0, owner: 'ada' }));
  const change = (thing: AnyRecord) => ({ ...raise(thing), ...(thing['id'] === 270 && bad) });
  const error = { kind, ...(reason && { details: { reason } }) };

  async function open(client: MemoryCollections): Promise<Collection> {
    await (await client.synod.collection('owners', { key: ['name'] })).put({ name: 'ada' });
    const things = await client.things(
      {
        schema: z.object({ id: z.int(), n: z.int(), stock: z.int(), owner: z.string() }),
        indexes: { byN: { fields: ['n'], unique: true } },
        checks: { inStock: { stock: gte(0) } },
        references: { owner: ref('owners', { name: 'owner' }) },
      },
      RECORDS,
    );
    return usesSchema ? things : client.synod.collection('things');
  }

  it(
    'is listed by a dry run, which goes on',
    inMemory(async (client) => {
      const result = await (await open(client)).migrate(change, { dryRun: true });
      expect(result).toMatchObject({ visited: 300, changed: 299, refused: 1, refusals: [{ key: { id: 270 }, error }] });
    }),
  );

  it(
    'ends a migration just before that record, with the kind and the reason of the refusal',
    inMemory(async (client) => {
      const things = await open(client);
      await expect(things.migrate(change)).rejects.toMatchObject(error);
      expect(await all(things)).toEqual([...RECORDS.slice(0, 270).map(raise), ...RECORDS.slice(270)]);
    }),
  );
});
