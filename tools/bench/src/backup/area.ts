import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { LocalFolder } from '@synod/backup';
import { median, table, whole } from '../measure';
import { startSynod } from '../store/synod-cluster';
import { peakMemoryBytes } from '../store/system';
import { serveBucket } from './bucket';
import { agedFolder, type Followed, largeFolder } from './folders';

interface Cost {
  readonly seconds: number;
  readonly requestCount: number;
  readonly memoryBytes: number;
}

type Build = (scratch: string) => Promise<Followed>;

const CLI = path.resolve(__dirname, '../../apps/cli/main.js');
const SHAPE = { consensus: 1, 'storage-shard': 1, 'txn-coordinator': 1, 'mapreduce-master': 0, 'mapreduce-worker': 0 };
const ROUNDS = 3;
const SAMPLE_MS = 20;

const FOLDERS: Readonly<Record<string, Build>> = {
  '2 days, 100 segments': () => agedFolder(2, 100),
  '365 days, 100 segments': () => agedFolder(365, 100),
  '2 days, 17,280 segments': () => agedFolder(2),
  '365 days, 17,280 segments': () => agedFolder(365),
  '0.3 GB': async (scratch) => largeFolder(await LocalFolder.create(scratch), 300),
  '3 GB': async (scratch) => largeFolder(await LocalFolder.create(scratch), 3_000),
};

/** Measures `synod backup restore` of the latest moment from S3, for folders of several ages and sizes, in turns. Needs Linux. */
export async function backupArea(say: (text: string) => void, only: RegExp): Promise<string> {
  const scratch = await mkdtemp(path.join(tmpdir(), 'synod-bench-'));
  try {
    const rows: { name: string; folder: Followed; costs: Cost[] }[] = [];
    for (const [name, build] of Object.entries(FOLDERS))
      if (only.test(name)) rows.push({ name, folder: await build(path.join(scratch, name)), costs: [] });
    for (let round = 1; round <= ROUNDS; round++) {
      for (const { name, folder, costs } of rows) {
        costs.push(await restore(folder));
        say(`round ${round}: ${name}: ${cellsOf(costs.slice(-1)).join(' | ')}`);
      }
    }
    const lines = rows.map(({ name, folder, costs }) => [name, whole(folder.count), ...cellsOf(costs)]);
    return table([['', 'files', 'seconds', 'requests', 'peak MB'], ...lines]);
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

function cellsOf(costs: readonly Cost[]): string[] {
  const of = (field: keyof Cost): number => median(costs.map((cost) => cost[field]));
  return [of('seconds').toFixed(1), whole(of('requestCount')), whole(of('memoryBytes') / 1e6)];
}

async function restore(folder: Followed): Promise<Cost> {
  using bucket = await serveBucket(folder);
  const cluster = await startSynod(() => undefined, 'plain', { shape: SHAPE });
  const args = [CLI, 'backup', 'restore', bucket.url, '--endpoints', cluster.endpoints.join()];
  const startMs = performance.now();
  const run = promisify(execFile)(process.execPath, args, { env: { ...process.env, ...bucket.env } });
  let memoryBytes = 0;
  const sampling = setInterval(() => {
    memoryBytes = Math.max(memoryBytes, peakMemoryBytes(run.child.pid ?? 0));
  }, SAMPLE_MS);
  try {
    const { stdout } = await run;
    if (!stdout.replaceAll(',', '').includes(`Restored ${folder.keyCount} keys`))
      throw new Error(`expected ${folder.keyCount} keys, but the restore printed: ${stdout}`);
    return { seconds: (performance.now() - startMs) / 1_000, requestCount: bucket.requestCount(), memoryBytes };
  } finally {
    clearInterval(sampling);
    await cluster.remove();
  }
}
