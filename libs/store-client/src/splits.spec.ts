import { rangeOf } from '@synod/routing';
import { anyEvents, orderedKey, shardsWith } from '@synod/routing/testing';
import { callWithin, UNLIMITED } from '@synod/runtime';
import * as fc from 'fast-check';
import { SnapshotReader } from './transactions/snapshot-reader';
import { MergedChanges, startRecording } from './watches/merged-changes';

describe.each([
  ['hashed', Buffer.from('seats/')],
  ['ordered', orderedKey('seats/')],
])('while shards of %s keys split and change their leaders,', (_, prefix) => {
  it('a read returns the value of each key', () =>
    fc.assert(
      fc.property(anyEvents, async (events) => {
        const { time, router, keys } = shardsWith(prefix, events);
        const found = await time.until(new SnapshotReader(router).read(keys, 1n, {}));
        expect(found.map(({ value }) => String(value))).toEqual(keys.map(String));
      }),
    ));

  it('a watch starts, and reports each change once, in order', () =>
    fc.assert(
      fc.property(anyEvents, async (events) => {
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
