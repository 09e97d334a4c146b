import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { serviceDefinition, type storeV1 } from '@synod/messages';
import { GrpcChannels } from '@synod/rpc';
import { connect, gte, lt, ref, type Synod } from '@synod/sdk';
import { z } from 'zod';
import { Place, type ReadyLine } from './test-cluster';

const { WriteRecord } = serviceDefinition('synod.store.v1.Store');
const key = ['id'] as const;
const Invoice = z.object({
  id: z.int(),
  zip: z.string(),
  due: z.date(),
  cents: z.bigint(),
  left: z.int().max(9),
  customer: z.int().nullable(),
  paid: z.boolean().optional(),
});
const CSV = 'id,zip,due,cents,left,customer,paid\n1,007,2020-01-02,12,1,1,yes\n2,01067,2030-01-02,0,0,,\n';

let place: Place;
let ready: ReadyLine;
let synod: Synod;

beforeAll(async () => {
  place = await Place.find();
  ready = await place.start(['--consensus', '1', '--storage', '1', '--coordinators', '1', '--workers', '1']);
  synod = await connect({ endpoints: ready.consensus });
  await (await synod.collection('customers', { key })).put({ id: 1 });
});
afterAll(async () => {
  await synod.close();
  await place.remove();
});

const declare = () =>
  synod.collection('invoices', {
    key,
    schema: Invoice,
    checks: { notNegative: { left: gte(0) } },
    references: { customer: ref('customers', { id: 'customer' }, { onDelete: 'cascade' }) },
  });

/** Runs a command whose arguments have no spaces. */
async function printed(command: string, ...more: string[]): Promise<string> {
  return (await place.synod([...command.split(' '), ...more])).output;
}

function fileWith(name: string, text: string): string {
  writeFileSync(path.join(place.folder, name), text);
  return path.join(place.folder, name);
}

it("an import converts text by the shape of the application's schema", async () => {
  const invoices = await declare();
  expect(await printed('collection import invoices', fileWith('a.csv', CSV))).toContain('2 records written');
  expect(await invoices.find({ due: lt(new Date('2021-01-01')) }).toArray()).toEqual([
    { id: 1, zip: '007', due: new Date('2020-01-02'), cents: 12n, left: 1, customer: 1, paid: true },
  ]);
  const misfit = fileWith('b.jsonl', '{"id":3,"left":1,"zip":7}\n');
  expect(await printed('collection import invoices', misfit)).toMatch(/line 1: .*does not fit the shape.*--raw/);
  expect(await printed('collection import invoices --raw', misfit)).toContain('1 record written');
  expect(await printed('collection find invoices {"zip":7} --raw --select id')).toBe('{"id":3}\n');
  await invoices.delete({ id: 3 });
});

it('an increment over gRPC keeps the shape and the checks', async () => {
  const channels = new GrpcChannels();
  const add = (left: number, more?: storeV1.RecordWrite) => {
    const write = { collection: 'invoices', key: '{"id":2}', increment: JSON.stringify({ left }), ...more };
    return channels.callUnary(ready.coordinators[0]!, WriteRecord, { write }, { deadlineMs: 60_000 });
  };
  try {
    await expect(add(10)).rejects.toMatchObject({ details: { reason: 'shape-mismatch' } });
    await expect(add(-1, { raw: true })).rejects.toMatchObject({
      details: { reason: 'check-failed', rule: 'notNegative' },
    });
    await add(10, { raw: true });
    await add(-10);
  } finally {
    channels.close();
  }
});

it('an export takes the rules into another namespace', async () => {
  for (const name of ['customers', 'invoices']) {
    const file = await printed(`collection export ${name} --declaration`);
    await printed(`collection import ${name} --namespace other`, fileWith(name, file));
    expect(await printed(`collection export ${name} --declaration --namespace other`)).toBe(file);
  }
});

it('a restore brings back the references, but no orphans', async () => {
  const folder = path.join(place.folder, 'backup');
  await printed('backup save', folder);
  const restore = (flags: string) => printed(`backup restore --collection invoices ${flags}`, folder);
  expect(await restore('--namespace other --as copy')).toContain('Built the reference customer');
  await (await synod.collection('customers')).delete({ id: 1 });
  expect(await restore('--as copy')).toMatch(/1 saved record would lack a parent: \{"id":1\}/);
  expect(await restore('--as copy --without-references')).toContain('Restored 2 records');
});

it('rules are listed and dropped, and a parent is dropped only after its references', async () => {
  expect(await printed('collection list')).toMatch(
    /invoices +check notNegative +ready.*\ninvoices +reference customer +ready/,
  );
  expect(await printed('collection drop customers --yes')).toMatch(/invoices refers to it.*drop-reference/);
  expect(await printed('collection drop-reference invoices customer --yes')).toContain('Dropped the reference');
  expect(await printed('collection drop-check invoices notNegative --yes')).toContain('Dropped the check');
  expect(await printed('collection drop-check invoices notNegative --yes')).toContain('there is no check');
  expect(await printed('collection drop customers --yes')).toContain('Dropped the collection');
});
