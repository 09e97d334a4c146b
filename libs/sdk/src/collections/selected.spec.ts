import { z } from 'zod';
import type { AnyRecord } from '../api/declarations';
import { inMemory } from '../testing/memory-collections';
import { recordType } from './record-type';
import { one } from './relations/builders';

const THING = { id: 1, title: 'Old', tags: ['a'], body: 'Text', state: 'open' };
const KEY = { id: 1 };
const REFUSAL = /a query with select, so the field "\w+" would be lost/;

it.each([[['id', 'title']], [['title']], [['id', 'tags']]])(
  'neither a result with %j nor its copy replaces the record',
  (select) =>
    inMemory(async ({ synod, things: open }) => {
      const things = await open({}, [THING]);
      const part: AnyRecord = Object.assign((await things.find(KEY, { select }).first()) as AnyRecord, KEY);
      for (const write of [
        () => things.put(part),
        () => things.put({ ...part }),
        () => things.put(JSON.parse(JSON.stringify(part)) as AnyRecord),
        () => things.put({ ...part, ...('title' in part ? { title: 'New' } : { state: 'done' }) }),
        () => things.update(KEY, () => part),
        () => things.upsert(KEY, () => part),
        () => things.migrate(() => part),
        () => synod.transaction((tx) => things.in(tx).put({ ...part })),
        () => things.put(Object.assign(part, { state: 'done' })),
      ])
        await expect(write()).rejects.toThrow(REFUSAL);
      expect(await things.get(KEY)).toEqual(THING);
    })(),
);

it(
  'the results of a loop, a live query and a relation are refused too',
  inMemory(async ({ things: open }) => {
    const things = await open(
      {},
      [1, 2, 3].map((id) => ({ ...THING, id, next: id + 1 })),
    );
    const select = ['id', 'title'];
    const refuses = (part: unknown) => expect(things.put({ ...(part as AnyRecord) })).rejects.toThrow(REFUSAL);
    for await (const part of things.find(KEY, { select })) await refuses(part);
    for await (const { records } of things.find({ id: 2 }, { select }).live()) {
      await refuses(records[0]);
      break;
    }
    await refuses((await things.findOne({ id: 2 }, { include: { to: one(things, { id: 'next' }, { select }) } }))?.to);
  }),
);

it(
  'a default of the schema does not replace a field that select has left out, but a derived field needs no select',
  inMemory(async ({ things: open }) => {
    const schema = z.object({ id: z.number(), title: z.string(), size: z.number(), body: z.string().default('') });
    const derive = (thing: unknown) => ({ size: (thing as typeof THING).title.length });
    const things = await open({ schema, derive }, [{ id: 1, title: 'Old', body: 'Text' }]);
    const read = async (...select: string[]): Promise<AnyRecord> => ({
      ...(await things.find(KEY, { select }).first()),
      title: 'Newer',
    });
    await expect(things.put(await read('id', 'title'))).rejects.toThrow('"body" would be lost');
    expect(await things.put(await read('id', 'title', 'body'))).toEqual({
      id: 1,
      title: 'Newer',
      size: 5,
      body: 'Text',
    });
  }),
);

it(
  'a result may change its record, or become another one, and fields can still be removed',
  inMemory(async ({ things: open }) => {
    const things = await open({}, [THING]);
    const part = (await things.find(KEY, { select: ['id', 'title'] }).first()) as AnyRecord;
    expect(await things.update(KEY, { ...part, title: 'New' })).toEqual({ ...THING, title: 'New' });
    await things.put({ ...part, id: 2 });
    await things.put({ id: 1, title: 'New', body: 'Text' });
    expect(await things.update(KEY, ({ body: _, ...rest }) => rest)).toEqual({ id: 1, title: 'New' });
    await things.put(part);
  }),
);

it(
  'the compiler refuses a put of some fields, and of a promise that was spread',
  inMemory(async ({ synod, things: open }) => {
    const schema = recordType<{ id: number; title?: string; body?: string }>();
    const [notes, things] = [await synod.collection('notes', { schema, key: ['id'] }), await open()];
    const mistakes = async (): Promise<void> => {
      for await (const note of notes.find({}, { select: ['id', 'title'] }))
        // @ts-expect-error -- the body would be lost
        await notes.put({ ...note, title: 'New' });
      for await (const thing of things.find({}, { select: ['id'] }))
        // @ts-expect-error -- a collection without a type may have any field
        await things.put({ ...thing, title: 'New' });
      /* oxlint-disable typescript/no-misused-spread, typescript/no-misused-promises -- the mistake under test */
      // @ts-expect-error -- await is missing
      await notes.put({ ...notes.get(KEY), id: 1, title: 'New' });
      // @ts-expect-error -- await is missing
      await things.put({ ...things.get(KEY), id: 1, title: 'New' });
      /* oxlint-enable typescript/no-misused-spread, typescript/no-misused-promises */
    };
    expect(mistakes).toBeDefined();
    await notes.put({ id: 1, body: 'Text' });
    for await (const note of notes.find({}, { select: ['id', 'title', 'body'] })) await notes.put(note);
  }),
);
