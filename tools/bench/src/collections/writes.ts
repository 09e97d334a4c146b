import { setTimeout as sleep } from 'node:timers/promises';
import { serviceDefinition } from '@synod/messages';
import { readStoreState, splitLimitsOf } from '@synod/metadata';
import { type Client, openClient } from '@synod/sdk';
import { closedLoop, table } from '../measure';
import { startMongo } from '../mongodb';
import { Comparison } from '../store/comparison';
import { startSynod } from '../store/synod-cluster';
import { DISTANCE_MS, runDistant, type Systems } from './distance';
import { mongoShop, type Shop, synodShop } from './shop';

interface Load {
  readonly title: string;
  readonly call: keyof Shop;
  readonly inflight: number;
}

const INFLIGHT = 16;
/** At a few calls in a second, V8 would take minutes to compile the servers' code. */
const WARM_UP_SECONDS = 2.5;
const SPLIT_BYTES = 4 << 20;
/** Splitting has ended once the number of shards is the same at `quietPolls` polls in a row. */
const SPLITTING = { pollMs: 5_000, quietPolls: 4, pollsMax: 60 };
const SPREAD = [
  { title: 'indexed update', call: 'update' },
  { title: 'insert', call: 'insert' },
  { title: 'order of five items', call: 'order' },
] as const;
const ONE_RECORD: Load = { title: 'update of one record', call: 'view', inflight: INFLIGHT };

/** Benchmarks writes against MongoDB: on one shard, and after the collections have split. The program of the distant rows prints its own tables. */
export async function writeRows(say: (text: string) => void, only: RegExp): Promise<string> {
  const tables: string[] = [];
  // Each layout gets new systems. Otherwise the inserts of the first would decide how many shards the second has.
  for (const layout of ['whole', 'split']) {
    if (rowsOf(DISTANCE_MS, layout, only).length > 0) await runDistant(say, 'writes', [only.source, layout]);
    if (rowsOf(0, layout, only).length === 0) continue;
    const [mongo, cluster] = [await startMongo(), await startSynod(say)];
    try {
      tables.push(await compareWrites(say, only, layout, { distanceMs: 0, cluster, mongo }));
    } finally {
      await Promise.all([cluster.remove(), mongo?.remove()]);
    }
  }
  return tables.join('\n\n');
}

export async function compareWrites(
  say: (text: string) => void,
  only: RegExp,
  layout: string,
  { distanceMs, roundTripMs, cluster, mongo }: Systems,
): Promise<string> {
  if (mongo === undefined) say('without MongoDB: needs mongod');
  const comparison = new Comparison(say, only, { rounds: 3, seconds: 2 });
  const client = await openClient({ endpoints: cluster.endpoints });
  try {
    const ours = { name: 'synod', system: cluster, shop: await synodShop(client) };
    say('synod has loaded the records');
    const sides = mongo ? [{ name: 'MongoDB', system: mongo, shop: await mongoShop(mongo.client) }, ours] : [ours];
    if (layout === 'split') say(`the collections have split ${await split(client)} times`);
    const trips: string[][] = [];
    for (const { name, call, inflight } of rowsOf(distanceMs, layout, only)) {
      const loads = sides.map((side) => ({ ...side, operation: side.shop[call] }));
      for (const { operation } of loads) await closedLoop(INFLIGHT, WARM_UP_SECONDS, operation);
      const figures = await comparison.run(name, inflight, loads);
      if (roundTripMs !== undefined && inflight === 1)
        trips.push([name, ...figures.map(({ p50Ms }) => (p50Ms / roundTripMs).toFixed(2))]);
    }
    const heading = [`round trips of ${roundTripMs?.toFixed(1)} ms`, ...sides.map(({ name }) => name)];
    return [comparison.toString(), ...(trips.length > 0 ? [table([heading, ...trips])] : [])].join('\n\n');
  } finally {
    await client.close();
  }
}

function rowsOf(distanceMs: number, layout: string, only: RegExp): (Load & { name: string })[] {
  const place = distanceMs === 0 ? 'loopback' : `${distanceMs} ms`;
  const counts = distanceMs === 0 ? [1, INFLIGHT] : [1];
  return [...SPREAD.flatMap((work) => counts.map((inflight) => ({ ...work, inflight }))), ONE_RECORD]
    .map((load) => ({ ...load, name: `write, ${place}, ${layout}, ${load.title}, ${load.inflight} in flight` }))
    .filter(({ name }) => only.test(name));
}

/** Lets the collections split into shards of at most `SPLIT_BYTES`, and restores the split size. Returns the number of splits. */
export async function split({ etcd }: Client): Promise<number> {
  const { ChangeSettings } = serviceDefinition('synod.consensus.v1.StoreAdmin');
  const before = await readStoreState(etcd);
  await etcd.write(ChangeSettings, { splitBytes: SPLIT_BYTES });
  let splits = 0;
  for (let polls = 0, quiet = 0; splits === 0 || quiet < SPLITTING.quietPolls; polls++) {
    if (polls === SPLITTING.pollsMax) throw new Error(`the collections have not settled after ${splits} splits`);
    await sleep(SPLITTING.pollMs);
    const now = (await readStoreState(etcd)).shards.length - before.shards.length;
    quiet = now === splits ? quiet + 1 : 0;
    splits = now;
  }
  await etcd.write(ChangeSettings, { splitBytes: splitLimitsOf(before).splitBytes });
  await sleep(SPLITTING.pollMs);
  return splits;
}
