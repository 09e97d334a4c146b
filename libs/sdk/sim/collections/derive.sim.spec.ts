import type { Synod } from '@synod/sdk';
import { z } from 'zod';
import { INDEXES, onLayout } from './stock';

const KEY = { id: 1 };
const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

/** Opens the stock with a unique, indexed field that counts the writes of its record. */
function openCounted(synod: Synod) {
  return synod.collection('stock', {
    schema: z.object({ id: z.number(), left: z.number().default(0), seat: z.number() }),
    key: ['id'],
    indexes: INDEXES,
    derive: (_record, before) => ({ seat: (before?.seat ?? 0) + 1 }),
  });
}

describe.each(['whole', 'split'])('in a collection that is %s', (layout) => {
  it(
    'derive gets the record that each of many concurrent writes replaces',
    onLayout(layout, async (stock, { synod, other, requests }) => {
      const writes = [];
      for (const client of [synod, other]) {
        const counted = await openCounted(client);
        await counted.put(KEY);
        writes.push(
          () => counted.put(KEY),
          () => counted.update(KEY, { left: 1 }),
          () => counted.upsert(KEY, (record) => ({ ...record })),
          () => counted.increment(KEY, { left: 1 }),
          () => client.transaction((tx) => counted.in(tx).put(KEY)),
        );
      }
      const calls = writes.flatMap((write) => range(4).map(write));
      const seats = (await Promise.all(calls)).map(({ seat }) => seat);
      expect(seats.sort((a, b) => a - b)).toEqual(range(40).map((at) => at + 3));
      expect(await stock.get(KEY)).toMatchObject({ seat: 42 });
      expect(requests).not.toContain('increment');
    }),
  );

  it(
    'a derived value obeys a unique index, and an increment keeps the deadline',
    onLayout(layout, async (_stock, { synod }) => {
      const counted = await openCounted(synod);
      await counted.put(KEY, { ttlMs: 60_000 });
      await expect(counted.put({ id: 2 })).rejects.toMatchObject({ kind: 'already-exists' });
      const { expiresAt } = (await counted.getEntry(KEY)) ?? {};
      await counted.increment(KEY, { left: 2 });
      expect(expiresAt).toBeDefined();
      expect(await counted.getEntry(KEY)).toMatchObject({ record: { left: 2, seat: 2 }, expiresAt });
    }),
  );
});
