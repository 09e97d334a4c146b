import { readdir } from 'node:fs/promises';
import path from 'node:path';
import type { JobRequest, JobStatus } from '@synod/sdk';
import { readCorpus } from './corpus';
import type { DemoCluster } from './demo-cluster';
import { killMaster, killWorker } from './job-faults';
import { rounded } from './latencies';
import type { Report } from './report';
import type { Progress } from './screen';
import { difference, reference, type Document, type Reference } from './sequential-reference';

const SPLIT_BYTES = 64 << 10;
/** Minimum number of map tasks. A job with fewer tasks could end before the demo kills a process. */
const MAPS_MIN = 200;
const REDUCERS = 4;
/** Job settings that split words at white space, as the sequential reference program does. */
const SETTINGS = { words: 'whitespace' } as const;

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
  const faults = [killWorker, killMaster];
  let seconds = 0;
  let maps = 0;
  for (const { name, input, expected } of sources) {
    for (const program of ['wordcount', 'index'] as const) {
      const output = path.join(cluster.folder, `${program}-${name}`);
      const request = { program, input, output, reducers: REDUCERS, splitBytes, settings: SETTINGS };
      const job = await runJob(report, cluster, `${program} over the ${name}`, request, faults.shift());
      seconds += job.elapsedMs / 1000;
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

/** Runs a job to its end, shows its progress, and injects a fault if one is given. */
async function runJob(
  report: Report,
  cluster: DemoCluster,
  title: string,
  request: JobRequest,
  fault: typeof killWorker | undefined,
): Promise<JobStatus> {
  const synod = await cluster.connect();
  try {
    const client = synod.masters;
    const jobId = await client.submit(request);
    let latest: JobStatus | undefined;
    const watch = async (): Promise<void> => {
      for await (const progress of client.watch(jobId)) latest = progress;
    };
    const running = Promise.all([watch(), fault?.(report, cluster, { client, jobId })]);
    await report.during(running, () => tasksOf(title, latest));
    return await client.job(jobId);
  } finally {
    await synod.close();
  }
}

function tasksOf(name: string, job: JobStatus | undefined): Progress {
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
