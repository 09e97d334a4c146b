import { Permit, type User } from '@synod/access';
import { Namespace } from '@synod/messages';
import type { StreamPlan } from './plan';
import { CallRights } from './rights';
import { ADA, adaWith, aShop, GERMAN, grant } from './testing/shop';
import { onBench, refusal } from './testing/store-bench';

const query = { collection: 'orders', condition: JSON.stringify(GERMAN) };
const include = '{"by":{"$one":"customers","on":{"id":"customerId"},"select":["name"]}}';
const page = { query, include, select: ['id'], limit: 1 };
const FIRST = { at: 0 };

it(
  'a live page follows its records, their included records and its has, long after the limit of a call',
  onBench(async (bench) => {
    const { customers, orders } = await aShop(bench);
    const live = bench.stream('LiveRecords', page);
    const next = async () => (await live.next()).value?.records;
    expect(await next()).toEqual(['{"id":0,"by":{"name":"k"}}']);
    const waiting = next();
    await bench.pass(100_000);
    await customers.update({ id: 0 }, { name: 'Kim' });
    expect(await waiting).toEqual(['{"id":0,"by":{"name":"Kim"}}']);
    await customers.update({ id: 0 }, { country: 'FR' });
    expect(await next()).toEqual(['{"id":3,"by":{"name":"H"}}']);
    await orders.delete({ id: 3 });
    expect(await next()).toEqual(['{"id":6,"by":{"name":"e"}}']);
  }),
);

it(
  'a slow reader skips to the newest value',
  onBench(async (bench) => {
    const { orders } = await aShop(bench);
    const counts = bench.stream('LiveCount', { query });
    expect((await counts.next()).value?.count).toBe('15');
    for (const id of [0, 3, 6]) {
      await orders.delete({ id });
      await bench.pass(2_000);
    }
    expect((await counts.next()).value?.count).toBe('12');
  }),
);

it(
  'a stream frees its place when its caller leaves, also without reading on',
  onBench(async (bench) => {
    await aShop(bench);
    const leaving = new AbortController();
    const caller = { ...FIRST, signal: leaving.signal };
    const [waiting, stalled] = [
      bench.stream('LiveCount', { query }, caller),
      bench.stream('LiveRecords', page, caller),
    ];
    await Promise.all([waiting.next(), stalled.next()]);
    const end = refusal(waiting.next());
    expect(bench.hosts[0]?.load.calls).toBe(2);
    leaving.abort(new Error('gone'));
    await bench.pass(1);
    expect([await end, bench.hosts[0]?.load.calls]).toEqual([expect.stringContaining('gone'), 0]);
  }),
);

it(
  'a coordinator that drains ends its streams with unavailable',
  onBench(async (bench) => {
    await aShop(bench);
    const live = bench.stream('LiveRecords', page, FIRST);
    await live.next();
    const end = refusal(live.next());
    await bench.hosts[0]?.drain(1_000_000);
    expect(bench.hosts[0]?.load.calls).toBe(0);
    expect(await end).toMatch(/^unavailable.*ask another one/);
    expect(await refusal(bench.stream('LiveCount', { query }, FIRST).next())).toMatch(/^unavailable/);
  }),
);

it.each<[string, User[]]>([
  ['permission-denied', [adaWith({ orders: 'read' })]],
  ['unauthenticated', []],
])('a silent stream ends with %s when its rights end, and an equal one goes on', (kind, remaining) =>
  onBench(async (bench) => {
    const { orders } = await aShop(bench);
    const users = grant(bench, { orders: 'read', customers: 'read' });
    users.push({ ...users[0]!, name: 'bob' });
    const own = bench.stream('LiveRecords', page, { ...FIRST, ...ADA });
    await own.next();
    const other = bench.stream('LiveRecords', page, { ...FIRST, user: 'bob' });
    await other.next();
    const end = refusal(own.next());
    users.splice(0, 1, ...remaining);
    expect(await end).toMatch(new RegExp(`^${kind}`));
    await orders.delete({ id: 0 });
    expect((await other.next()).value?.records).toEqual(['{"id":3,"by":{"name":"H"}}']);
  })(),
);

it(
  'large live pages end early, and a user may keep only a part of the budget for them',
  onBench(async (bench) => {
    const { customers } = await aShop(bench);
    await customers.find({}).updateMany({ name: 'x'.repeat(900_000) });
    grant(bench, { orders: 'read', customers: 'read' });
    const open = () => bench.stream('LiveRecords', { query, include }, { ...FIRST, ...ADA });
    const streams = Array.from({ length: 9 }, open);
    for (const stream of streams) expect((await stream.next()).value?.records).toHaveLength(2);
    expect(await refusal(open().next())).toMatch(/^overloaded: user ada has too many large results/);
    await streams[0]?.return();
    await bench.pass(1);
    expect(await refusal(open().next())).toBe('no error');
  }),
);

it(
  'a live query whose relations find no room to be read waits for it',
  onBench(async (bench) => {
    const { customers } = await aShop(bench);
    await customers.update({ id: 0 }, { name: 'x'.repeat(900_000) });
    const reading = Promise.withResolvers<void>();
    const largeRead: StreamPlan<object> = (call) =>
      call.liveRead((admit) => {
        admit(31.25 * 2 ** 20);
        return reading.promise;
      });
    const rights = new CallRights(Permit.OPEN, Namespace.DEFAULT);
    const caller = { signal: new AbortController().signal, remainingMs: Infinity };
    const start = () => bench.hosts[0]!.stream(largeRead, rights, { bytes: 0, waits: true, origin: '' }, caller).next();
    const large = Promise.all([start(), start()]);
    expect((await bench.stream('LiveCount', { query }, FIRST).next()).value?.count).toBe('15');
    const first = bench.stream('LiveRecords', page, FIRST).next();
    expect(await Promise.race([first, bench.pass(10_000)])).toBeUndefined();
    reading.resolve();
    await large;
    expect((await first).value?.records).toHaveLength(1);
  }),
);
