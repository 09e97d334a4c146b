// All suites of @keyv/test-suite for a store, under vitest, and some cases that they lack.
import keyvTestSuite, { keyvIteratorTests } from '@keyv/test-suite';
import Keyv from 'keyv';
import { connect } from 'synod';
import { SynodKeyvStore } from 'synod/keyv';
import * as test from 'vitest';

const synod = await connect();
const store = () => new SynodKeyvStore(synod);
test.afterAll(() => synod.close());

keyvTestSuite(test, Keyv, store);
keyvIteratorTests(test, Keyv, store);

test.it('a long key keeps a fractional lifetime, and an iteration returns it', async ({ expect }) => {
  const keyv = new Keyv({ store: store(), namespace: 'long', throwOnErrors: true });
  const key = `https://example.test/?q=${'x'.repeat(10_000)}`;
  await keyv.set(key, 'page', 3_600_000.5);
  const found = [];
  for await (const entry of keyv.iterator()) found.push(entry);
  expect([await keyv.get(key), found]).toEqual(['page', [[key, 'page']]]);
  expect(await synod.kv.entries('keyv/long/', { metadata: true }).toArray()).toMatchObject([{ expiresAt: expect.any(Date) }]);
});

test.it('the store deletes an expired key, and leaves nothing behind', async ({ expect }) => {
  await new Keyv({ store: store(), namespace: 'short', throwOnErrors: true }).set('k', 'v', 0.5);
  await expect.poll(() => synod.kv.entries('keyv/short/').toArray(), { timeout: 60_000 }).toEqual([]);
});

test.it('namespaces stay apart without useKeyPrefix', async ({ expect }) => {
  const [a, b] = ['a', 'b'].map((namespace) => new Keyv({ store: store(), namespace, useKeyPrefix: false }));
  await a.set('k', 'a');
  await b.set('k', 'b');
  await a.clear();
  expect([await a.get('k'), await b.get('k')]).toEqual([undefined, 'b']);
});

test.it('a failed get reaches the listeners of Keyv', async ({ expect }) => {
  const closed = await connect();
  await closed.close();
  const errors = [];
  const keyv = new Keyv({ store: new SynodKeyvStore(closed) });
  keyv.on('error', (error) => errors.push(error.kind));
  expect([await keyv.get('k'), errors]).toEqual([undefined, ['failed-precondition']]);
});
