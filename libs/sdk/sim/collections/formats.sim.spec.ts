import { readFileSync } from 'node:fs';
import path from 'node:path';
import { Layout } from '@synod/records';
import { type AnyRecord, type Collection, lt } from '@synod/sdk';
import { onCluster } from '@synod/simulator';
import { hexRowsOf } from './stored-rows';

const SAMPLE = path.resolve(__dirname, '../../../models/records/testdata/collection-rows-1.json');
const { prefix } = new Layout('sample');
const DECLARATION = {
  key: ['tenant', 'id'],
  indexes: { byValues: ['values'], byMail: { fields: ['user.mail'], unique: true } },
};
const RECORDS = [
  {
    tenant: 'a\0\x01é',
    id: -1.5,
    values: [null, true, 7, -300n, 300n, new Date(1e12), '😀', new Uint8Array([0, 255])],
  },
  { tenant: 'b', id: 2, user: { mail: 'b@example.com' }, $date: -0, raw: Buffer.from('hi') },
  ...[3, 4, 5, 6].map((id) => ({ tenant: 'c', id })),
];

/** Returns the keys and values of the sample, in hex. */
const frozenRows = (): [string, string][] => JSON.parse(readFileSync(SAMPLE, 'utf8')) as [string, string][];

/** Migrates until it meets a record that `stopsAt`, and returns the ids that it has seen. */
async function migrate(sample: Pick<Collection, 'migrate'>, stopsAt?: number): Promise<unknown[]> {
  const seen: unknown[] = [];
  const change = ({ id }: AnyRecord): undefined => {
    if (id === stopsAt) throw new Error('stopped');
    seen.push(id);
  };
  await sample.migrate(change, { id: 'half' });
  return seen;
}

it(
  'the rows of format 1 open whole, and their migration continues',
  onCluster(async ({ synod }) => {
    await synod.store.spans.found(prefix);
    await synod.store.transactions.run(async (tx) => {
      await tx.get(prefix);
      for (const [key, value] of frozenRows()) tx.put(Buffer.from(key, 'hex'), Buffer.from(value, 'hex'));
    });
    const sample = await synod.collection('sample', DECLARATION);
    expect(await sample.find({}).toArray()).toEqual(RECORDS);
    expect(await sample.find({ values: lt(0n) }, { index: 'byValues' }).toArray()).toEqual([RECORDS[0]]);
    expect(await sample.check()).toEqual({ records: 6, entries: 19, problems: [] });
    expect(await migrate(sample)).toEqual([6]);
  }),
);

it(
  'the SDK writes the rows of format 1, but for the number of the format',
  onCluster(async ({ other: synod }) => {
    const sample = await synod.collection('sample', { key: DECLARATION.key });
    for (const record of RECORDS) await sample.insert(record, record.id === 2 ? { ttlMs: 1e9 } : {});
    await synod.collection('sample', DECLARATION);
    await expect(migrate(sample, 6)).rejects.toThrow('stopped');
    const rows = await hexRowsOf(synod, prefix);
    const timeless = (row: string[]): string[] =>
      row.map((hex) =>
        Buffer.from(hex, 'hex')
          .toString('latin1')
          .replace(/"readTs":"\d+"/, '')
          .replace('{"format":1,', '{"format":4,'),
      );
    expect(rows.map(timeless)).toEqual(frozenRows().map(timeless));
  }),
);

it(
  'a collection of a later format is refused',
  onCluster(async ({ synod }) => {
    const sample = await synod.collection('sample', DECLARATION);
    await synod.store.transactions.run(async (tx) =>
      tx.put(prefix, String(await tx.get(prefix)).replace('"format":4', '"format":7')),
    );
    await expect(sample.insert({ tenant: 'a', id: 1 })).rejects.toThrow('it has format 7');
    await expect(synod.collection('sample')).rejects.toThrow('it has format 7');
  }),
);
