import { contains, ORDERED_SPAN, placeOfKey, type RequestOf } from '@synod/messages';
import { ManualTime } from '@synod/metadata/testing';
import { callWithin, SynodError, UNLIMITED } from '@synod/runtime';
import fc from 'fast-check';
import { MergedScan } from '../../key-value/scan';
import { rangeOf } from '../../key-value/scan-range';
import { ShardMap } from '../../routing/shard-map';
import { orderedKey, routerOver } from '../../testing/split-map';
import { SnapshotReader } from '../../transactions/snapshot-reader';
import { MergedChanges, startRecording } from '../../watches/merged-changes';

const ROOTS = 4;
const KEY_COUNT = 40;

/** Event before a request arrives: a split at a key, new leaders, or the arrival of the newest map at the client. */
type Event = number | 'elect' | 'learn' | 'nothing';
const anyEvents = fc.array(fc.oneof(fc.nat(KEY_COUNT - 1), fc.constantFrom<Event>('elect', 'learn', 'nothing')), {
  maxLength: 30,
  size: 'max',
});

/** Returns a model of shards on three nodes. A node answers with at most three rows, so that parts advance unevenly. */
function shardsWith(prefix: Buffer, given: readonly Event[]) {
  const events = [...given];
  const time = new ManualTime();
  const rows = Array.from({ length: KEY_COUNT }, (_, at) => {
    const key = Buffer.concat([prefix, Buffer.from(String(10 + at))]);
    return { key, value: key, version: BigInt(at + 1) };
  });
  let map = new ShardMap(ROOTS, [{ shard: ROOTS, version: 1, members: [], ...ORDERED_SPAN }]);
  let term = 1;
  const deleted = new Set<Buffer>();
  const routing = {
    map,
    firstNodeOf: (shard: number) => `node-${shard % 3}`,
    readMap: async () => (routing.map = map),
  };
  const splitAt = (key: Buffer) => {
    const [parent, start] = [map.shardOf(key), placeOfKey(key)];
    const span = map.spanOf(parent)!;
    const child = { shard: map.shards.length, version: 1, members: [], parent, start, end: span.end };
    if (start > span.start) map = new ShardMap(ROOTS, [...map.descriptors, child]);
  };
  const send = async (request: RequestOf<'read' | 'list' | 'changes'>) => {
    await Promise.resolve();
    const event = events.shift();
    if (typeof event === 'number') splitAt(rows[event]!.key);
    if (event === 'elect') term++;
    if (event === 'learn') routing.map = map;
    const refusal = new SynodError('wrong-shard', 'split');
    if (request.kind === 'read') {
      if (request.keys.some((key) => map.shardOf(key) !== request.shard)) throw refusal;
      return { values: request.keys.map((value) => ({ value })) };
    }
    const asked = [request.shard, ...request.otherShards];
    const isLed = (shard: number) => Math.floor(shard / term) % 3 === Math.floor(request.shard / term) % 3;
    if (asked.some((shard, at) => isLed(shard) && (request.epochs?.[at] ?? 0) !== (map.epochsOf([shard])?.[0] ?? 0)))
      throw refusal;
    const skippedShards = asked.filter((shard) => !isLed(shard));
    const own = rows.filter(({ key }) => !deleted.has(key) && asked.filter(isLed).includes(map.shardOf(key)));
    if (request.kind === 'changes') {
      const changes = own
        .filter(({ version }) => request.afterTs < version && version <= request.throughTs)
        .slice(0, 3);
      return { changes, completeTs: changes[2]?.version ?? request.throughTs, skippedShards };
    }
    const found = (request.reverse ? own.reverse() : own).filter(({ key }) => contains(request, key));
    return { kind: 'listed', rows: found.slice(0, 3), resume: found[3]?.key, skippedShards };
  };
  return { time, routing, deleted, splitAt, keys: rows.map(({ key }) => key), router: routerOver(routing, send, time) };
}

describe.each([
  ['hashed', Buffer.from('seats/')],
  ['ordered', orderedKey('seats/')],
])('while shards of %s keys split and change their leaders,', (_, prefix) => {
  it('a read returns the value of each key', () =>
    fc.assert(
      fc.asyncProperty(anyEvents, async (events) => {
        const { time, router, keys } = shardsWith(prefix, events);
        const found = await time.until(new SnapshotReader(router).read(keys, 1n, {}));
        expect(found.map(({ value }) => String(value))).toEqual(keys.map(String));
      }),
    ));

  it('a scan returns each key once, in order', () =>
    fc.assert(
      fc.asyncProperty(anyEvents, fc.boolean(), fc.integer({ min: 1, max: 12 }), async (events, reverse, limit) => {
        const { time, router, keys } = shardsWith(prefix, events);
        const scan = new MergedScan(router, rangeOf({ prefix }), { limit, reverse, readTs: 1n });
        const found: string[] = [];
        for (let more = true; more;) {
          const page = await time.until(scan.nextPage());
          found.push(...page.rows.map(({ key }) => String(key)));
          more = page.more;
        }
        expect(reverse ? found.reverse() : found).toEqual(keys.map(String));
      }),
    ));

  it('a watch starts, and reports each change once, in order', () =>
    fc.assert(
      fc.asyncProperty(anyEvents, async (events) => {
        const { time, router, routing, keys } = shardsWith(prefix, events);
        const selection = {
          roots: routing.map.rootsOf(rangeOf({ prefix })),
          keys: { key: prefix, isPrefix: true },
          keysOnly: false,
        };
        const merged = new MergedChanges(
          router,
          selection,
          await time.until(startRecording(router, selection, UNLIMITED)),
        );
        const found: string[] = [];
        while (merged.position < 99n)
          found.push(...(await time.until(merged.next(99n, UNLIMITED))).map(({ key }) => String(key)));
        expect(found).toEqual(keys.map(String));
      }),
    ));
});

it('a scan returns each key once while ordered shards empty, fill again, split and change their leaders', () => {
  const anyKeys = fc.array(fc.nat(KEY_COUNT - 1), { maxLength: 25, size: 'max' });
  const anyScans = fc.array(fc.tuple(anyKeys, fc.boolean()), { minLength: 3 });
  return fc.assert(
    fc.asyncProperty(anyKeys, anyEvents, anyScans, async (cuts, events, scans) => {
      const prefix = orderedKey('seats/');
      const { time, router, keys, deleted, splitAt } = shardsWith(prefix, events);
      for (const at of cuts) splitAt(keys[at]!);
      for (const [live, reverse] of scans) {
        keys.forEach((key, at) => (live.includes(at) ? deleted.delete(key) : deleted.add(key)));
        const scan = new MergedScan(router, rangeOf({ prefix }), { limit: KEY_COUNT, reverse, readTs: 1n });
        const found = (await time.until(scan.nextPage())).rows.map(({ key }) => String(key));
        expect(reverse ? found.reverse() : found).toEqual(keys.filter((key) => !deleted.has(key)).map(String));
      }
    }),
  );
});

it('calls that wait for a stuck split share their reads of the map, and fail at their time limit', async () => {
  const { time, router, routing, keys } = shardsWith(orderedKey('seats/'), [20]);
  const readMap = jest.spyOn(routing, 'readMap').mockImplementation(async () => routing.map);
  const call = callWithin(time, 1_200_000);
  const reads = Array.from({ length: 50 }, () => new SnapshotReader(router).read(keys, 1n, { call }));
  for (const end of await time.until(Promise.allSettled(reads)))
    expect(end).toMatchObject({
      reason: { kind: 'unavailable', message: expect.stringContaining('synod shards') as string },
    });
  expect(readMap).toHaveBeenCalledTimes(2);
});
