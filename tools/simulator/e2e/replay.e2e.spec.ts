import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';
import { SeedProcess } from '../src/seed-pool';

const BUILT = path.join(__dirname, '../../../dist/tools/simulator');
/** Seed whose course depends on the size of the errors that its failed messages store. */
const SEED = 509_715_757;

it('the replay of a seed whose handlers throw is the run that the pool has made', async () => {
  const pooled = new SeedProcess(path.join(BUILT, 'seed-main.js'));
  try {
    const [{ digest, states }, { stdout }] = await Promise.all([
      pooled.run('queues', SEED),
      promisify(execFile)(process.execPath, [path.join(BUILT, 'main.js'), '--area', 'queues', '--seed', String(SEED)]),
    ]);
    expect(states).toHaveProperty('dead-after-errors');
    expect(stdout).toContain(`digest ${digest}\n`);
  } finally {
    pooled.kill();
  }
}, 300_000);
