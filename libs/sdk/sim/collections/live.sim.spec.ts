import { placeOfKey } from '@synod/messages';
import { orderSplit } from '@synod/metadata';
import { Layout, RECORDS } from '@synod/records';
import { onCluster } from '@synod/simulator';

it(
  'a live page and a live count follow splits, an expiry and the drop of their index',
  onCluster(async ({ synod, other, asOperator, sleep }) => {
    const things = await other.collection('things', { key: ['id'], indexes: { byN: ['n'] } });
    await Promise.all([1, 8].map((id) => things.put({ id, n: 0 })));
    const query = (await synod.collection('things')).find({ n: 0 }, { index: 'byN' });
    const [pages, counts]: [string[], number[]] = [[], []];
    const loops = [
      async (): Promise<void> => {
        for await (const { records } of query.live()) pages.push(records.map(({ id }) => id).join());
      },
      async (): Promise<void> => {
        for await (const count of query.liveCount()) counts.push(count);
      },
    ];
    const ends = Promise.allSettled(loops.map((loop) => loop()));
    await sleep(500);

    const [layout, { routing }] = [new Layout('things'), synod.store];
    for (const place of [RECORDS, layout.recordPlace(['id'], { id: 5 })]) {
      const cut = layout.keyAt(place);
      const child = await orderSplit(asOperator(), routing.shardOf(cut), placeOfKey(cut));
      while (routing.map.spanOf(child.shard) === undefined) await sleep(10);
    }
    await things.put({ id: 9, n: 0 }, { ttlMs: 3_000 });
    await sleep(10_000);
    await other.transaction((tx) => Promise.all([1, 8].map((id) => things.in(tx).update({ id }, { n: 1 }))));
    await sleep(1_000);
    await things.dropIndex('byN');

    expect(await ends).toMatchObject(loops.map(() => ({ reason: { kind: 'not-found' } })));
    expect(pages).toEqual(['1,8', '1,8,9', '1,8', '']);
    expect(counts).toEqual([2, 3, 2, 0]);
  }),
);

it(
  'a live count follows the deletion of more bytes than a shard returns in one read',
  onCluster(async ({ synod }) => {
    const things = await synod.collection('things', { key: ['id'], indexes: { byN: ['n'] } });
    const ids = Array.from({ length: 18 }, (_, id) => id);
    for (const id of ids) await things.put({ id, text: 'x'.repeat(1_000_000) });
    const counts = things.find({}, { index: 'byN' }).liveCount()[Symbol.asyncIterator]();
    expect((await counts.next()).value).toBe(18);
    await synod.transaction(async (tx) => {
      for (const id of ids.slice(1)) await things.in(tx).delete({ id });
    });
    expect((await counts.next()).value).toBe(1);
  }),
);
