import { callWithin, type SynodError } from '@synod/runtime';
import { World } from '@synod/simulation';
import { StoreClient } from '@synod/store-client';
import { StorageCluster } from '../../testing/storage-cluster';

const KEY = Buffer.from('k');

/** Cluster with one shard, and a client that has written to it. */
class Bench {
  readonly cluster = new StorageCluster(new World({ seed: 1 }), 1);
  private readonly machine = this.cluster.world.addNode(
    'operator',
    (ports) => new StoreClient(this.cluster.coordination, () => ['n1:2379'], ports),
    { role: 'client' },
  );

  static async started(): Promise<Bench> {
    const bench = new Bench();
    bench.machine.start();
    await bench.cluster.ready();
    expect(await bench.put(30_000)).toBeUndefined();
    return bench;
  }

  /** Last log position that the leader has applied, and its highest timestamp. */
  get progress(): { readonly applied: number; readonly highestTs: bigint } {
    const host = this.cluster.leaderOf(0)?.host?.hostOf(0);
    if (host === undefined) throw new Error('the shard has no leader');
    return { applied: host.leadership.appliedThrough, highestTs: host.stateMachine.highestTs };
  }

  /** Probes the shard several times at once, and returns the reasons of the failures. */
  async check(count = 1): Promise<string[]> {
    const failed = await this.run((client) => client.unwritable(Array<number>(count).fill(0)));
    return failed.map(({ reason }) => reason);
  }

  /** Returns the error of a put; undefined if it succeeds. */
  put(timeoutMs: number): Promise<SynodError | undefined> {
    return this.run((client) =>
      client.direct
        .mutate({ kind: 'put', key: KEY, value: KEY }, callWithin(client.router.waits.clock, timeoutMs * 1_000))
        .then(
          () => undefined,
          (error: SynodError) => error,
        ),
    );
  }

  private async run<T>(work: (client: StoreClient) => Promise<T>): Promise<T> {
    let hasEnded = false;
    const result = work(this.machine.host as StoreClient).finally(() => (hasEnded = true));
    expect(await this.cluster.world.run(() => hasEnded)).toBe(true);
    return result;
  }
}

describe('the probe of writes', () => {
  it('passes through the log of a healthy shard, and stamps nothing', async () => {
    const bench = await Bench.started();
    const { applied, highestTs } = bench.progress;
    expect(await bench.check()).toEqual([]);
    expect(bench.progress).toEqual({ applied: applied + 1, highestTs });
  });

  it('is shared by callers who ask at the same time', async () => {
    const bench = await Bench.started();
    const { applied } = bench.progress;
    expect(await bench.check(100)).toEqual([]);
    expect(bench.progress.applied - applied).toBeLessThan(10);
  });

  it('fails while the leader gets no timestamp', async () => {
    const bench = await Bench.started();
    bench.cluster.world.node('n1').pause();
    expect(await bench.check()).toEqual(['the leader of shard 0 waits for a timestamp']);
    bench.cluster.world.node('n1').resume();
    expect(await bench.check()).toEqual([]);
  });

  it('fails while the disks of a majority hang', async () => {
    const bench = await Bench.started();
    const followers = bench.cluster.nodes.filter((node) => node !== bench.cluster.leaderOf(0));
    for (const { disk } of followers) disk.stop();
    expect(await bench.check()).toEqual([expect.stringContaining('waits for a majority of the replicas')]);
    for (const { disk } of followers) disk.resume();
    expect(await bench.check()).toEqual([]);
  });
});

it('a put whose leader waits for a timestamp says so', async () => {
  const bench = await Bench.started();
  bench.cluster.world.node('n1').pause();
  const error = {
    message: expect.stringMatching(/s\d:2500 reported that its writes had waited \d+ ms for a timestamp/) as string,
  };
  expect(await bench.put(1_000)).toMatchObject({ kind: 'outcome-unknown', ...error });
});

it('a put that waits for the disks does not blame the timestamps', async () => {
  const bench = await Bench.started();
  for (const { disk } of bench.cluster.nodes) disk.stop();
  expect((await bench.put(1_000))?.message).toBe('shard 0 did not answer in 1000 ms; the call may have taken effect');
});
