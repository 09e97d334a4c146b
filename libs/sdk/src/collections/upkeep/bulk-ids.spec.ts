import type { AnyRecord } from '../../api/declarations';
import { inMemory, numbered } from '../../testing/memory-collections';
import { openCollections } from '..';
import { contextOf, type Target } from '../relations/target';

const raise = (thing: AnyRecord) => ({ ...thing, n: Number(thing['n']) + 100 });
const mark = (thing: AnyRecord) => ({ ...thing, isMarked: true });
const ID = { id: 'first' };
const REFUSAL = 'has used the id "first" for another change';

it(
  'a second function under one id is refused, and the first may be repeated',
  inMemory(async (client) => {
    const things = await client.things({}, numbered(3));
    await things.migrate(raise, ID);
    await expect(things.migrate(mark, ID)).rejects.toThrow(REFUSAL);
    expect(await things.migrate(raise, ID)).toMatchObject({ alreadyDone: true });
    await things.drop();
    expect(await (await client.things({}, numbered(2))).migrate(mark, ID)).toEqual({ visited: 2, changed: 2 });
  }),
);

it(
  'two functions without names do not share the work of one id',
  inMemory(async (client) => {
    const things = await client.things({}, numbered(12));
    const [first, second] = [raise, mark].map((change) => things.migrate((thing) => change(thing), ID));
    await expect(second).rejects.toThrow(REFUSAL);
    await first;
    expect(await things.find({}).toArray()).toEqual(numbered(12).map(raise));
  }, 5),
);

it(
  'code that opens the collection again may make its function anew',
  inMemory(async (client) => {
    const start = async () => (await client.things()).migrate((thing) => raise(thing), ID);
    await start();
    expect(await start()).toMatchObject({ alreadyDone: true });
  }),
);

it(
  'a connection refuses other values under an id, and every connection other fields or another query',
  inMemory(async (client) => {
    const things = await client.things({}, numbered(3));
    await things.find({ n: 1 }).updateMany({ plan: 'gold' }, ID);
    expect(await things.find({ n: 1 }).updateMany({ plan: 'gold' }, ID)).toMatchObject({ alreadyDone: true });
    await expect(things.find({ n: 1 }).updateMany({ plan: 'free' }, ID)).rejects.toThrow(REFUSAL);
    const other = await openCollections(contextOf(things as unknown as Target)).collection('things');
    await expect(other.find({ n: 1 }).updateMany({ tier: 1 }, ID)).rejects.toThrow('belongs to a change of plan');
    await expect(other.find({ n: 2 }).updateMany({ plan: 'gold' }, ID)).rejects.toThrow('belongs to another query');
    await expect(other.find({ n: 1 }).deleteMany(ID)).rejects.toThrow('belongs to another query');
  }),
);
