import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { serviceDefinition } from '@synod/messages';
import { readStoreState } from '@synod/metadata';
import { type Client, openClient } from '@synod/sdk';
import { closedLoop, median, table, whole } from '../measure';
import { fill } from './keys';
import { startSynod } from './synod-cluster';

const INFLIGHT = 64;
const RECORD_BYTES = 16_000;
const WINDOW_SECONDS = 10;
/** Time around the end of a split in which a slow call counts as its pause. */
const NEAR_MS = 250;
/** Number of records that split before the load, and a split size that they exceed. */
const FIRST = { records: 4_000, splitBytes: 48 << 20 };
/** Split size during the load: the lowest default. */
const SPLIT_BYTES = 512 << 20;

/** Call of the client that measures pauses. */
interface Timed {
  readonly startMs: number;
  readonly endMs: number;
}

/** Loads one collection with growing keys while its shards split. Meanwhile one caller writes the last key, which every split moves. */
export async function splitRows(say: (text: string) => void, megabytes: number): Promise<string> {
  if (!(megabytes > 0)) throw new Error('npm run bench -- elastic splits [MEGABYTES], with a number above 0');
  const cluster = await startSynod(say);
  const client = await openClient({ endpoints: cluster.endpoints });
  try {
    const events = await client.collection('events', { key: ['id'] });
    const insertOne = (id: number): Promise<unknown> =>
      events.insert({ id, text: randomBytes(RECORD_BYTES / 2).toString('hex') });
    const putLast = (): Promise<unknown> => events.put({ id: Number.MAX_SAFE_INTEGER });
    const splitsMs = timesOfSplits(client, say);
    await fill(FIRST.records, insertOne, INFLIGHT);
    const lone = await timeDuring(splitOnce(client, splitsMs), putLast);
    const perSecond: number[] = [];
    const beganMs = performance.now();
    const insert = async (index: number): Promise<void> => {
      await insertOne(FIRST.records + index);
      const second = Math.floor((performance.now() - beganMs) / 1_000);
      while (perSecond.length <= second) perSecond.push(0);
      perSecond[second] = (perSecond[second] ?? 0) + RECORD_BYTES / 1e6;
    };
    const recordCount = Math.ceil((megabytes * 1e6) / RECORD_BYTES);
    const calls = await timeDuring(fill(recordCount, insert, INFLIGHT), putLast);
    const { shards } = await readStoreState(client.etcd);
    const foundCount = (await events.find({}).count()) - FIRST.records - 1;
    if (foundCount !== recordCount) throw new Error(`the collection has ${foundCount} of ${recordCount} records`);
    const rates = perSecond
      .slice(0, -WINDOW_SECONDS)
      .map((_, at) => perSecond.slice(at, at + WINDOW_SECONDS).reduce((a, b) => a + b) / WINDOW_SECONDS);
    say(
      `MB a second: ${rates
        .filter((_, at) => at % WINDOW_SECONDS === 0)
        .map(whole)
        .join(' ')}`,
    );
    const isNearSplit = ({ startMs, endMs }: Timed): boolean =>
      splitsMs.some((ms) => startMs < ms + NEAR_MS && endMs > ms - NEAR_MS);
    return table([
      ['seconds', whole(perSecond.length)],
      ['splits', whole(splitsMs.length - 1)],
      [
        'MB of each shard',
        shards
          .slice(client.store.routing.map.hashedCount)
          .map(({ report }) => whole(report.bytes / 1e6))
          .join(' '),
      ],
      ['median MB a second', median(rates).toFixed(1)],
      ['worst ten seconds, against the median', (Math.min(...rates) / median(rates)).toFixed(2)],
      ['longest put of a key during its split, ms', whole(longestMs(calls.filter(isNearSplit)))],
      ['longest put at other times, ms', whole(longestMs(calls.filter((call) => !isNearSplit(call))))],
      ['longest put during a split before the load, ms', whole(longestMs(lone))],
    ]);
  } finally {
    await client.close();
    await cluster.remove();
  }
}

/** Repeats a call, one at a time, until `work` has ended. */
async function timeDuring(work: Promise<unknown>, call: () => Promise<unknown>): Promise<Timed[]> {
  const calls: Timed[] = [];
  await closedLoop(1, work, async () => {
    const startMs = performance.now();
    await call();
    calls.push({ startMs, endMs: performance.now() });
  });
  await work;
  return calls;
}

/** Lowers the split size until a split has ended. */
async function splitOnce({ etcd }: Client, splitsMs: readonly number[]): Promise<void> {
  const { ChangeSettings } = serviceDefinition('synod.consensus.v1.StoreAdmin');
  await etcd.write(ChangeSettings, { splitBytes: FIRST.splitBytes });
  while (splitsMs.length === 0) await pause(NEAR_MS);
  await etcd.write(ChangeSettings, { splitBytes: SPLIT_BYTES });
  await pause(NEAR_MS);
}

/** Returns a list that grows by the time at which the client learns of each finished split. */
function timesOfSplits({ store: { routing } }: Client, say: (text: string) => void): number[] {
  const times: number[] = [];
  routing.store.onChange(() => {
    const { map } = routing;
    while (times.length < map.heirsOf(map.hashedCount).length - 1) say(`split ${times.push(performance.now())}`);
  });
  return times;
}

function longestMs(calls: readonly Timed[]): number {
  return calls.reduce((longest, { startMs, endMs }) => Math.max(longest, endMs - startMs), 0);
}
