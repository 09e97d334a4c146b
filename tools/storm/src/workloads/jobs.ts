import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Job, type JobProgress, type Synod, SynodError } from '@synod/sdk';
import { type Anomaly, History, verdictOf } from '@synod/simulation';
import { answerOf } from './answers';
import { CALL, type Context, nowUs, type Workload } from './workload';

/** Path of the job's source file, resolved from `dist/tools/storm`. The SDK bundles this job like any user's job. */
const PROGRAM = path.join(__dirname, '../../../tools/storm/src/workloads/slow-count.job.ts');
const DOCUMENTS = 40;
const WORDS_PER_DOCUMENT = 25;
const VOCABULARY = 60;
/** Options that give even this small input several map tasks and reduce tasks. */
const TASKS = { splitBytes: 500, reducers: 2 };
const RETRY_MS = 500;

/** Runs one job after another, from the store into the store. Every accepted job must succeed, with the output of a sequential run. */
export class Jobs implements Workload {
  readonly beatMs = 5_000;
  private readonly history = new History<{ readonly output: string }, JobProgress & { readonly id: string }>(nowUs);
  private readonly documents: readonly (readonly string[])[];
  /** Output lines of each job that succeeded or was rejected, by output prefix. Each line holds a word and its count. */
  private readonly results = new Map<string, string[]>();
  private submitted = 0;

  constructor(private readonly context: Context) {
    const word = (): string => `w${context.random.below(VOCABULARY)}`;
    this.documents = Array.from({ length: DOCUMENTS }, () => Array.from({ length: WORDS_PER_DOCUMENT }, word));
  }

  async prepare({ kv }: Synod): Promise<void> {
    const { prefix } = this.context;
    await Promise.all(this.documents.map((words, index) => kv.put(`${prefix}in/${index}`, words.join(' '))));
  }

  async step(synod: Synod): Promise<void> {
    const { prefix, tally } = this.context;
    const output = `${prefix}out/${this.submitted++}/`;
    const options = { ...CALL, input: `store:${prefix}in/`, output: `store:${output}`, ...TASKS };
    await tally.record(this.history, {
      input: { output },
      wrote: ({ state }) => state === 'succeeded',
      run: async () => {
        const job = await synod.jobs.run(PROGRAM, options);
        return { id: job.id, ...(await endOf(synod, job)) };
      },
    });
  }

  async finish({ kv }: Synod): Promise<void> {
    for (const { input, outcome } of this.operations()) {
      const succeeded = outcome.type === 'ok' && outcome.output.state === 'succeeded';
      if (!succeeded && outcome.type !== 'fail') continue;
      const lines: string[] = [];
      for await (const { key, value } of kv.entries({ prefix: input.output })) {
        lines.push(`${key.slice(input.output.length).split('#')[0]} ${value}`);
      }
      this.results.set(input.output, lines);
    }
  }

  check() {
    const counts = new Map<string, number>();
    for (const word of this.documents.flat()) counts.set(word, (counts.get(word) ?? 0) + 1);
    const expected = [...counts]
      .map(([word, count]) => `${word} ${count}`)
      .sort()
      .join(', ');
    const [failed, wrong, miscounted]: [Anomaly[], Anomaly[], Anomaly[]] = [[], [], []];
    for (const operation of this.operations()) {
      const found = this.results.get(operation.input.output)?.toSorted().join(', ');
      const operations = [operation];
      if (operation.outcome.type === 'fail' && found)
        wrong.push({ name: 'refused-job-ran', detail: found, operations });
      if (operation.outcome.type !== 'ok') continue;
      const { state, reason, counters } = operation.outcome.output;
      if (state !== 'succeeded') failed.push({ name: `job-${state}`, detail: reason, operations });
      else if (counters['documents'] !== DOCUMENTS)
        miscounted.push({ name: 'wrong-counter', detail: `expected ${DOCUMENTS} documents`, operations });
      if (found !== undefined && found !== expected)
        wrong.push({ name: 'wrong-output', detail: `${found} instead of ${expected}`, operations });
    }
    return {
      'machine-faults-fail-no-job': verdictOf(failed),
      'output-equals-sequential': verdictOf(wrong),
      'counters-are-exact': verdictOf(miscounted),
    };
  }

  operations() {
    return this.history.operations();
  }
}

/**
 * Waits for the end of an accepted job, through any outage.
 * @throws {SynodError} `not-found` if the cluster has lost the job
 */
async function endOf(synod: Synod, job: Job): Promise<JobProgress> {
  for (;;) {
    try {
      return await job.done();
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
    }
    // Either the job has failed, or only the wait.
    const listed = await synod.jobs.get(job.id, CALL).catch((error: unknown) => void answerOf(error));
    if (listed?.latest.state === 'failed' || listed?.latest.state === 'cancelled') return listed.latest;
    await sleep(RETRY_MS);
  }
}
