import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { usageRows } from '@synod/accounts';
import { encodeDefinition, indexPlace } from '@synod/records';
import { openDisk, systemTimers } from '@synod/runtime';
import { TableStore } from '@synod/table-engine';
import { RowKeys, ShardMemory, ShardRowsReader } from '../../state/rows/shard-rows';
import { Ownership } from '../../state/splits/ownership';
import { NOTHING_RECEIVED } from '../../state/splits/span-row';
import { usageOf } from './shard-usage';

const ORDERS = '\0synod/c/@shop:orders/';
const keys = new RowKeys(Buffer.from('s'));
let root: string;
let store: TableStore;
let timestamp = 0n;

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'synod-usage-'));
  store = await TableStore.open({ disk: openDisk(root), timers: systemTimers, folder: 't' });
});

afterEach(async () => {
  await store.close();
  rmSync(root, { recursive: true });
});

/** Returns the size of the written keys and values. */
function write(count: number, keyOf: (at: number) => string, value: Buffer = Buffer.alloc(50)) {
  const written = Array.from({ length: count }, (_, at) => Buffer.from(keyOf(at), 'latin1'));
  store.transaction((tx) => written.forEach((key) => keys.versions.put(tx, key, ++timestamp, value)));
  return written.reduce((sum, key) => sum + key.length + value.length, 0);
}

async function measure(ownership = new Ownership(), prefix = '') {
  await store.flush();
  const pause = jest.fn(() => undefined);
  const stateMachine = { ownership, rows: new ShardRowsReader(store, keys, new ShardMemory()) };
  return {
    ...(await usageOf({ stateMachine } as never, [Buffer.from(prefix)], pause)),
    pauses: pause.mock.calls.length,
  };
}

const about = (truth: number) => ({ asymmetricMatch: (found: number) => Math.abs(found / truth - 1) < 0.2 });

it('each index, queue and prefix has a line, and small ones beside large ones are exact', async () => {
  const indexes = [{ id: 1, name: 'byDay', fields: ['day'], unique: false, state: 'ready' as const }];
  write(1, () => ORDERS, encodeDefinition({ key: ['id'], indexes, nextId: 3 }));
  const entryBytes = write(9_000, (at) => `${ORDERS}${indexPlace(1)}${at}`);
  write(5, (at) => `${ORDERS}${indexPlace(2)}${at}`);
  const recordBytes = write(9_000, (at) => `${ORDERS}r${at}`, Buffer.alloc(700));
  const queueBytes = write(3, (at) => `\0synod/n/shop/synod/queues/mail/due/${at}`);
  const fileBytes = write(20_000, (at) => `files/${at}`);
  const plainBytes = write(2, (at) => `plain${at}`);
  const { lines, pauses } = await measure();
  expect(lines).toMatchObject([
    { namespace: 'shop', kind: 'collection', name: 'orders', index: '', rows: about(9_000), bytes: about(recordBytes) },
    { name: 'orders', index: 'byDay', rows: about(9_000), bytes: about(entryBytes) },
    { name: 'orders', index: null, rows: 5 },
    { namespace: 'shop', kind: 'queue', name: 'mail', rows: 3, bytes: queueBytes },
    { namespace: '', kind: 'keys', name: 'files/', rows: about(20_000), bytes: about(fileBytes) },
    { kind: 'keys', name: '', rows: 2, bytes: plainBytes },
  ]);
  expect(pauses).toBeLessThan(100);
});

it('keys that begin with an id cost bounded work, and hide no other namespace', async () => {
  const idBytes = write(100_000, (at) => `\0synod/n/a/${at}:profile`);
  const largeBytes = write(8, (at) => `\0synod/n/a/z/${at}`, Buffer.alloc(200_000));
  const smallBytes = write(3, (at) => `\0synod/n/b/few/${at}`);
  const { lines, pauses } = await measure();
  expect(usageRows(lines, 'namespace')).toMatchObject([
    { namespace: 'a', rows: about(100_008), bytes: about(idBytes + largeBytes) },
    { namespace: 'b', bytes: smallBytes },
  ]);
  expect(usageRows(lines, 'prefix', 2)).toMatchObject([{ name: null }, { name: 'z/', bytes: about(largeBytes) }, {}]);
  expect(pauses).toBeLessThan(700);
});

it('a walk stays within its prefix, also inside a part', async () => {
  for (const name of ['a', 'c']) write(2_000, (at) => `files/${name}/${at}`);
  const bytes = write(2_000, (at) => `files/b/${at}`);
  expect((await measure(undefined, 'files/b/')).lines).toMatchObject([{ rows: about(2_000), bytes: about(bytes) }]);
});

it('a damaged definition costs only the names of its indexes', async () => {
  write(1, () => ORDERS, Buffer.from('{"format":1,"indexes":7}'));
  write(2, (at) => `${ORDERS}r${at}`);
  expect((await measure()).lines).toMatchObject([{ name: 'orders', rows: 2 }]);
});

it('the child of an unfinished split has no data of its own', async () => {
  write(10, (at) => `files/${at}`);
  expect((await measure(new Ownership(NOTHING_RECEIVED))).lines).toEqual([]);
});
