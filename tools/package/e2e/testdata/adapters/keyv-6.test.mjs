// Keyv 6, under vitest. Its published suite is that of Keyv 5.
import Keyv from 'keyv-6';
import { connect } from 'synod';
import { SynodKeyvStore } from 'synod/keyv';
import { afterAll, expect, it } from 'vitest';

const connecting = connect();
afterAll(async () => (await connecting).close());
const keyvOf = (namespace) => new Keyv({ store: new SynodKeyvStore(connecting, { prefix: 'keyv-6/' }), namespace });

async function keysOf(keyv) {
  const keys = [];
  for await (const [key] of keyv.iterator()) keys.push(key);
  return keys;
}

it.each([0, 1, 2])('a Keyv lists and clears only its own namespace (%i)', async (cleared) => {
  const all = [undefined, 'a', 'a::b'].map(keyvOf);
  for (const keyv of all) await keyv.set('b::key', 1);
  await all[cleared].clear();
  expect(await Promise.all(all.map(keysOf))).toEqual(all.map((_, at) => (at === cleared ? [] : ['b::key'])));
});

it('calls for several keys answer for each, and a key is gone at its deadline', async () => {
  const keyv = keyvOf('many');
  const entries = [{ key: 'a', value: 1 }, { key: 'b', value: 2, ttl: 3_600_000 }, { key: 'c', value: 3, ttl: 1 }];
  expect(await keyv.setMany(entries)).toEqual([true, true, true]);
  await expect.poll(() => keyv.has('c'), { timeout: 60_000 }).toBe(false);
  expect([await keyv.getMany(['a', 'b', 'c']), await keyv.hasMany(['a', 'b', 'c'])]).toEqual([[1, 2, undefined], [true, true, false]]);
  expect(await keyv.deleteMany(['a', 'missing'])).toEqual([true, false]);
  const stored = await (await connecting).kv.getEntry('keyv-6/many/b');
  expect(Math.round((stored.expiresAt - Date.now()) / 3_600_000)).toBe(1);
});

it('a store refuses a second namespace, and takes a number as a key', async () => {
  const store = new SynodKeyvStore(connecting);
  const first = new Keyv({ store, namespace: 'first' });
  expect(() => new Keyv({ store, namespace: 'second' })).toThrow('give each Keyv its own');
  expect([await first.set(42, 'x'), await first.get(42)]).toEqual([true, 'x']);
});
