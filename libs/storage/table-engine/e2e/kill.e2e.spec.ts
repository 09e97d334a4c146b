import { spawn, spawnSync } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { buildSync } from 'esbuild';
import { openDisk, type PointStore, readRange, systemTimers } from '@synod/runtime';
import { TableStore } from '@synod/table-engine';

const KEYS_PER_TRANSACTION = 120;

let folder = '';
/** Compiled program for the child process. It is placed inside the repository so that Node can resolve the native modules. */
const program = join(__dirname, '../../../../dist/e2e/commit-forever.cjs');

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'synod-store-'));
  const entryPoints = [join(__dirname, 'commit-forever.ts')];
  const tsconfig = join(__dirname, '../tsconfig.json');
  buildSync({
    entryPoints,
    outfile: program,
    bundle: true,
    platform: 'node',
    tsconfig,
  });
});

afterAll(async () => {
  await rm(folder, { recursive: true });
  await rm(program);
});

/**
 * Runs the child process and kills it after `count` flushes.
 * @returns sequence number of the last transaction reported as durable
 */
async function runAndKill(count: number): Promise<number> {
  const child = spawn(process.execPath, [program, join(folder, 'killed')], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let durable = -1;
  let seen = 0;
  for await (const line of createInterface({ input: child.stdout })) {
    durable = Number(line);
    seen += 1;
    if (seen === count) child.kill('SIGKILL');
  }
  return durable;
}

/** Opens a store after checking all its files for corruption. */
async function openChecked(folder: string): Promise<PointStore> {
  const store = await TableStore.open({ disk: openDisk(folder), timers: systemTimers, folder: 'tables' });
  await store.scrub(() => Promise.resolve());
  return store;
}

async function expectWholeTransactions(store: PointStore, durable: number): Promise<void> {
  const number = Number(store.get(Buffer.from('number')));
  expect(number).toBeGreaterThanOrEqual(durable);
  const keysOf = new Map<number, number>();
  for (const { key, value } of await readRange(store, { start: Buffer.from('0'), end: Buffer.from('n') })) {
    const of = Number(key.toString().split('/')[1]);
    if (!value.equals(Buffer.alloc(100, of))) throw new Error(`${key.toString()} holds what was not written`);
    keysOf.set(of, (keysOf.get(of) ?? 0) + 1);
  }
  expect(keysOf.size).toBe(number + 1);
  expect(new Set(keysOf.values())).toEqual(new Set([KEYS_PER_TRANSACTION]));
  await store.close();
}

it('after each kill -9, the store holds every flushed transaction, and no transaction in part', async () => {
  for (const count of [1, 5, 12]) {
    const durable = await runAndKill(count);
    await expectWholeTransactions(await openChecked(join(folder, 'killed')), durable);
  }
});

it('the store stops when the disk takes no more data, and keeps every flushed transaction', async () => {
  const full = join(folder, 'tables-full');
  const limited = ['-c', 'ulimit -f 4000 && exec "$@"', 'bash', process.execPath, program, full];
  const { stdout, stderr } = spawnSync('bash', limited, { encoding: 'utf8' });
  expect(stderr).toMatch(
    /the store cannot be written: .*file too large.*; check the disk of .*full and its free space/,
  );
  const durable = Number(stdout.trim().split('\n').at(-1));
  expect(durable).toBeGreaterThan(0);
  await expectWholeTransactions(await openChecked(full), durable);
});
