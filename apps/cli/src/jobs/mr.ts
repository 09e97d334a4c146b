import { Command } from 'commander';
import { SynodError, UNLIMITED } from '@synod/runtime';
import { lastOf, type Masters } from '@synod/sdk';
import { type EndpointOptions, type Target, withClient, withNamespace } from '../session';
import { withTrace } from '../story-text';
import { colorsOf, progressBar, proseText, SYNOD } from '../terminal';
import { sizeText } from '../units';
import { type JobFlags, requestOf, withJobArguments, withOutputChoice } from './job-arguments';
import { printResults } from './job-results';
import { jobDetails, jobTable, jsonLine, resultText, statusText } from './job-text';

interface Options extends EndpointOptions {
  readonly json?: boolean;
  readonly stage?: string;
  readonly merge?: boolean;
  readonly replace?: boolean;
}

type JobAction = (client: Masters, jobId: string, options: Options, target: Target) => Promise<void>;

const JOB_AS_JSON = ['--json', 'print the job as one JSON object'] as const;

const PROGRAMS_HELP = `
Built-in programs, and their output lines:
  wordcount  word<TAB>count
  index      word<TAB>documents
  grep       document:offset<TAB>line, for a JavaScript --pattern with the flag u
  sort       the lines in the order of their bytes, over all parts, as LC_ALL=C sort does

Words follow the Unicode rules, and keep their case. The counter map-input-records has the number of lines.
sort, --words whitespace, and grep with an ASCII pattern take any bytes. sort keeps the CR of a CRLF.`;

const PLACES_HELP = `
Files and folders may be s3://BUCKET/KEY. As an input, store: without a prefix is the whole store.
With --where, a record must match the job's own condition too.`;

const RETRY_HELP = `
The new job has the same code, parameters and side files, and reads the input as it is now.
If the old job has left results in a new prefix or collection, add --replace or --merge.
A pipeline keeps its finished outputs, and runs only the stages that it still needs.`;

const EXIT_HELP = `
The exit code is 0 only if the job succeeds.`;

const RUN_EXAMPLES = `
Examples:
  synod mr run wordcount --input 'books/*.txt' --output counts
  synod mr run totals.ts --input collection:orders --where '{"cents":{"$gte":100}}' --output store:totals/ --replace
  synod mr run daily.ts --time 2027-01-31 --param days=7`;

const SUBMIT_EXAMPLES = `
Examples:
  job=$(synod mr submit totals.ts --request-id totals-2027-01)
  synod mr watch "$job"`;

const RESULTS_HELP = `
The job must have succeeded, and the output is printed as it is now. A prefix gives key<TAB>value, without the prefix.
A collection gives one record on each line.`;

export function mrCommand(): Command {
  const commands = [
    withTrace(
      withJobArguments(command('run', 'Run a job or a pipeline, and wait for its end. Ctrl-C cancels the job.')),
    )
      .option(...JOB_AS_JSON)
      .addHelpText('after', [PLACES_HELP, PROGRAMS_HELP, EXIT_HELP, RUN_EXAMPLES].join('\n'))
      .action(run),
    withJobArguments(command('submit', 'Start a job or a pipeline, and print its id.'))
      .addHelpText('after', [PLACES_HELP, PROGRAMS_HELP, SUBMIT_EXAMPLES].join('\n'))
      .action(submit),
    command('list', 'Show the running jobs and the latest finished ones, oldest first.')
      .option('--json', 'one JSON object for each job')
      .action(list),
    jobCommand('watch', 'Wait for the end of a job. Ctrl-C leaves the job running.', (client, jobId, options) =>
      watch(client, jobId, options),
    )
      .option(...JOB_AS_JSON)
      .addHelpText('after', EXIT_HELP),
    jobCommand('show', 'Show the state, the faults, the counters and the stages of a job.', show).option(
      ...JOB_AS_JSON,
    ),
    jobCommand('results', 'Print the output of a job: its files, its keys or its records.', results)
      .option('--stage <name>', 'stage whose output to print, if a pipeline has several outputs')
      .addHelpText('after', RESULTS_HELP),
    jobCommand('logs', 'Print the console output of the tasks of a job.', logs),
    jobCommand('skipped', 'List the records that a job has skipped.', skipped).option(
      '--json',
      'one JSON object for each record',
    ),
    jobCommand('cancel', 'Stop a job. No output folder appears; results in the store stay.', cancel),
    withOutputChoice(
      jobCommand('retry', 'Start a failed or cancelled job again, and print the new id.', retry),
    ).addHelpText('after', RETRY_HELP),
  ];
  const mr = new Command('mr').alias('jobs').description('Run MapReduce jobs.');
  for (const each of commands) mr.addCommand(each);
  return mr;
}

function command(name: string, description: string): Command {
  return withNamespace(new Command(name)).description(description);
}

/** Returns a command that acts on one existing job. */
function jobCommand(name: string, description: string, action: JobAction): Command {
  return command(name, description)
    .argument('<job>', `id of the job, from "${SYNOD} mr list"`)
    .action((jobId: string, options: Options) =>
      withMasters(options, async (client, target) => {
        // The action's own `not-found` may mean a missing input instead.
        await client.job(jobId).catch((error: unknown) => {
          if (!(error instanceof SynodError) || error.kind !== 'not-found') throw error;
          throw new SynodError('not-found', `there is no job ${jobId}; "${SYNOD} mr list" shows all jobs`);
        });
        await action(client, jobId, options, target);
      }),
    );
}

async function run(name: string, options: Options & JobFlags): Promise<void> {
  const request = await requestOf(name, options);
  await withMasters(options, async (client) => {
    const interrupted = new Promise((resolve) => process.once('SIGINT', resolve).once('SIGTERM', resolve));
    const jobId = await client.submit(request, UNLIMITED, options.requestId);
    const stop = new AbortController();
    interrupted
      .then(() => client.cancel(jobId))
      .catch((error: Error) => stop.abort(new Error(`job ${jobId} may still be running; ${error.message}`)));
    await watch(client, jobId, options, stop.signal);
  });
}

async function submit(name: string, options: Options & JobFlags): Promise<void> {
  const request = await requestOf(name, options);
  const jobId = await withMasters(options, (client) => client.submit(request, UNLIMITED, options.requestId));
  process.stdout.write(`${jobId}\n`);
}

async function list(options: Options): Promise<void> {
  const jobs = await withMasters(options, (client) => client.list());
  if (options.json === true) process.stdout.write(jobs.map(jsonLine).join(''));
  else if (jobs.length === 0) process.stderr.write('There are no jobs.\n');
  else process.stdout.write(jobTable(jobs));
}

/** Waits until a job finishes. Draws a progress bar only if stderr is a terminal, because scripts expect only errors on stderr. */
async function watch(client: Masters, jobId: string, { json }: Options, signal?: AbortSignal): Promise<void> {
  const bar = progressBar(process.stderr, 'starting');
  let failed = false;
  try {
    const job = await lastOf(client.watch(jobId, { ...UNLIMITED, signal }), (latest) => {
      failed = latest.state === 'failed';
      bar.update(latest.progress, statusText(latest));
    }).finally(() => bar.stop());
    process.stdout.write(json === true ? jsonLine(job) : resultText(job));
  } catch (cause) {
    if (!failed) throw cause;
    throw new Error(`${(cause as Error).message}; see "${SYNOD} mr logs ${jobId}"`, { cause });
  }
}

async function show(client: Masters, jobId: string, { json }: Options): Promise<void> {
  const job = await client.job(jobId);
  process.stdout.write(json === true ? jsonLine(job) : jobDetails(job));
}

async function results(client: Masters, jobId: string, { stage }: Options, target: Target): Promise<void> {
  await printResults(await client.job(jobId), target, stage);
}

async function logs(client: Masters, jobId: string): Promise<void> {
  const { bold } = colorsOf(process.stdout);
  let found = false;
  for await (const { attempt, nodeId, text, droppedBytes } of client.logs(jobId)) {
    const dropped = droppedBytes === 0 ? '' : `, ${sizeText(droppedBytes)} dropped`;
    process.stdout.write(`${bold(`==> ${attempt} on ${nodeId}${dropped} <==`)}\n${proseText(text.trimEnd())}\n`);
    found = true;
  }
  if (!found) process.stderr.write('No running worker has console output of this job.\n');
}

async function skipped(client: Masters, jobId: string, { json }: Options): Promise<void> {
  for (const record of await client.skipped(jobId))
    process.stdout.write(json === true ? jsonLine(record) : `${proseText(record.message)}\n`);
}

async function cancel(client: Masters, jobId: string): Promise<void> {
  const { state } = await client.cancel(jobId);
  if (state !== 'cancelled')
    throw new SynodError('failed-precondition', `it is too late to cancel job ${jobId}; its state is ${state}`);
}

async function retry(client: Masters, jobId: string, { merge, replace }: Options): Promise<void> {
  const next = await client.retry(jobId, UNLIMITED, { merge, replace });
  process.stderr.write(`${next.repeats}\n`);
  process.stdout.write(`${next.jobId}\n`);
}

/** Calls `work` with a client for the cluster's masters. */
function withMasters<T>(options: EndpointOptions, work: (client: Masters, target: Target) => Promise<T>): Promise<T> {
  return withClient(options, ({ masters }, target) => work(masters, target));
}
