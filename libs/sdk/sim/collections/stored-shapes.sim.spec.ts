import { decodeDefinition, encodeDefinition, Layout } from '@synod/records';
import { not } from '@synod/sdk';
import { onCluster } from '@synod/simulator';
import { z } from 'zod';

const Item = z.object({ id: z.int(), n: z.int(), parentId: z.int().optional() });

it(
  'concurrent increments at a leader stop at the bound of the shape',
  onCluster(async ({ synod }) => {
    const schema = z.object({ id: z.int(), stock: z.int().min(0) });
    await (await synod.collection('stock', { schema, key: ['id'] })).put({ id: 1, stock: 5 });
    const plain = await synod.collection('stock');
    const ends = await Promise.allSettled(Array.from({ length: 9 }, () => plain.increment({ id: 1 }, { stock: -1 })));
    const refusals = ends.filter((end) => end.status === 'rejected');
    expect(refusals).toMatchObject(Array(4).fill({ reason: { details: { reason: 'shape-mismatch' } } }));
    const raw = await synod.collection('stock', undefined, { raw: true });
    expect(await raw.increment({ id: 1 }, { stock: -1 })).toEqual({ id: 1, stock: -1 });
  }),
);

it(
  'a leader applies no increment with a condition of the wrong type, or for a collection with derive',
  onCluster(async ({ synod }) => {
    await (await synod.collection('out', { schema: Item, key: ['id'] })).put({ id: 1, n: 0 });
    const plain = await synod.collection('out');
    await expect(plain.increment({ id: 1 }, { n: 1 }, { if: { n: not('0') } })).rejects.toThrow('compared with a text');
    await expect(plain.increment({ id: 1, parentID: null }, { n: 1 })).rejects.toThrow('is not in the schema');
    await synod.collection('out', { schema: Item, key: ['id'], derive: () => ({}) });
    // The first try has the old definition. Only the second reaches the plan of the leader.
    for (let tries = 0; tries < 2; tries++)
      await expect(plain.increment({ id: 1 }, { n: 1 })).rejects.toMatchObject({ details: { reason: 'needs-raw' } });
    expect(await plain.get({ id: 1 })).toEqual({ id: 1, n: 0 });
  }),
);

it(
  'an invalid stored shape is an error for its writers, and stops no leader',
  onCluster(async ({ synod }) => {
    await (await synod.collection('out', { key: ['id'] })).put({ id: 1, n: 0 });
    const { prefix: key } = new Layout('out');
    for (const shape of [{ $ref: '#' }, { pattern: '(' }, { anyOf: 1 }, 7, null]) {
      await synod.store.transactions.run(async (tx) => {
        const stored = decodeDefinition('out', (await tx.get(key)) as Buffer);
        tx.write({ key, value: encodeDefinition({ ...stored, shape: shape as never }) });
      });
      const plain = await synod.collection('out');
      await expect(plain.increment({ id: 1 }, { n: 1 })).rejects.toThrow('its stored shape is invalid');
      expect(await plain.get({ id: 1 })).toEqual({ id: 1, n: 0 });
    }
  }),
);
