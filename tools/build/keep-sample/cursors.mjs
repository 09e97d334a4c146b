// @ts-check
import assert from 'node:assert/strict';
import { findByIndex } from './collections.mjs';

/** @import { Collections } from './collections.mjs' */
/** @import { Keys } from './keys.mjs' */
/** @import { Release, Synod } from './release.mjs' */

/**
 * Takes the cursors of watches, and then changes the watched data. Also takes the cursors of lists and queries. Each cursor comes with
 * what must follow it.
 * @param {Release} release
 * @param {Synod} synod
 * @param {Keys} keys
 * @param {Collections} collections
 */
export async function keepCursors(release, synod, keys, collections) {
  const keyWatch = release.isAtLeast('0.2.1')
    ? await firstCursor(synod.kv.watch({ prefix: 'key/' }, { snapshot: true }))
    : undefined;
  await keys.put('key/14', 'second');
  await keys.delete('key/15');
  await keys.put('key/30', 'new');
  await keys.setAccounts('90');
  if (keyWatch === undefined) return undefined;
  return {
    keyWatch: { cursor: keyWatch, rest: ['put key/14 second', 'delete key/15', 'put key/30 new'] },
    lists: [
      await listCursor(synod, { prefix: 'key/' }, { reverse: false }),
      await listCursor(synod, { start: 'key/12', end: 'key/25' }, { reverse: true }),
    ],
    ...(release.isAtLeast('0.3.0') && (await recordCursors(release, synod, collections))),
  };
}

/** @param {AsyncIterable<{ cursor: string, partial: boolean }>} watch */
export async function firstCursor(watch) {
  for await (const { cursor, partial } of watch) if (!partial) return cursor;
  return assert.fail('the watch has ended');
}

/**
 * @param {Synod} synod
 * @param {import('@synod/sdk').KeyRange} range
 * @param {{ reverse: boolean }} order
 */
async function listCursor(synod, range, { reverse }) {
  const page = synod.kv.entries(range, { reverse, limit: 4 });
  await page.toArray();
  const rest = await synod.kv.entries(range, { reverse, after: page.cursor ?? assert.fail() }).toArray();
  return { range, reverse, cursor: page.cursor, rest: rest.map(({ key }) => key) };
}

/**
 * @param {Release} release
 * @param {Synod} synod
 * @param {Collections} collections
 */
async function recordCursors(release, synod, collections) {
  const users = await synod.collection('users');
  const { records } = collections['users'] ?? assert.fail();
  const cursor = await firstCursor(users.watch({}, { snapshot: true }));
  records[2] = await users.update({ id: 2 }, { age: 18 });
  assert(await users.delete({ id: 10 }));
  records.pop();
  return {
    recordWatch: { cursor, rest: ['put 2', 'delete 10'] },
    ...(!release.isAtLeast('0.6.0') && { byName: await pageCursor(findByIndex(users, 'byCity', { city: 'Oslo' })) }),
    ...(release.isAtLeast('0.4.0') && {
      byCondition: await pageCursor(users.find({ city: 'Oslo' }, { sort: { age: 'asc' } })),
    }),
  };
}

/** @param {import('@synod/sdk').Query<import('@synod/sdk').AnyRecord>} query */
async function pageCursor(query) {
  const { cursor } = await query.page({ limit: 2 });
  const { records } = await query.page({ after: cursor ?? assert.fail() });
  return { cursor, rest: records.map(({ id }) => id) };
}
