import path from 'node:path';
import { parseArgs } from 'node:util';
import { DEFAULT_SHAPE } from '@synod/launcher';
import { GrpcChannels } from '@synod/rpc';
import { table } from '../measure';
import { startSynod } from '../store/synod-cluster';
import { Peers } from './peers';
import { joinMemoryRows, pipelineRows } from './pipeline-rows';
import { runRace } from './race';
import { jobRows, memoryRows, S3_ROWS } from './rows';
import { S3Input } from './s3-input';
import { SynodJobs } from './synod-jobs';

const CLUSTER = { shape: { ...DEFAULT_SHAPE, 'mapreduce-worker': 4 }, environment: { SYNOD_SLOTS: '1' } };

/** Compares jobs with other systems, and measures the cost of small tasks, of faults and of input from the store. */
export async function jobsArea(say: (text: string) => void, args: string[]): Promise<string> {
  const { wanted, bytes, rounds } = parseOptions(args);
  const s3 = S3_ROWS.some((row) => wanted.test(row)) ? await S3Input.start(say) : undefined;
  const environment = { ...CLUSTER.environment, ...s3?.environment };
  const cluster = await startSynod(say, 'plain', { ...CLUSTER, environment }).catch(async (error: unknown) => {
    await s3?.remove();
    throw error;
  });
  const channels = new GrpcChannels();
  try {
    const { synod, folder, supervisor } = cluster;
    const jobs = new SynodJobs(supervisor, channels, say);
    const setup = { synod, jobs, peers: new Peers(say), folder, bytes, s3 };
    const lines = [['', 'seconds', 'against', 'seconds', 'ratio']];
    for (const [row, prepare] of Object.entries({ ...pipelineRows(setup), ...jobRows(setup) })) {
      if (!wanted.test(row)) continue;
      say(row);
      const [own, ...peers] = await runRace(await prepare(), { rounds, output: path.join(folder, 'output'), say });
      if (own === undefined) continue;
      const ownSeconds = own.seconds;
      const start = [row, ownSeconds.toFixed(3)];
      if (peers.length === 0) lines.push(start);
      for (const { name, seconds } of peers)
        lines.push([...start, name, seconds.toFixed(3), (ownSeconds / seconds).toFixed(2)]);
    }
    const peaks = [['', 'MB']];
    for (const [row, measure] of Object.entries({ ...memoryRows(setup), ...joinMemoryRows(setup) })) {
      if (!wanted.test(row)) continue;
      say(row);
      const peakBytes = await measure();
      if (peakBytes !== undefined) peaks.push([row, (peakBytes / 1e6).toFixed(0)]);
    }
    return [lines, peaks]
      .filter((rows) => rows.length > 1)
      .map(table)
      .join('\n\n');
  } finally {
    channels.close();
    await cluster.remove();
    await s3?.remove();
  }
}

function parseOptions(args: string[]): { wanted: RegExp; bytes: number; rounds: number } {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: { megabytes: { type: 'string', default: '1000' }, rounds: { type: 'string', default: '3' } },
  });
  const count = (name: keyof typeof values): number => {
    if (/^[1-9]\d*$/.test(values[name])) return Number(values[name]);
    throw new Error(`--${name} must be a positive integer, not ${values[name]}`);
  };
  return { wanted: new RegExp(positionals[0] ?? ''), bytes: count('megabytes') * 1e6, rounds: count('rounds') };
}
