// Run with `npx tsx --test ticket-shop/shop.test.ts`. The tests start a cluster of their own.
import assert from 'node:assert/strict';
import { after, afterEach, beforeEach, test } from 'node:test';
import { connect, type Synod } from 'synod';
import { startCluster } from 'synod/testing';
import { startBackOffice } from './back-office.js';
import { SeatMap } from './seat-map.js';
import { type Mail, Shop } from './shop.js';

const cluster = await startCluster();
let testCount = 0;
let synod: Synod;
let shop: Shop;
let ada: string;
let bob: string;

beforeEach(async () => {
  synod = await connect({ endpoints: cluster.endpoints, namespace: `test-${++testCount}` });
  shop = new Shop(synod);
  [ada, bob] = await Promise.all([shop.register('ada@example.org'), shop.register('bob@example.org')]);
});
afterEach(() => synod.close());
after(() => cluster.stop());

async function successesOf(calls: readonly Promise<unknown>[]): Promise<number> {
  return (await Promise.allSettled(calls)).filter(({ status }) => status === 'fulfilled').length;
}

async function sell(customer: string, seat: number): Promise<void> {
  await shop.hold(customer, seat);
  await shop.buy(customer, seat);
}

void test('an address registers once, however it is written', async () => {
  const addresses = ['cy@example.org', 'CY@example.org', ' cy@example.org '];
  assert.equal(await successesOf(addresses.map((address) => shop.register(address))), 1);
  await assert.rejects(shop.register('cy'), { status: 400 });
});

void test('one of two customers gets a seat', async () => {
  assert.equal(await successesOf([sell(ada, 7), sell(bob, 7)]), 1);
  await assert.rejects(shop.hold('nobody', 8), { status: 401 });
  await assert.rejects(shop.hold(ada, 101), { status: 404 });
});

void test('a hold expires, and a sold seat does not', async () => {
  await sell(ada, 1);
  assert.equal((await synod.kv.getEntry('seats/1'))?.expiresAt, undefined);
  const watch = synod.kv.watch({ key: 'seats/2' });
  await watch.ready;
  await new Shop(synod, 1).hold(ada, 2);
  for await (const { changes } of watch) if (changes.at(-1)?.type === 'delete') break;
  await assert.rejects(shop.buy(ada, 2), { status: 409 });
  await sell(bob, 2);
});

void test('orders come in pages, newest first', async () => {
  for (let seat = 1; seat <= 12; seat++) await sell(ada, seat);
  await sell(bob, 13);
  const first = await shop.orders(ada);
  const second = await shop.orders(ada, first.next);
  const seats = [first, second].map(({ orders }) => orders.map(({ seat }) => seat).join());
  assert.deepEqual([...seats, second.next], ['12,11,10,9,8,7,6,5,4,3', '2,1', undefined]);
});

void test('the seat map shows earlier and later changes', async (t) => {
  await sell(ada, 1);
  const map = new SeatMap();
  void map.follow(synod);
  const seen: string[] = [];
  for await (const states of map.states(t.signal)) {
    if (seen.push(states.slice(0, 3).join()) === 2) break;
    await shop.hold(bob, 2);
  }
  assert.deepEqual(seen, ['sold,free,free', 'sold,held,free']);
});

void test('only a committed order gets a mail, even if the mail service fails at first', async () => {
  await sell(ada, 1);
  await shop.buy(ada, 1);
  await assert.rejects(shop.buy(bob, 1));
  assert.equal((await synod.queues.counts('mail')).waiting, 1);
  const tried: Mail[] = [];
  await startBackOffice(
    synod,
    (mail) => (tried.push(mail) === 1 ? Promise.reject(new Error('busy')) : Promise.resolve()),
    '0 3 29 2 *',
  );
  for await (const { changes } of synod.kv.watch({ key: 'mails/sent' }, { snapshot: true }))
    if (changes.length > 0) break;
  assert.deepEqual(tried, Array(2).fill({ to: 'ada@example.org', text: 'Seat 1 is yours.' }));
});

void test('the owner gets a report at its time', async () => {
  await Promise.all([sell(ada, 1), sell(bob, 2)]);
  const text = await new Promise((resolve, reject) => {
    const send = (mail: Mail) => Promise.resolve(mail.to.startsWith('owner') ? resolve(mail.text) : undefined);
    startBackOffice(synod, send, '* * * * * *').catch(reject);
  });
  assert.equal(text, 'Sold so far: 2 seats, for 50.00.');
});
