import { jobRowKey } from '@synod/messages';
import { encodeDefinition, Layout } from '@synod/records';
import { MemoryCluster, serveMemoryCoordinator } from '@synod/store-client/testing';
import { CollectionSink } from './collection-sink';

const LINES = new Layout('lines');

it('the next attempt resumes after the last record that a dead attempt has committed', async () => {
  const cluster = new MemoryCluster();
  serveMemoryCoordinator(cluster, 'txn-coordinator-1', 'coordinator:1');
  const { time } = cluster;
  const [dying, next] = [cluster.client(), cluster.client('other:0')];
  await time.until(next.spans.found(LINES.prefix));
  await time.until(
    next.transactions.run(async (tx) => {
      await tx.get(LINES.prefix);
      tx.write({ key: LINES.prefix, value: encodeDefinition({ key: ['id'], indexes: [], nextId: 1 }) });
      tx.put(jobRowKey('job'), 'open');
    }),
  );

  const sink = await time.until(CollectionSink.open(dying, time, 'job-m00000.1.1', { collection: 'lines' }));
  const run = dying.transactions.run.bind(dying.transactions);
  jest.spyOn(dying.transactions, 'run').mockImplementationOnce(run).mockRejectedValue(new Error('the worker died'));
  const checkpoint = (count: number) => ({ cursor: String(count), counters: {}, skipped: [] });
  for (const id of [1, 2, 3]) {
    sink.add(Buffer.alloc(0), Buffer.from(JSON.stringify({ id })));
    await time.until(Promise.allSettled([id < 3 ? sink.save(checkpoint(id)) : sink.finish(checkpoint(id))]));
  }

  const keys = [1, 2, 3].map((id) => LINES.keyAt(LINES.recordPlace(['id'], { id })));
  const { value: stored } = await time.until(next.transactions.read((tx) => tx.getMany(keys)));
  expect(stored.filter((value) => value !== undefined)).toHaveLength(3);
  const successor = await time.until(CollectionSink.open(next, time, 'job-m00000.1.2', { collection: 'lines' }));
  expect(successor.resumed).toEqual(checkpoint(3));
});
