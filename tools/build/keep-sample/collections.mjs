// @ts-check
import assert from 'node:assert/strict';
import { TEN_YEARS_MS } from './keys.mjs';

/** @import { AnyRecord, Collection, CollectionInfo, Query } from '@synod/sdk' */
/** @import { Release, Synod } from './release.mjs' */
/** @typedef {Record<string, { info: CollectionInfo, records: AnyRecord[] }>} Collections Each has its records in the order of their keys. */

const STOCK_RECORDS = 20;
/** Id of the record at which each unfinished bulk change stops. */
const STOP_ID = 12;
/** Number of records in `events`. The build of an index takes 250 in its first transaction. */
const EVENT_RECORDS = 260;

/**
 * Returns a query that names its index, as releases 0.3.0 to 0.5.0 take it.
 * @param {Collection} collection
 * @param {string} index
 * @param {object} where
 */
export function findByIndex(collection, index, where) {
  const find = /** @type {(index: string, where: object) => Query<AnyRecord>} */ (
    /** @type {unknown} */ (collection.find.bind(collection))
  );
  return find(index, where);
}

/**
 * Declares `users` with each kind of index that the release has, and fills it.
 * @param {Release} release
 * @param {Synod} synod
 * @returns {Promise<Collections>}
 */
export async function writeCollections(release, synod) {
  await synod.collection('users', {
    key: ['id'],
    indexes: {
      byEmail: { fields: ['email'], unique: true },
      byCity: ['city', 'age'],
      byTag: ['tags'],
      ...(release.isAtLeast('0.4.0') && { byName: { fields: ['name'], where: { city: 'Oslo' }, ignoreCase: true } }),
      ...(release.isAtLeast('0.5.0') && {
        byWords: { words: ['about'] },
        byNewest: ['city', release.sdk.desc('joined')],
        byRole: ['teams.role'],
      }),
      ...(release.isAtLeast('0.6.0') && { byAge: { fields: ['age'], stores: ['name', 'joined', 'cents'] } }),
    },
  });
  const users = await synod.collection('users');
  const records = [];
  for (let id = 0; id < 12; id++) {
    const user = {
      id,
      email: `user-${id}@example.com`,
      name: `Ada ${id}`,
      city: id % 3 === 0 ? '杭州' : 'Oslo',
      age: 50 - id,
      tags: id % 2 === 0 ? ['even', 'user'] : ['user'],
      about: id % 4 === 0 ? 'Grüner Tee 绿茶' : 'Kaffee',
      teams: [{ role: id < 2 ? 'admin' : 'reader' }],
      joined: new Date(Date.UTC(2026, 0, 1 + id)),
      cents: 2n ** 60n + BigInt(id),
      photo: Uint8Array.of(0, 255, id),
    };
    records.push(await users.insert(user, id === 5 ? { ttlMs: TEN_YEARS_MS } : {}));
  }
  records[1] = await users.update({ id: 1 }, { email: 'moved@example.com', city: '杭州' });
  assert(await users.delete({ id: 11 }));
  records.pop();
  return { users: { info: await users.describe(), records } };
}

/**
 * Adds `customers`, and `orders` with a version, a shape, a check, two references and a dropped index.
 * @param {Release} release
 * @param {Synod} synod
 * @param {Collections} collections
 */
export async function writeRules({ sdk }, synod, collections) {
  await synod.collection('customers', { key: ['id'] });
  await synod.collection('orders', {
    key: ['id'],
    version: 2,
    shape: { type: 'object', properties: { cents: { type: 'integer' }, at: { type: 'date' } }, required: ['cents'] },
    indexes: { byCents: ['cents'] },
    checks: { notNegative: { cents: sdk.gte(0) } },
    references: {
      customer: sdk.ref('customers', { id: 'customerId' }, { onDelete: 'cascade' }),
      replaces: sdk.ref('orders', { id: 'replacesId' }, { onDelete: 'setNull' }),
    },
  });
  const contents = {
    customers: [{ id: 1 }, { id: 2 }],
    orders: [
      { id: 1, customerId: 1, cents: 5, at: new Date(Date.UTC(2026, 0, 1)) },
      { id: 2, customerId: 2, cents: 0, replacesId: 1 },
    ],
  };
  for (const [name, records] of Object.entries(contents)) {
    const collection = await synod.collection(name);
    await collection.insertMany(records);
    if (name === 'orders') assert(await collection.dropIndex('byCents'));
    collections[name] = { info: await collection.describe(), records };
  }
}

/**
 * Adds `stock`, and runs a bulk change of each form on it. Each adds 100 to a field of its own, so a record that is changed twice shows
 * it. A change of `byRange` or `byCondition` also moves the record ahead in the index that it reads.
 * @param {Release} release
 * @param {Synod} synod
 * @param {Collections} collections
 * @returns the number of changed records, by the name of the field; that name is also the id of the change
 */
export async function leaveBulkChanges(release, synod, collections) {
  const indexes = { byState: ['state'], byRange: ['byRange'], byCondition: ['byCondition'] };
  await synod.collection('stock', { key: ['id'], indexes });
  const stock = await synod.collection('stock');
  /** @type {Record<string, (...args: Parameters<Query<AnyRecord>['updateMany']>) => Promise<{ changed: number }>>} */
  const forms = {
    migrated: (change, options) => stock.migrate(/** @type {(record: AnyRecord) => AnyRecord} */ (change), options),
  };
  forms['migrating'] = forms['migrated'] ?? assert.fail();
  if (!release.isAtLeast('0.6.0')) {
    forms['byName'] = (...args) => findByIndex(stock, 'byState', { state: 'open' }).updateMany(...args);
    forms['byNameDone'] = forms['byName'];
    forms['byRange'] = (...args) => findByIndex(stock, 'byRange', { byRange: { gte: 0 } }).updateMany(...args);
  }
  if (release.isAtLeast('0.4.0'))
    forms['byCondition'] = (...args) => stock.find({ byCondition: release.sdk.gte(0) }).updateMany(...args);

  const fields = Object.keys(forms);
  const ids = Array.from({ length: STOCK_RECORDS }, (_, id) => id);
  for (const id of ids)
    await stock.insert({ id, state: 'open', ...Object.fromEntries(fields.map((field) => [field, id])) });
  /** @type {Record<string, number>} */
  const changed = {};
  for (const [field, run] of Object.entries(forms)) {
    const stopId = ['migrated', 'byNameDone'].includes(field) ? STOCK_RECORDS : STOP_ID;
    // A record may not change its key. The call halves its batches, and so commits all records before that one.
    /** @param {AnyRecord} record */
    const change = (record) => ({
      ...record,
      [field]: Number(record[field]) + 100,
      ...(record['id'] === stopId && { id: -1 }),
    });
    const running = run(change, { id: field });
    await (stopId === STOP_ID ? assert.rejects(running, { kind: 'invalid-argument' }) : running);
    changed[field] = stopId;
  }
  const records = ids.map((id) => ({
    id,
    state: 'open',
    ...Object.fromEntries(Object.entries(changed).map(([field, count]) => [field, id < count ? id + 100 : id])),
  }));
  for (const record of records) assert.deepEqual(await stock.get({ id: record.id }), record);
  collections['stock'] = { info: await stock.describe(), records };
  return changed;
}

/**
 * Adds `events`, and interrupts the build of its index after the first transaction.
 * @param {Synod} synod
 * @param {Collections} collections
 */
export async function leaveIndexBuild(synod, collections) {
  await synod.collection('events', { key: ['id'] });
  const events = await synod.collection('events');
  const records = Array.from({ length: EVENT_RECORDS }, (_, id) => ({ id, day: id % 7 }));
  await synod.transaction(async (tx) => void (await Promise.all(records.map((each) => events.in(tx).insert(each)))));
  const interruption = new AbortController();
  const options = { signal: interruption.signal, onProgress: () => interruption.abort() };
  await assert.rejects(synod.collection('events', { key: ['id'], indexes: { byDay: ['day'] } }, options));
  const info = await events.describe();
  assert.equal(info.indexes[0]?.state, 'building');
  collections['events'] = { info, records };
}
