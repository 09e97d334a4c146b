import { withDoomedCluster } from './disaster/doomed-cluster';

it('the last of three storage disks restores the store, and no transfer appears in part', () =>
  withDoomedCluster(['--consensus', '1'], async (cluster) => {
    await cluster.fill();
    await cluster.startTransfers(30);
    const early = [...cluster.transferred];
    await cluster.caughtUp();
    expect(await cluster.save('backup', ['storage-shard-3'])).toMatchObject({
      code: 1,
      output: expect.stringContaining('is in use by a running node') as string,
    });
    await cluster.loseDisks('storage-shard-1', 'storage-shard-2');
    await cluster.kill('storage-shard-3');
    await cluster.stop();

    const report = await cluster.saved('backup', ['storage-shard-3']);

    expect(report).toMatchObject({ complete: false, shardCount: 16, missingShards: [], warnings: [] });
    cluster.expectIntact(await cluster.restored('backup'), early);
  }));
