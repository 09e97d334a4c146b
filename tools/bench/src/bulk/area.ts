import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { freePorts } from '@synod/launcher';
import { PROJECT_TICKETS, Tickets } from '../collections/tickets';
import { median, table, whole } from '../measure';
import { startMongo } from '../mongodb';
import { startPostgres, startRedis } from '../store/peers';
import type { System } from '../store/system';
import { FileRows } from './file-rows';
import type { Cost } from './meter';
import { recordRows } from './record-rows';
import { type Outcome, type RoundOptions, runRows } from './round';
import { SingleProcess } from './single-process';
import { commandRows, queueRow } from './small-rows';

interface Options extends RoundOptions {
  readonly tickets: Tickets;
  readonly withPeers: boolean;
}

const HEADING = ['', 'for each', 'Synod, µs', 'peer', 'peer, µs', 'ratio', 'seconds', 'client MB', 'server MB'];

/**
 * Measures the processor time of work on many records, and of the start of small work, beside a peer. Needs Linux.
 * @param args `[PATTERN] [--records N] [--rounds N] [--alone] [--gets]`
 */
export async function bulkArea(say: (text: string) => void, args: string[]): Promise<string> {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      records: { type: 'string', default: '100000' },
      rounds: { type: 'string', default: '3' },
      alone: { type: 'boolean', default: false },
      gets: { type: 'boolean', default: false },
    },
  });
  if (!/^[1-9]\d*0000$/.test(values.records))
    throw new Error(`--records is ${values.records}: give a multiple of ${PROJECT_TICKETS}`);
  if (!/^[1-9]\d*$/.test(values.rounds)) throw new Error(`--rounds is ${values.rounds}: give a whole number above 0`);
  // Each server of each round leaves a listener that ends it with this process.
  process.setMaxListeners(0);
  const outcomes: Outcome[] = [];
  for (let round = 1; round <= Number(values.rounds); round++)
    await runRound({
      only: new RegExp(positionals[0] ?? ''),
      tickets: new Tickets(Number(values.records)),
      withPeers: !values.alone,
      withGets: values.gets,
      onOutcome(outcome) {
        outcomes.push(outcome);
        say(`round ${round}: ${cellsOf([outcome]).join(' | ')}`);
      },
    });
  const lines = [...Map.groupBy(outcomes, ({ row }) => row.name).values()].map(cellsOf);
  return table([values.gets ? [...HEADING, 'gets, times their usual median'] : HEADING, ...lines]);
}

/** Runs the rows on new servers. Most rows change the records, so their order is fixed. */
async function runRound(options: Options): Promise<void> {
  const { tickets, withPeers } = options;
  await using cleanup = new AsyncDisposableStack();
  const { path: folder } = cleanup.use(await mkdtempDisposable(path.join(tmpdir(), 'synod-bench-')));
  const peer = async <T extends System>(start: () => Promise<T | undefined>): Promise<T | undefined> =>
    withPeers ? cleanup.adopt(await start(), (server) => server?.remove()) : undefined;
  const [port = 0] = await freePorts(1);
  const mongo = await peer(() => startMongo([{ host: '127.0.0.1', port }]));
  const postgres = await peer(startPostgres);
  const redis = await peer(startRedis);
  const files = new FileRows(folder, postgres, tickets);
  await files.loadPeer();
  await withCluster(folder, async (cluster) => {
    const { load, rest } = await recordRows(cluster.synod, mongo, tickets);
    await runRows(cluster, [load, ...files.saving(cluster), ...rest], options);
  });
  await withCluster(folder, async (cluster) => {
    const small = [...(await commandRows(cluster, postgres, folder)), await queueRow(cluster, redis, cleanup)];
    await runRows(cluster, [...small, files.importing(cluster)], options);
  });
  await withCluster(folder, async (cluster) => {
    // A restore needs an empty cluster, so no other client can have a record to read.
    await runRows(cluster, [await files.restoring(cluster)], { ...options, withGets: false });
  });
}

async function withCluster(folder: string, use: (cluster: SingleProcess) => Promise<void>): Promise<void> {
  const cluster = await SingleProcess.start(folder);
  await use(cluster).finally(() => cluster.remove());
}

/** Formats the medians of one row's rounds. */
function cellsOf(outcomes: readonly Outcome[]): string[] {
  const { name, unit, count, peer } = (outcomes[0] as Outcome).row;
  const ours = (field: keyof Cost): number => median(outcomes.map((outcome) => outcome.ours[field] ?? 0));
  const theirUs = median(outcomes.map(({ theirs }) => theirs?.cpuUs ?? 0));
  const each = (us: number): string => Number((us / count).toPrecision(3)).toLocaleString('en');
  const comparison = peer ? [peer.name, each(theirUs), (theirUs / ours('cpuUs')).toPrecision(2)] : ['', '', ''];
  const memory = [ours('clientBytes'), ours('serverBytes')].map((bytes) => whole(bytes / 1e6));
  const gets = ours('getsFactor') > 0 ? [ours('getsFactor').toFixed(1)] : [];
  return [name, unit, each(ours('cpuUs')), ...comparison, ours('seconds').toFixed(2), ...memory, ...gets];
}
