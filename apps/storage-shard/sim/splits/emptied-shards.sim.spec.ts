import { placeOfKey } from '@synod/messages';
import { orderSplit } from '@synod/metadata';
import { Layout } from '@synod/records';
import { Versions } from '@synod/table-engine';
import { onCluster, type TestProcess } from '@synod/simulator';

const layout = new Layout('log');
const keyOf = (id: number): Buffer => layout.keyAt(layout.recordPlace(['id'], { id }));
const NODES = { storage: 3 };

/** Returns a log with a shard for each id up to `count`. Only the last still has its record. */
async function emptiedLog({ synod, asOperator, sleep }: TestProcess, count: number) {
  const { routing } = synod.store;
  const [log, operator] = [await synod.collection('log', { key: ['id'] }), asOperator()];
  for (let id = 0; id <= count; id++) await log.insert({ id });
  for (let id = 1; id <= count; id++) {
    const { shard } = await orderSplit(operator, routing.shardOf(keyOf(id)), placeOfKey(keyOf(id)));
    while (routing.map.spanOf(shard) === undefined) await sleep(50);
    await log.delete({ id: id - 1 });
  }
  await sleep(5_000);
  return log;
}

afterEach(() => jest.restoreAllMocks());

it(
  'a query passes emptied shards with one request for each node, and without a search in their tables',
  onCluster(async (process) => {
    const log = await emptiedLog(process, 20);
    const { synod, cluster, requests } = process;
    expect(await log.find({}).first()).toEqual({ id: 20 });
    const searches = jest.spyOn(Versions.prototype, 'newestRows');
    const sends = cluster.storage.map(({ host }) => jest.spyOn(host!.router, 'send'));
    expect(await log.find({}).first()).toEqual({ id: 20 });
    expect(searches).toHaveBeenCalledTimes(2);
    expect(sends.flatMap(({ mock }) => mock.calls).filter(([{ kind }]) => kind === 'list')).toHaveLength(2);
    const inTransaction = () => synod.transaction((tx) => log.in(tx).find({}).first());
    await inTransaction();
    requests.length = 0;
    expect(await inTransaction()).toEqual({ id: 20 });
    expect(requests.filter((kind) => kind === 'list')).toHaveLength(4);
  }, NODES),
);

it(
  'an emptied shard shows each snapshot the records of its time',
  onCluster(async (process) => {
    const log = await emptiedLog(process, 6);
    const { timestamps, reader } = process.synod.store;
    const idsAt = async (readTs: bigint, from = 0, to = 9) => {
      const { rows } = await reader.scan({ start: keyOf(from), end: keyOf(to) }, 10, readTs, {});
      return rows.map(({ key }) => layout.keyFields(['id'], layout.placeOf(key))['id']);
    };
    const before = await timestamps.next();
    expect(await idsAt(before)).toEqual([6]);
    await log.insert({ id: 3.5 });
    const during = await timestamps.next();
    expect(await idsAt(before)).toEqual([6]);
    expect([await idsAt(during, 3.6), await idsAt(during, 0, 3.4)]).toEqual([[6], []]);
    expect(await idsAt(during)).toEqual([3.5, 6]);
    expect(await log.find({}).first()).toEqual({ id: 3.5 });
    await log.delete({ id: 3.5 });
    expect(await log.find({}).first()).toEqual({ id: 6 });
    expect(await idsAt(during)).toEqual([3.5, 6]);
  }, NODES),
);

it(
  'a query counts as load of the live shard, and not of the emptied shards that it passes',
  onCluster(async (process) => {
    const log = await emptiedLog(process, 6);
    await log.find({}).first(); // The node learns which shards are empty.
    const { hosts } = process.cluster.storage[0]!.host!.replicas;
    const loads = [5, 6].map((id) =>
      jest.spyOn(hosts.get(process.synod.store.routing.shardOf(keyOf(id)))!.load, 'record'),
    );
    await log.find({}).first();
    expect(loads.map(({ mock }) => mock.calls.filter(([{ kind }]) => kind === 'list').length)).toEqual([0, 1]);
  }),
);
