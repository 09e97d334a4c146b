import path from 'node:path';
import { SingleBar } from 'cli-progress';
import { Command } from 'commander';
import { bundleProgram, type JobProgress, type JobState, MapReduceClient } from '@synod/client';
import { SynodError } from '@synod/runtime';
import { UsageError } from '../failure';
import { table } from '../format';
import { withChannels, withClient, withEndpoints, type EndpointOptions } from '../session';
import { colorsOf, SYNOD } from '../terminal';

interface RunOptions extends EndpointOptions {
  readonly input: string;
  readonly output: string;
  readonly json?: boolean;
}

export function mrCommand(): Command {
  const mr = new Command('mr').description('Run MapReduce jobs.');
  mr.addCommand(
    withEndpoints(new Command('run'))
      .description('Run a job and wait for its end. The result is in the files part-00000 … of a new folder.')
      .argument('<program>', 'wordcount, index, or a TypeScript file that default-exports {map, reduce, combine?}')
      .requiredOption('--input <glob>', 'files, a folder, or store:PREFIX for a snapshot of the store')
      .requiredOption('--output <folder>', 'where the result appears, whole or not at all')
      .option('--json', 'print the finished job as one JSON object')
      .action((program: string, options: RunOptions) => run(program, options)),
  );
  mr.addCommand(
    withEndpoints(new Command('list'))
      .description('Show the running jobs and the latest finished ones, oldest first.')
      .option('--json', 'one JSON object for each job')
      .action((options: EndpointOptions & { readonly json?: boolean }) => list(options)),
  );
  mr.addCommand(
    withEndpoints(new Command('cancel'))
      .description('Stop a job. Its output folder does not appear.')
      .argument('<job>', `id of the job, from "${SYNOD} mr list"`)
      .action((job: string, options: EndpointOptions) => cancel(job, options)),
  );
  return mr;
}

async function run(name: string, options: RunOptions): Promise<void> {
  const program = await programOf(name);
  const stop = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => stop.abort());
  const request = { program, input: inputOf(options.input), output: path.resolve(options.output) };
  const job = await withMasters(options, async (client) => {
    const bar = new JobBar();
    try {
      return await client.run(request, { onProgress: (progress) => bar.show(progress), signal: stop.signal });
    } finally {
      bar.remove();
    }
  });
  if (options.json === true) process.stdout.write(`${JSON.stringify(job, replacer)}\n`);
  else process.stdout.write(`${job.reduces.total} ${job.reduces.total === 1 ? 'part' : 'parts'} in ${job.output}\n`);
}

async function list(options: EndpointOptions & { readonly json?: boolean }): Promise<void> {
  const jobs = await withMasters(options, async (client, masters) =>
    (await Promise.all(masters.map((master) => client.list(master)))).flat(),
  );
  if (options.json === true) {
    for (const job of jobs) process.stdout.write(`${JSON.stringify(job, replacer)}\n`);
    return;
  }
  if (jobs.length === 0) process.stderr.write('There are no jobs.\n');
  else process.stdout.write(jobTable(jobs));
}

function jobTable(jobs: readonly JobProgress[]): string {
  const { bold, green, red, yellow } = colorsOf(process.stdout);
  const colors: Partial<Record<JobState, (text: string) => string>> = { succeeded: green, failed: red, cancelled: red };
  // Jobs have owners only in a secure cluster.
  const ownerHeading = jobs.some(({ owner }) => owner) ? bold('owner') : '';
  const rows = jobs.map(({ jobId, owner, state, program, maps, reduces, elapsedMs, output }) => [
    jobId,
    (colors[state] ?? yellow)(state),
    program,
    `${maps.completed}/${maps.total}`,
    `${reduces.completed}/${reduces.total}`,
    `${(elapsedMs / 1_000).toFixed(1)} s`,
    output,
    owner,
  ]);
  return table([
    [...['job', 'state', 'program', 'maps', 'reduces', 'time', 'output'].map(bold), ownerHeading],
    ...rows,
  ]);
}

async function cancel(jobId: string, options: EndpointOptions): Promise<void> {
  const { state } = await withMasters(options, async (client, masters) => {
    for (const master of masters) {
      const jobs = await client.list(master);
      if (jobs.some((job) => job.jobId === jobId)) return client.cancel(master, jobId);
    }
    throw new SynodError('not-found', `there is no job ${jobId}; "${SYNOD} mr list" shows all jobs`);
  });
  if (state !== 'cancelled') {
    throw new SynodError('failed-precondition', `it is too late to cancel job ${jobId}; its state is ${state}`);
  }
}

/** Calls `work` with a MapReduce client and the addresses of the cluster's masters. */
async function withMasters<T>(
  options: EndpointOptions,
  work: (client: MapReduceClient, masters: readonly string[]) => Promise<T>,
): Promise<T> {
  return withClient(options, async ({ routing, coordination }, target) => {
    await routing.ready();
    const masters = routing.nodes('mapreduce-master').map(({ address }) => address);
    if (masters.length === 0)
      throw new SynodError('unavailable', `no MapReduce master is running; start one with "${SYNOD} up"`);
    // Outside a secure cluster, calls to masters are not encrypted and must not carry the token.
    const tokens = target.certsDir === undefined ? undefined : coordination;
    return withChannels(target, (channels) => work(new MapReduceClient(channels, () => masters, tokens), masters));
  });
}

async function programOf(name: string): Promise<'wordcount' | 'index' | Awaited<ReturnType<typeof bundleProgram>>> {
  if (name === 'wordcount' || name === 'index') return name;
  if (!/\.[cm]?[jt]s$/.test(name)) {
    throw new UsageError(`unknown program ${name}; one of wordcount, index, or a TypeScript file`);
  }
  return bundleProgram(name);
}

/** Makes the input path of a job absolute, because workers run in another folder. */
function inputOf(input: string): string {
  return input.startsWith('store:') ? input : path.resolve(input);
}

/** Progress bar of a job on stderr. Prints nothing if stderr is not a terminal, because scripts expect only errors there. */
class JobBar {
  private readonly bar = new SingleBar({
    format: '{bar} {state}: maps {maps}, reduces {reduces}',
    stream: process.stderr,
    barCompleteChar: '█',
    barIncompleteChar: '░',
    barsize: 24,
    hideCursor: true,
    clearOnComplete: true,
  });

  constructor() {
    this.bar.start(1, 0, { state: 'starting', maps: '0/0', reduces: '0/0' });
  }

  show({ state, maps, reduces }: JobProgress): void {
    this.bar.setTotal(Math.max(1, maps.total + reduces.total));
    this.bar.update(maps.completed + reduces.completed, {
      state,
      maps: `${maps.completed}/${maps.total}`,
      reduces: `${reduces.completed}/${reduces.total}`,
    });
  }

  remove(): void {
    this.bar.stop();
  }
}

function replacer(_name: string, value: unknown): unknown {
  if (typeof value === 'bigint') return value.toString();
  return value instanceof Map ? Object.fromEntries(value) : value;
}
