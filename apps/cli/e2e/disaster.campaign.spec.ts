import { chmodSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { shardOf } from '@synod/consistent-hashing';
import { eventually, synod } from '@synod/harness';
import { type DoomedCluster, withDoomedCluster } from './disaster/doomed-cluster';

const STORAGE = ['storage-shard-1', 'storage-shard-2', 'storage-shard-3'];
const COMMAND = 'backup save FOLDER --data-dir';

/** Waits until the doctor reports a problem, and until both the doctor and the log of a storage node name the way out. */
async function expectAdvice(cluster: DoomedCluster, problem: string): Promise<void> {
  await eventually('the advice of the doctor', async () => {
    const { output } = await synod(['doctor', '--data', cluster.place.data]);
    return output.includes(problem) && output.includes(COMMAND);
  });
  await eventually('the advice in the log', () => cluster.logOf('storage-shard-3').includes(COMMAND));
}

function filesIn(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .map((name) => path.join(folder, name))
    .filter((file) => statSync(file).isFile());
}

it('after the loss of two consensus disks, the storage folders restore every acknowledged write', () =>
  withDoomedCluster(['--consensus', '3'], async (cluster) => {
    await cluster.fill();
    await cluster.startTransfers(50);
    await cluster.loseDisks('consensus-1', 'consensus-2');
    await expectAdvice(cluster, 'The consensus members have no majority');
    await cluster.kill(...STORAGE);
    await cluster.stop();

    expect(await cluster.saved('backup', STORAGE)).toMatchObject({ complete: true, rolledBackTo: null });
    cluster.expectIntact(await cluster.restored('backup'), cluster.transferred);
  }));

it('two read-only folders that were killed under load restore every acknowledged write', () =>
  withDoomedCluster(['--consensus', '1'], async (cluster) => {
    await cluster.fill();
    await cluster.startTransfers(100);
    await cluster.kill(...STORAGE);
    await cluster.stop();
    const two = STORAGE.slice(1);
    for (const file of two.flatMap((id) => filesIn(cluster.folderOf(id)))) chmodSync(file, 0o400);

    expect(await cluster.saved('backup', two)).toMatchObject({ complete: true, rolledBackTo: null });
    cluster.expectIntact(await cluster.restored('backup'), cluster.transferred);
  }));

it('the last storage disk of an idle cluster restores every acknowledged write', () =>
  withDoomedCluster(['--consensus', '1'], async (cluster) => {
    await cluster.fill();
    // Most shards have no write after these transfers, and must not make them look doubtful.
    for (let count = 0; count < 3; count++) await cluster.transfer();
    await cluster.caughtUp();
    await cluster.loseDisks('storage-shard-1', 'storage-shard-2');
    await expectAdvice(cluster, '16 of 16 shards have no majority');
    await cluster.stop();

    expect(await cluster.saved('backup', ['storage-shard-3'])).toMatchObject({ complete: false, rolledBackTo: null });
    cluster.expectIntact(await cluster.restored('backup'), cluster.transferred);
  }));

it('a damaged store gives way to another copy', () =>
  withDoomedCluster(['--consensus', '1'], async (cluster) => {
    await cluster.fill();
    await cluster.stop();
    const [damaged = ''] = STORAGE;
    for (const file of filesIn(cluster.folderOf(damaged))) {
      if (['wal', damaged].includes(path.basename(path.dirname(file)))) continue;
      writeFileSync(
        file,
        readFileSync(file).map((byte, at) => (at % 64 === 8 ? byte ^ 1 : byte)),
      );
    }

    expect(await cluster.save('backup', [damaged])).toMatchObject({
      code: 1,
      output: expect.stringMatching(/is damaged[^]*no readable copy/) as string,
    });
    const { complete, shards } = await cluster.saved('backup', STORAGE.slice(0, 2));
    expect([complete, new Set(shards.map(({ nodeId }) => nodeId))]).toEqual([true, new Set(['storage-shard-2'])]);
    cluster.expectIntact(await cluster.restored('backup'), []);
  }));

it('one folder of five is saved only with permission to leave out shards', () =>
  withDoomedCluster(['--consensus', '1', '--storage', '5'], async (cluster) => {
    await cluster.fill();
    await cluster.caughtUp();
    await cluster.stop();

    expect(await cluster.save('backup', ['storage-shard-5'])).toMatchObject({
      code: 1,
      output: expect.stringMatching(/no readable copy of shards .* \(of 16\).*--allow-missing-shards/) as string,
    });
    const { missingShards } = await cluster.saved('backup', ['storage-shard-5'], '--allow-missing-shards');
    for (const key of cluster.written.keys())
      if (missingShards.includes(shardOf(Buffer.from(key), 16))) cluster.written.delete(key);
    expect(cluster.written.size).toBeGreaterThan(100);
    cluster.expectIntact(await cluster.restored('backup', '--allow-missing-shards'), []);
  }));
