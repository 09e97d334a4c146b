// @ts-check
// The retention time keeps the dropped rows in the store, so only the shards' lists of dropped ranges hide them.
import assert from 'node:assert/strict';
import { firstCursor } from './cursors.mjs';
import { Keys } from './keys.mjs';

/** @import { Collections } from './collections.mjs' */
/** @import { Release, Synod } from './release.mjs' */

const NAMESPACE = 'reused';
const PREFIX = 'old/';
const OLD_KEYS = 16;

/**
 * Fills `drafts`, drops it, and writes one of its keys again.
 * @param {Synod} synod
 * @param {Collections} collections
 */
export async function dropCollection(synod, collections) {
  const declare = () => synod.collection('drafts', { key: ['id'], indexes: { byState: ['state'] } });
  const old = await declare();
  await old.insertMany([1, 2, 3].map((id) => ({ id, state: 'dropped' })));
  await old.drop();
  const drafts = await declare();
  const records = [await drafts.insert({ id: 2, state: 'new' })];
  collections['drafts'] = { info: await drafts.describe(), records };
}

/**
 * Fills a namespace, drops it, and writes a new key there.
 * @param {Release} release
 * @returns the contents of the namespace, and the cursor of a watch that stands in the middle of the drop
 */
export async function dropNamespace(release) {
  const synod = await release.connect(NAMESPACE);
  const oldKeys = Array.from({ length: OLD_KEYS }, (_, index) => `${PREFIX}${index}`);
  for (const key of oldKeys) await synod.kv.put(key, 'dropped');
  const before = await firstCursor(synod.kv.watch({ prefix: PREFIX }, { snapshot: true }));
  await release.synod('namespace', 'drop', NAMESPACE, '--yes');
  const { cursor, reported } = await firstPageOfDrop(release, before);
  const keys = new Keys(release, synod);
  await keys.put('new', 'kept');
  return {
    space: { namespace: NAMESPACE, keys, collections: {}, queues: {} },
    watch: {
      namespace: NAMESPACE,
      prefix: PREFIX,
      cursor,
      rest: oldKeys.filter((key) => !reported.includes(key)).sort(),
    },
  };
}

/**
 * Continues a watch up to its first partial batch. The SDK's pages have 1,000 keys, so this uses the client behind it with smaller ones.
 * @param {Release} release
 * @param {string} after
 */
async function firstPageOfDrop(release, after) {
  const { openClient } = /** @type {import('./release.mjs').Sdk} */ (release.load('libs/sdk/src/index.ts'));
  await using client = await openClient({ endpoints: [release.addressOf('consensus-1')], namespace: NAMESPACE });
  const { bytes } = client.namespace.keys;
  const watched = { key: Buffer.concat([bytes, Buffer.from(PREFIX)]), isPrefix: true };
  /** @type {string[]} */
  const reported = [];
  for await (const { changes, cursor, partial } of client.store.watches.open(watched, { after, pageRows: 2 }).batches) {
    reported.push(...changes.map(({ key }) => key.subarray(bytes.length).toString()));
    if (partial) return { cursor, reported };
    if (reported.length === OLD_KEYS) break;
  }
  return assert.fail('no batch ends in the middle of the drop');
}
