import { SynodError } from '@synod/runtime';
import type { Draws } from '@synod/simulation';
import type { StorageNode } from '../../../../apps/storage-shard/src/node/storage-node';
import { Broken } from '../broken';
import { type ClientHost, sleep } from '../workload/workload';

export const ROWS = { prefix: 'row/', count: 128, value: 'v'.repeat(400) };

export interface Stage {
  /** Clients that cause the load. */
  readonly crowd: readonly ClientHost[];
  readonly nodes: readonly StorageNode[];
  readonly draws: Draws;
  /** Number of rows that the range reads of all nodes have passed. */
  readonly counts: { readonly rangeRows: number };
}

/** Loads that exceed the processors of the storage nodes. Each resolves when its clients are done. */
export const BURSTS: Readonly<Record<string, (stage: Stage) => Promise<void>>> = {
  'equal-watches': equalWatches,
  'distinct-watches': distinctWatches,
  'page-flood': pageFlood,
  'abandoned-pages': abandonedPages,
  'pages-beside-writes': pagesBesideWrites,
};

export function times<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

async function equalWatches(stage: Stage): Promise<void> {
  const sent = await watchWrites(
    stage,
    times(stage.draws.between(10, 30), () => 'equal/'),
  );
  const needed = stage.crowd.length * ROWS.count;
  if (sent > 1.2 * needed)
    throw new Broken('invariant', 'equal-watches-share-reads', `${sent} changes were sent, and ${needed} were needed`);
}

/** Opens watches that see the same writes, but cannot share their answers. */
async function distinctWatches(stage: Stage): Promise<void> {
  const prefixes = times(stage.draws.between(25, 35), (index) => 'd'.repeat(index + 1));
  const sent = await watchWrites(stage, prefixes);
  const needed = stage.crowd.length * prefixes.length * ROWS.count;
  if (sent > 1.2 * needed)
    throw new Broken('invariant', 'answers-are-not-repeated', `${sent} changes were sent, and ${needed} were needed`);
}

/** Lets every client watch every prefix, and writes under the last. Returns the number of changes that the nodes have sent. */
async function watchWrites({ crowd, nodes, draws }: Stage, prefixes: readonly string[]): Promise<number> {
  const sent = (): number => nodes.reduce((sum, { watches }) => sum + watches.sentChanges, 0);
  const before = sent();
  const watches = crowd.flatMap(({ client }) => prefixes.map((prefix) => client.kv.watch(prefix)));
  await Promise.all(watches.map(({ ready }) => ready));
  const reading = watches.map(async (watch) => {
    const keys: string[] = [];
    for await (const { changes } of watch) if (keys.push(...changes.map(({ key }) => key)) >= ROWS.count) break;
    return keys;
  });
  const { kv } = draws.pick(crowd).client;
  const writing = Promise.all(times(ROWS.count, (index) => kv.put(`${prefixes.at(-1)}${index}`, ROWS.value)));
  const [seen] = await Promise.all([Promise.all(reading), writing]);
  if (new Set(seen.map((keys) => keys.join())).size > 1 || new Set(seen[0]).size !== ROWS.count)
    throw new Broken('history', 'copies-agree', 'the watches have not all seen each write once, in one order');
  return sent() - before;
}

/** Starts pages at random moments, ten times as fast as the nodes serve them. */
async function pageFlood({ crowd, draws }: Stage): Promise<void> {
  const host = draws.pick(crowd);
  const nowUs = (): number => host.clock.monotonicUs();
  const limits = { timeoutMs: 1_000 };
  const startUs = nowUs();
  await Promise.all(times(20, () => page(host, {})));
  const pageUs = (nowUs() - startUs) / 20;
  // The queues are full, and their first calls have expired, after one time limit.
  const [fromUs, endUs] = [nowUs() + 1_000_000, nowUs() + 3_000_000];
  let useful = 0;
  const calls: Promise<unknown>[] = [];
  while (nowUs() < endUs) {
    const counted = (isAnswered: boolean): number =>
      (useful += Number(isAnswered && nowUs() >= fromUs && nowUs() < endUs));
    calls.push(page(draws.pick(crowd), limits).then(counted));
    await sleep(host, 1 + draws.exponential(Math.ceil(pageUs / 10)));
  }
  await Promise.all(calls);
  const share = (useful * pageUs) / (endUs - fromUs);
  if (share < 0.6)
    throw new Broken('liveness', 'overload-keeps-throughput', `useful answers fell to ${share.toFixed(2)} of the peak`);
}

/** Queues seconds of work at the nodes, and aborts it. */
async function abandonedPages({ crowd, draws }: Stage): Promise<void> {
  const host = draws.pick(crowd);
  const stop = new AbortController();
  const calls = crowd.flatMap((each) => times(64, () => page(each, { signal: stop.signal })));
  await sleep(host, draws.between(50_000, 100_000));
  stop.abort(new SynodError('unavailable', 'the caller has left'));
  await Promise.all(calls);
  const startUs = host.clock.monotonicUs();
  await page(host, {});
  const waitedUs = host.clock.monotonicUs() - startUs;
  if (waitedUs > 200_000)
    throw new Broken('invariant', 'no-work-for-callers-who-left', `a page waited ${waitedUs} µs behind aborted ones`);
}

/** Asks for the latest keys of a growing prefix, so often that pages wait in their client and at the nodes. */
async function pagesBesideWrites({ crowd, nodes, draws, counts }: Stage): Promise<void> {
  const [reader, writer] = crowd as [ClientHost, ClientHost];
  const [limit, writerCount] = [16, 16];
  // The keys of a hash tag lie on one shard.
  const [prefix, nodeCount] = draws.chance(1, 2) ? ['{event}/', 1] : ['event/', nodes.length];
  const endUs = reader.clock.monotonicUs() + 2_000_000;
  const rowsBefore = counts.rangeRows;
  let [nextNumber, pageCount, acknowledged] = [1_000_000, 0, ''];
  const write = async (): Promise<void> => {
    const key = `${prefix}${nextNumber++}`;
    await writer.client.kv.put(key, 'x');
    if (key > acknowledged) acknowledged = key;
  };
  const read = async (): Promise<void> => {
    const known = acknowledged;
    const [latest] = await reader.client.kv.entries(prefix, { limit, reverse: true }).toArray();
    if ((latest?.key ?? '') < known) throw new Broken('history', 'reads-are-fresh', `a page lacks ${known}`);
    pageCount++;
  };
  const repeat = async (call: () => Promise<void>): Promise<void> => {
    while (reader.clock.monotonicUs() < endUs) await call();
  };
  await Promise.all([...times(writerCount, () => repeat(write)), ...times(256, () => repeat(read))]);
  // Each node reads a page and looks ahead. Each writer may add two keys between the timestamp and the arrival of the request.
  const rowsMax = nodeCount * (limit + 4) + 2 * writerCount;
  const rows = Math.round((counts.rangeRows - rowsBefore) / pageCount);
  if (rows > rowsMax)
    throw new Broken(
      'invariant',
      'waiting-adds-no-work',
      `the mean page has read ${rows} rows, and needed at most ${rowsMax}`,
    );
}

/** Reads one page, and reports whether the cluster has answered. */
async function page({ client }: ClientHost, limits: { timeoutMs?: number; signal?: AbortSignal }): Promise<boolean> {
  try {
    await client.kv.entries(ROWS.prefix, { limit: 16, ...limits }).toArray();
    return true;
  } catch (error) {
    if (error instanceof SynodError && (error.kind === 'overloaded' || error.kind === 'unavailable')) return false;
    throw error;
  }
}
