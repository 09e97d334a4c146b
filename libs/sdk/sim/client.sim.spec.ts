import { createClient, type Synod } from '@synod/sdk';
import { World } from '@synod/simulation';
import { drawLogLimits, simulatedChannels, SimulatedCluster } from '@synod/simulator';

const SECOND_US = 1_000_000;

/** One consensus member, and a client on a machine of its own. */
class Bench {
  readonly world = new World({ seed: 1 });
  readonly cluster = new SimulatedCluster(this.world, {
    ...{ consensus: 1, storage: 0, coordinators: 0, clients: 0, shards: 2 },
    logLimits: drawLogLimits(1),
    sessionRetentionMs: 1_000,
  });
  /** Numbers of the streams that the client has opened, and of the bytes that it has received on them. */
  readonly traffic = { streams: 0, bytes: 0 };
  readonly machine = this.world.addNode<Synod>('app', (ports) => {
    const simulated = simulatedChannels(ports);
    const openStream: typeof simulated.openStream = (address, method, handler, options) => {
      this.traffic.streams++;
      const responseDeserialize = (bytes: Buffer) => {
        this.traffic.bytes += bytes.length;
        return method.responseDeserialize(bytes);
      };
      return simulated.openStream(address, { ...method, responseDeserialize }, handler, options);
    };
    return createClient({ ...ports, channels: { ...simulated, openStream } }, { endpoints: ['consensus-1:1'] });
  });

  async start(): Promise<Synod> {
    this.cluster.start();
    this.machine.start();
    await this.world.run(SECOND_US);
    return this.machine.host!;
  }

  async settle<T>(promise: Promise<T>): Promise<T> {
    let settled = false;
    const mark = (): void => void (settled = true);
    promise.then(mark, mark);
    expect(await this.world.run(() => settled)).toBe(true);
    return promise;
  }

  pass(us: number): Promise<boolean> {
    return this.world.run(this.world.now + us);
  }
}

it('the first write and the first lock after a freeze succeed, although the connections are dead', async () => {
  const bench = new Bench();
  const { coordination, locks } = await bench.start();
  await bench.settle(locks.with('lock', () => coordination.put('key', '1')));
  bench.machine.pause();
  bench.world.network.reset('app', 'consensus-1');
  await bench.pass(13 * SECOND_US);
  // The calls begin before the process hears of its connections.
  const calls = Promise.all([coordination.put('key', '2'), locks.with('lock', () => Promise.resolve('ran'))]);
  bench.machine.resume();
  expect(await bench.settle(calls)).toEqual([expect.any(BigInt), 'ran']);
});

it('a holder loses its lock if the wall clock shows that the machine has slept', async () => {
  const bench = new Bench();
  const { signal } = await bench.settle((await bench.start()).locks.acquire('lock'));
  bench.machine.clock.stepWall(60_000);
  expect(signal.aborted).toBe(true);
});

it('a wait that runs out during an outage is not reported as a busy lock', async () => {
  const bench = new Bench();
  const { locks } = await bench.start();
  await bench.settle(locks.acquire('lock', { ttlMs: 60_000 }));
  await expect(bench.settle(locks.acquire('lock', { timeoutMs: 5_000 }))).rejects.toMatchObject({ kind: 'busy' });
  bench.world.after(SECOND_US, () => bench.cluster.consensus[0]?.kill('process'));
  await expect(bench.settle(locks.acquire('lock', { timeoutMs: 5_000 }))).rejects.toMatchObject({
    kind: 'unavailable',
  });
});

it('calls with a long time limit outlast a long outage', async () => {
  const bench = new Bench();
  const { coordination, locks } = await bench.start();
  bench.cluster.consensus[0]?.kill('process');
  bench.world.after(40 * SECOND_US, () => bench.cluster.start());
  const options = { timeoutMs: 120_000 };
  const calls = [coordination.put('key', '', options), coordination.lease(options), locks.acquire('lock', options)];
  expect(await bench.settle(Promise.all(calls))).toMatchObject([
    expect.any(BigInt),
    { signal: { aborted: false } },
    { signal: { aborted: false } },
  ]);
});

it('watches and locks report a cluster that was replaced, also in a loop that is entered later', async () => {
  const bench = new Bench();
  const { coordination, locks } = await bench.start();
  const { signal } = await bench.settle(locks.acquire('lock', { ttlMs: 600_000 }));
  const watches = await bench.settle(Promise.all([coordination.watch('a/'), coordination.watch('b/')]));
  await watches[1][Symbol.asyncIterator]().return?.();
  bench.cluster.replace({ shards: 2 });
  await bench.pass(10 * SECOND_US);
  expect(signal.aborted).toBe(true);
  for (const changes of watches) {
    await expect(bench.settle(changes[Symbol.asyncIterator]().next())).rejects.toThrow('the cluster was replaced');
  }
});

it('the traffic of waiters, locks and watches grows linearly, on the same number of streams', async () => {
  const trafficOf = async (count: number): Promise<Bench['traffic']> => {
    const bench = new Bench();
    const { coordination, locks } = await bench.start();
    const calls = Array.from({ length: count }, (_, index) => [
      locks.with('one', () => Promise.resolve()),
      locks.acquire(`own-${index}`),
      coordination.watch(`watched/${index}/`),
    ]);
    await bench.settle(Promise.all(calls.flat()));
    await bench.pass(5 * SECOND_US);
    return bench.traffic;
  };
  const [few, many] = [await trafficOf(30), await trafficOf(120)];
  expect(many.streams).toBe(few.streams);
  expect(many.bytes).toBeLessThan(4.5 * few.bytes);
});

it('a lock, a lease and a leadership end in spite of a surplus argument', async () => {
  const bench = new Bench();
  const { locks, coordination } = await bench.start();
  const held = await bench.settle(Promise.all([locks.acquire('a'), coordination.lease(), coordination.elect('b')]));
  const surplus = [true] as unknown as [];
  await bench.settle(
    Promise.all([held[0].release(...surplus), held[1].revoke(...surplus), held[2].resign(...surplus)]),
  );
  expect(held.map(({ signal }) => signal.aborted)).toEqual([true, true, true]);
});

it('a watch ends while its consumer waits for a change', async () => {
  const bench = new Bench();
  const { coordination } = await bench.start();
  const changes = (await bench.settle(coordination.watch('quiet/')))[Symbol.asyncIterator]();
  expect(await Promise.all([changes.next(), changes.return?.()])).toMatchObject([{ done: true }, { done: true }]);
});
