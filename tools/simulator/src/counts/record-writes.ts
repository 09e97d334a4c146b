import { placeOfKey } from '@synod/messages';
import { indexPlace, Layout, RECORDS } from '@synod/records';
import type { AnyRecord, Collection } from '@synod/sdk';
import { calmBut, World } from '@synod/simulation';
import { withDistance } from '../distance';
import { type ClientHost, endOfFailure } from '../workload/workload';
import { run, startCluster } from './operations';
import type { RoundTripCounts } from './round-trips';
import { inClient, splitAt } from './split-collection';

type Write = (items: Collection, serial: number) => Promise<unknown>;

const ROUND_TRIP_US = 35_000;
const PERIOD_US = 4_000_000;
const PROCESSES = 8;
const RECORD_COUNT = 100;
const DECLARATION = { key: ['id'], indexes: { byGroup: ['group'], byName: { fields: ['name'], unique: true } } };

const itemOf = (id: number): AnyRecord => ({ id, name: `item ${id}`, group: 0, likes: 0 });
const insert: Write = (items, serial) => items.insert(itemOf(serial));
const regroup: Write = (items, serial) => items.update({ id: serial % RECORD_COUNT }, { group: serial });
const like: Write = (items) => items.update({ id: 0 }, (item) => ({ ...item, likes: Number(item['likes']) + 1 }));
const regroupOne: Write = (items, serial) => items.update({ id: 0 }, { group: serial });

const LOADS: Readonly<Record<string, readonly [Write, processes: number, inflight: number]>> = {
  insert: [insert, 1, 1],
  'insert, 16 in flight': [insert, 1, 16],
  'indexed update': [regroup, 1, 1],
  'indexed update, 16 in flight': [regroup, 1, 16],
  'one record, 16 in flight': [like, 1, 16],
  'one record, 2 processes with 8': [like, 2, 8],
  'one record, 8 processes with 2': [like, PROCESSES, 2],
  'index of one record, 16 in flight': [regroupOne, 1, 16],
  'index of one record, 8 processes with 2': [regroupOne, PROCESSES, 2],
};

/** Returns the mean round trips of writes across three zones, to a collection whose records and indexes have a shard each. */
export async function countRecordWrites(): Promise<RoundTripCounts> {
  const world = new World({ seed: 1, shape: withDistance(calmBut({ codec: true }), ROUND_TRIP_US), traceLines: 0 });
  const shape = { coordinators: 3, clients: PROCESSES, shards: 1, undisturbed: true, roundTripUs: ROUND_TRIP_US };
  const cluster = await startCluster(world, shape);
  const handles = new Map<ClientHost, Collection>();
  await inClient(cluster, async ({ client }) => {
    const items = await client.collection('items', DECLARATION);
    await items.insertMany(Array.from({ length: RECORD_COUNT }, (_, id) => itemOf(id)));
  });
  await splitAt(
    cluster,
    [indexPlace(2), RECORDS].map((place) => placeOfKey(new Layout('items').keyAt(place))),
  );
  const counts: RoundTripCounts = {};
  let [serial, failed] = [RECORD_COUNT, 0];
  for (const [name, [write, clients, inflight]] of Object.entries(LOADS)) {
    let totalUs = 0;
    const operation = async (host: ClientHost): Promise<void> => {
      const items = handles.get(host) ?? (await host.client.collection('items'));
      handles.set(host, items);
      const startUs = world.now;
      await write(items, serial++).catch((error: unknown) => {
        endOfFailure(error);
        failed++;
      });
      totalUs += world.now - startUs;
    };
    // The warm-up opens connections and sessions.
    await run(cluster, { operation, clients, inflight, periodUs: PERIOD_US / 2 });
    totalUs = 0;
    const count = await run(cluster, { operation, clients, inflight, periodUs: PERIOD_US });
    counts[name] = Number((totalUs / count / ROUND_TRIP_US).toFixed(2));
  }
  return { ...counts, 'failed operations': failed };
}
