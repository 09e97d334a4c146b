import { connect, type KeyWatch, type Synod } from '@synod/sdk';
import { closedLoop, type Contender, type Figures, inTurns, ratioTable, type Sample, table, whole } from '../measure';
import { startSynod, type SynodCluster } from './synod-cluster';

const WATCHERS = 1_000;
const KEYS = 10_000;
const VALUE = 'x'.repeat(100);
const WARM_UP_SECONDS = 5;

/** Measures the time from a commit to its watcher, and what watchers of other keys cost a writer. */
export async function watchArea(say: (text: string) => void): Promise<string> {
  // A node records a prefix for some time after its last watch, so the puts without watchers need a cluster of their own.
  const clusters = await Promise.all([startSynod(say), startSynod(say)]);
  const [plain, watched] = clusters;
  const watcher = await connect({ endpoints: watched.endpoints });
  try {
    say('warming up');
    for (const cluster of clusters) await puts('', cluster, 64).run(WARM_UP_SECONDS);
    return [await latencyTable(say, watched.synod, watcher), await besideTable(say, plain, watched, watcher)].join(
      '\n\n',
    );
  } finally {
    await watcher.close();
    await Promise.all(clusters.map((cluster) => cluster.remove()));
  }
}

async function latencyTable(say: (text: string) => void, writer: Synod, watcher: Synod): Promise<string> {
  let count = 0;
  const put = (prefix: string): Promise<void> => writer.kv.put(`${prefix}${count++ % KEYS}`, VALUE);
  const transact = (prefix: string): Promise<void> =>
    writer.transaction(async (tx) => ['a/', prefix].forEach((each) => tx.put(`${each}${count++ % KEYS}`, VALUE)));
  const contenders = [
    { name: 'lone put', run: (seconds: number) => closedLoop(1, seconds, () => put('lone/')) },
    await delivery('from the start of a put to its watcher', watcher.kv.watch('one/'), () => put('one/'), 'start'),
    await delivery('from the answer to a put to its watcher', watcher.kv.watch('two/'), () => put('two/'), 'answer'),
    await delivery(
      'from the answer to a transaction to its watcher',
      watcher.kv.watch('tx/'),
      () => transact('tx/'),
      'answer',
    ),
  ];
  const figures = await inTurns(contenders, { rounds: 11, seconds: 0.5, say });
  const lone = (figures[0] as Figures).p50Ms;
  const rows = figures.map(({ name, p50Ms, p99Ms }) => [
    name,
    ...[p50Ms, p99Ms, p50Ms / lone].map((it) => it.toFixed(2)),
  ]);
  return table([['', 'p50 ms', 'p99 ms', 'p50 in lone puts'], ...rows]);
}

/** Measures one write at a time. The commit lies between the start of the write and its answer. */
async function delivery(
  name: string,
  watch: KeyWatch,
  write: () => Promise<void>,
  from: 'start' | 'answer',
): Promise<Contender> {
  await watch.ready;
  const batches = watch[Symbol.asyncIterator]();
  const run = async (seconds: number): Promise<Sample> => {
    const latenciesMs: number[] = [];
    const sample = await closedLoop(1, seconds, async () => {
      const arriving = batches.next().then(() => performance.now());
      const startedAt = performance.now();
      await write();
      const beganAt = from === 'start' ? startedAt : performance.now();
      latenciesMs.push((await arriving) - beganAt);
    });
    return { ...sample, latenciesMs };
  };
  return { name, run };
}

async function besideTable(
  say: (text: string) => void,
  plain: SynodCluster,
  watched: SynodCluster,
  watcher: Synod,
): Promise<string> {
  const watches = Array.from({ length: WATCHERS }, (_, index) => watcher.kv.watch(`user/${index}/`));
  await Promise.all(watches.map(({ ready }) => ready));
  const arrivals = watches.map((watch) => watch[Symbol.asyncIterator]().next());
  const tables: string[] = [];
  for (const inflight of [1, 256]) {
    const contenders = [
      puts(`puts, ${inflight} in flight, no watchers`, plain, inflight),
      puts(`the same beside ${whole(WATCHERS)} watchers of other prefixes`, watched, inflight),
    ];
    tables.push(ratioTable(await inTurns(contenders, { rounds: 21, seconds: 0.5, say })));
  }
  // The figures count only if all watches were alive.
  await Promise.all(watches.map((_, index) => watched.synod.kv.put(`user/${index}/key`, VALUE)));
  if ((await Promise.all(arrivals)).some(({ done }) => done === true)) throw new Error('a watch has ended');
  return tables.join('\n\n');
}

function puts(name: string, { synod }: SynodCluster, inflight: number): Contender {
  const put = (): Promise<void> => synod.kv.put(`user/key-${Math.floor(Math.random() * KEYS)}`, VALUE);
  return { name, run: (seconds) => closedLoop(inflight, seconds, put) };
}
