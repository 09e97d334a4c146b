import { randomInt } from 'node:crypto';
import { serviceDefinition } from '@synod/messages';
import { GrpcChannels } from '@synod/rpc';
import { connect, type Synod } from '@synod/sdk';
import type { MongoClient } from 'mongodb';
import { closedLoop, openLoop, type Sample } from '../measure';
import { ETCD_ENDPOINTS, SYNOD_ENDPOINTS } from './hosts';

export type Operation = () => Promise<unknown>;

/** Work of one row, for Synod and for its peer. */
export interface Row {
  readonly name: string;
  readonly load: (seconds: number, operation: Operation) => Promise<Sample>;
  readonly synod: Operation;
  readonly peer: Operation;
}

type Work = Pick<Row, 'synod' | 'peer'>;

const KEYS = 10_000;
const PAGE_ROWS = 20;
const VALUE = 'x'.repeat(100);
const CALL = { deadlineMs: 10_000 };

const keyOf = (index: number): string => `k${String(index).padStart(5, '0')}`;
const anyKey = (): string => keyOf(randomInt(KEYS - PAGE_ROWS));
const inFlight = (name: string, count: number, work: Work): Row => ({
  name: `${name}, ${count} in flight`,
  load: closedLoop.bind(undefined, count),
  ...work,
});
const arriving = (name: string, rate: number, work: Work): Row => ({
  name: `${name}, ${rate} a second`,
  load: openLoop.bind(undefined, rate),
  ...work,
});

/** Loads both stores, and returns their rows. MongoDB's get is linearizable, but its page is a majority read, which is not. */
export async function storeRows(synod: Synod, mongo: MongoClient): Promise<Row[]> {
  const docs = mongo.db('bench').collection<{ _id: string; value: string }>('docs');
  const keys = Array.from({ length: KEYS }, (_, index) => keyOf(index));
  const loaded = keys.flatMap((key) => [
    { _id: key, value: VALUE },
    { _id: `a${key}`, value: '100' },
  ]);
  await Promise.all([docs.insertMany(loaded), ...loaded.map(({ _id, value }) => synod.kv.put(_id, value))]);
  const put = {
    synod: () => synod.kv.put(anyKey(), VALUE),
    // MongoDB skips an update that changes nothing.
    peer: () => docs.updateOne({ _id: anyKey() }, { $set: { value: `${VALUE}${randomInt(1e9)}` } }),
  };
  const get = {
    synod: () => synod.kv.get(anyKey()),
    peer: () => docs.findOne({ _id: anyKey() }, { readConcern: 'linearizable' }),
  };
  const page = {
    synod: () => synod.kv.entries({ start: anyKey(), end: 'l' }, { limit: PAGE_ROWS }).toArray().then(checkFull),
    peer: () =>
      docs
        .find({ _id: { $gte: anyKey() } }, { readConcern: 'majority' })
        .limit(PAGE_ROWS)
        .toArray()
        .then(checkFull),
  };
  const transferAmong = (accounts: number): Work => ({
    synod: (pair = pairAmong(accounts)) =>
      synod.transaction(async (tx) => {
        const balances = await Promise.all(pair.map((key) => tx.get(key)));
        pair.forEach((key, index) => tx.put(key, transferred(balances[index], index)));
      }),
    peer: (pair = pairAmong(accounts)) =>
      mongo.withSession((session) =>
        session.withTransaction(
          async () => {
            const found = await docs.find({ _id: { $in: pair } }, { session }).toArray();
            const updates = found.map(({ _id, value }, index) => ({
              updateOne: { filter: { _id }, update: { $set: { value: transferred(value, index) } } },
            }));
            await docs.bulkWrite(updates, { session });
          },
          { readConcern: 'snapshot' },
        ),
      ),
  });
  return [
    inFlight('put', 1, put),
    arriving('put', 200, put),
    inFlight('get', 1, get),
    arriving('get', 200, get),
    inFlight('page', 1, page),
    inFlight('transfer', 1, transferAmong(KEYS)),
    arriving('transfer', 40, transferAmong(KEYS)),
    inFlight('among 10 accounts', 32, transferAmong(10)),
  ];
}

/** Returns the rows against etcd. Both systems take one round trip more at a follower, so the two roles have rows of their own. */
export async function coordinationRows(): Promise<Row[]> {
  const channels = new GrpcChannels();
  const { Put, Range } = serviceDefinition('etcdserverpb.KV');
  const rows: Row[] = [];
  for (const role of ['leader', 'follower'] as const) {
    const { coordination } = await connect({ endpoints: [await memberIn(role, SYNOD_ENDPOINTS, channels)] });
    const etcd = await memberIn(role, ETCD_ENDPOINTS, channels);
    const put = {
      synod: () => coordination.put(anyKey(), VALUE),
      peer: () => channels.callUnary(etcd, Put, { key: Buffer.from(anyKey()), value: Buffer.from(VALUE) }, CALL),
    };
    const get = {
      synod: () => coordination.get(anyKey()),
      peer: () => channels.callUnary(etcd, Range, { key: Buffer.from(anyKey()) }, CALL),
    };
    for (const [call, work] of Object.entries({ put, get }))
      rows.push(
        inFlight(`coordination.${call}, ${role}`, 1, work),
        arriving(`coordination.${call}, ${role}`, 200, work),
      );
  }
  return rows;
}

async function memberIn(
  role: 'leader' | 'follower',
  endpoints: readonly string[],
  channels: GrpcChannels,
): Promise<string> {
  const { Status } = serviceDefinition('etcdserverpb.Maintenance');
  for (const endpoint of endpoints) {
    const { leader, header } = await channels.callUnary(endpoint, Status, {}, CALL);
    if ((leader === header?.memberId) === (role === 'leader')) return endpoint;
  }
  throw new Error(`none of ${endpoints.join(', ')} is a ${role}`);
}

function pairAmong(accounts: number): string[] {
  const from = randomInt(accounts);
  return [from, (from + 1 + randomInt(accounts - 1)) % accounts].map((index) => `a${keyOf(index)}`);
}

function transferred(balance: string | undefined, index: number): string {
  return String(Number(balance) + (index === 0 ? -1 : 1));
}

function checkFull(rows: readonly unknown[]): void {
  if (rows.length !== PAGE_ROWS) throw new Error(`a page has ${rows.length} rows`);
}
