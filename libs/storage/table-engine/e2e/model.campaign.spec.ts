import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openDisk, systemCompression, systemTimers } from '@synod/runtime';
import { sizesWithCache, TableStore } from '@synod/table-engine';
import { ModelRun } from '../src/testing/model-run';

const SEED = Number(process.env['SYNOD_MODEL_SEED'] ?? Date.now() % 2 ** 31);

it(`the engine gives no wrong answer in ten million writes, with the sizes that ship (SYNOD_MODEL_SEED=${SEED})`, async () => {
  const root = await mkdtemp(join(tmpdir(), 'synod-model-'));
  // The rows are too few for the size at which a node compresses.
  const compressing = {
    compression: systemCompression,
    mayCompress: true,
    sizes: { ...sizesWithCache(), largeTables: 8 },
  };
  const open = () => TableStore.open({ disk: openDisk(root), timers: systemTimers, folder: 'tables', ...compressing });
  const sizes = { keys: 400_000, writes: 10_000_000, batch: 4_000, flips: 12 };
  const run = new ModelRun({ open, folder: join(root, 'tables'), seed: SEED, ...sizes });
  await run.play().finally(() => rm(root, { recursive: true }));
  process.stdout.write(`${JSON.stringify(run.counts)}\n`);
  expect(run.counts.refusals).toBeGreaterThan(sizes.flips);
}, 3_600_000);
