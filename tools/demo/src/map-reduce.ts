import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { type JobProgress, MapReduceClient } from '@synod/client';
import { readCorpus } from './corpus';
import type { DemoCluster } from './demo-cluster';
import { rounded } from './latencies';
import type { Report } from './report';
import type { Progress } from './screen';
import { difference, reference, type Document, type Reference } from './sequential-reference';

const SPLIT_BYTES = 64 << 10;
/** Minimum number of map tasks. A job with fewer tasks could end before the demo kills a worker. */
const MAPS_MIN = 60;
const REDUCERS = 4;
/** Fraction of the map tasks that must finish before the demo kills a worker. */
const WORKER_DIES = 0.3;

/** Runs word count and inverted index over files and over the store, and compares the results with a sequential program. */
export async function showMapReduce(
  report: Report,
  cluster: DemoCluster,
  corpus: { readonly folder: string; readonly names: readonly string[]; readonly stored: readonly Document[] },
): Promise<Record<string, number | string>> {
  const documents: Document[] = [];
  for await (const document of readCorpus(corpus.folder, corpus.names)) documents.push(document);
  const sources = [
    { name: 'files', input: corpus.folder, expected: reference(documents) },
    { name: 'store', input: 'store:doc/', expected: reference(corpus.stored) },
  ];
  const bytes = documents.reduce((sum, document) => sum + document.bytes.length, 0);
  const splitBytes = Math.max(1, Math.min(SPLIT_BYTES, Math.ceil(bytes / MAPS_MIN)));
  let killed = false;
  let seconds = 0;
  let maps = 0;
  for (const { name, input, expected } of sources) {
    for (const program of ['wordcount', 'index'] as const) {
      const output = path.join(cluster.folder, `${program}-${name}`);
      const startedAt = performance.now();
      const request = { program, input, output, reducers: REDUCERS, splitBytes };
      let latest: JobProgress | undefined;
      const onProgress = (progress: JobProgress): void => void (latest = progress);
      const running = killed
        ? runJob(cluster, request, onProgress)
        : runKillingAWorker(report, cluster, request, onProgress);
      const job = await report.during(running, () => tasksOf(`${program} over the ${name}`, latest));
      killed = true;
      seconds += (performance.now() - startedAt) / 1000;
      maps += job.maps.total;
      const parts = (await readdir(output)).filter((file) => file.startsWith('part-')).sort();
      const wrong = difference(
        parts.map((part) => path.join(output, part)),
        program === 'wordcount' ? expected.wordCount : expected.index,
      );
      report.check(
        `mapreduce: ${program} over the ${name} equals the sequential program`,
        wrong === undefined,
        wrong ?? `${job.maps.total} maps, ${parts.length} parts, ${job.mapsRerun} finished maps run again`,
      );
    }
  }
  report.say(`4 jobs with ${maps} map tasks took ${seconds.toFixed(1)} s.`);
  report.say(`The most frequent words: ${commonest(sources[0]?.expected)}.`);
  return { jobs: 4, maps, mapsPerSecond: rounded(maps / seconds) };
}

type Request = Parameters<MapReduceClient['run']>[0];

function runJob(cluster: DemoCluster, request: Request, onProgress: (job: JobProgress) => void): Promise<JobProgress> {
  const channels = cluster.channels();
  const client = new MapReduceClient(channels, () => cluster.addresses('mapreduce-master'));
  return client.run(request, { onProgress }).finally(() => channels.close());
}

/** Runs a job, and kills a worker whose map outputs are still needed. */
async function runKillingAWorker(
  report: Report,
  cluster: DemoCluster,
  request: Request,
  onProgress: (job: JobProgress) => void,
): Promise<JobProgress> {
  const channels = cluster.channels();
  const client = new MapReduceClient(channels, () => cluster.addresses('mapreduce-master'));
  const { master, jobId } = await client.submit(request);
  let victim: { readonly id: string; readonly at: JobProgress; readonly unfetched: number } | undefined;
  try {
    for (;;) {
      const { job } = await client.job(master, jobId);
      onProgress(job);
      if (victim === undefined && job.state === 'mapping' && job.maps.completed >= job.maps.total * WORKER_DIES) {
        const worker = job.workers.find((one) => one.runningMaps > 0 && one.unfetchedMapOutputs > 0);
        if (worker !== undefined) {
          await cluster.supervisor.kill(worker.nodeId);
          victim = { id: worker.nodeId, at: job, unfetched: worker.unfetchedMapOutputs };
          report.killed(victim.id, `after ${job.maps.completed} of ${job.maps.total} map tasks`);
        }
      }
      if (job.state === 'succeeded' || job.state === 'failed' || job.state === 'cancelled') {
        if (job.state !== 'succeeded') throw new Error(`the job ${job.state}: ${job.reason}`);
        if (victim !== undefined) report.consequence(victim.id, `${job.mapsRerun} finished map tasks ran again`);
        report.check(
          'mapreduce: what a killed worker held was made again',
          victim !== undefined && job.mapsRerun > 0,
          victim === undefined
            ? 'no worker could be killed in time'
            : `${victim.id} killed at ${victim.at.maps.completed} of ${job.maps.total} maps, holding ${victim.unfetched} outputs; ${job.mapsRerun} finished maps ran again`,
        );
        return job;
      }
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  } finally {
    channels.close();
    if (victim !== undefined) await cluster.supervisor.start([victim.id]);
  }
}

function tasksOf(name: string, job: JobProgress | undefined): Progress {
  if (job === undefined) return { done: 0, total: 1, text: name };
  const { maps, reduces } = job;
  return {
    done: maps.completed + reduces.completed,
    total: maps.total + reduces.total,
    text: `${name}: ${maps.completed}/${maps.total} maps, ${reduces.completed}/${reduces.total} reduces`,
  };
}

function commonest(expected: Reference | undefined): string {
  const counts = [...(expected?.wordCount ?? [])].filter(([word]) => /^\w+$/.test(word));
  const most = counts.sort(([, a], [, b]) => Number(b) - Number(a)).slice(0, 5);
  return most.map(([word, count]) => `${word} (${count})`).join(', ');
}
