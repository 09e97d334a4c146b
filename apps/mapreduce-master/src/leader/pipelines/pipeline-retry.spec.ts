import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { JobSettings } from '@synod/engine';
import type { mapreduceV1 } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import { type BenchMaster, callerNamed, MasterBench, SECOND_US } from '../../testing/master-bench';
import { aStage, submitPipeline } from '../../testing/pipeline-specs';
import type { ScriptedWorker } from '../../testing/scripted-worker';

const HAS_KEYS = new SynodError('already-exists', 'the output has keys', { reason: 'output-exists' });
const TABLE = { outputFormat: 'jsonl', outputTable: {} };

let bench: MasterBench;
let master: BenchMaster;
let worker: ScriptedWorker;

beforeEach(async () => {
  bench = new MasterBench();
  master = await bench.addMaster('master1');
  // A stage that is to fail holds its slots until the others have ended, and may be planned before them.
  worker = await bench.addWorker('w1', 8);
});
afterEach(() => bench.close());

const file = (name: string) => ({ files: { glob: bench.at(`in/${name}`) } });
const folder = (name: string, inputs: Parameters<typeof aStage>[1]) =>
  aStage(name, inputs, { output: bench.at(name) }, TABLE);
/** Returns stages in which `first` depends on the file `a`, and `second` on `a` and `b`. */
const twoFolders = () => [
  aStage('rows', [file('a')]),
  folder('first', ['rows']),
  folder('second', ['rows', file('b')]),
];
const writerOf = (name: string): unknown =>
  (JSON.parse(readFileSync(bench.at(`${name}/_manifest.json`), 'utf8')) as { job: string }).job;

/** Runs a pipeline to its end. The stages `failing` fail after all others have ended. Returns its stages by name. */
async function run(id: string, failing: readonly string[] = []): Promise<Record<string, mapreduceV1.StageStatus>> {
  await master.runToEnd(id, () => {
    const { stages, jobs } = master.master.leader!.pipelines.state.view(id)!;
    const others = stages.filter(({ name }, at) => !failing.includes(name) && jobs[at]?.outcome === undefined);
    for (const { job } of others) worker.finish(Infinity, { 'output-lines': 5 }, job);
    if (others.length === 0) worker.fail({ inputError: { reason: 'a bad cell' } });
  });
  return Object.fromEntries((await master.job(id))!.stages!.map((stage) => [stage.name!, stage]));
}

async function failed(stages: mapreduceV1.Stage[], failing = ['second']): Promise<string> {
  const id = await submitPipeline(master, stages);
  await run(id, failing);
  return id;
}

async function retry(jobId: string, change: object = {}): Promise<string> {
  const request = { jobId, requestId: '', merge: false, ...change };
  return (await bench.answer(master.service.RetryJob(request, callerNamed()))).jobId!;
}

async function restart(): Promise<void> {
  await master.master.leader!.term.journal.flush();
  await master.kill();
  master = await bench.addMaster(`master${bench.masters.size + 1}`);
  while (master.epoch === undefined) await bench.time.advance(SECOND_US);
}

const stagesOf = (id: string) => master.master.leader!.pipelines.state.graph(id)!.spec.stages;
const namesOf = (id: string): string[] => stagesOf(id).map(({ name }) => name);

it('a retry keeps a finished folder, and runs only the stages that the others need', async () => {
  const id = await failed([aStage('own', [file('c')]), folder('apart', ['own']), ...twoFolders()]);
  const job = writerOf('first');
  writeFileSync(bench.at('in/b'), 'mended\n');
  const next = await retry(id);
  expect(namesOf(next)).toEqual(['rows', 'second']);
  expect(await run(next)).toMatchObject({
    first: { kept: true, jobId: job, rows: 5, state: 'JOB_STATE_SUCCEEDED' },
    second: { state: 'JOB_STATE_SUCCEEDED' },
  });
  expect([writerOf('first'), (await master.job(next))?.progress]).toEqual([job, 1]);
});

it('a retry of a retry keeps the outputs of both runs, also after restarts', async () => {
  const id = await failed([...twoFolders(), folder('third', [file('c')])], ['second', 'third']);
  await restart();
  const second = await retry(id);
  await run(second, ['third']);
  await restart();
  expect(namesOf(await retry(second))).toEqual(['third']);
});

it('a retry writes a finished folder again if its input files have changed', async () => {
  const second = await retry(await failed(twoFolders()));
  await run(second, ['second']);
  writeFileSync(bench.at('in/a'), 'mended\n');
  const third = await retry(second);
  expect(namesOf(third)).toEqual(['rows', 'first', 'second']);
  const { first } = await run(third);
  expect(writerOf('first')).toBe(first!.jobId);
});

it('a retry writes a finished folder again if it was removed', async () => {
  const id = await failed(twoFolders());
  rmSync(bench.at('first'), { recursive: true });
  expect(namesOf(await retry(id))).toContain('first');
});

it('a retry keeps a finished folder whose input was moved away', async () => {
  const id = await failed([folder('first', [file('a')]), folder('second', [file('b')])]);
  rmSync(bench.at('in/a'));
  expect(namesOf(await retry(id))).toEqual(['second']);
});

it('a retry neither keeps nor replaces the folder of another job, unless it is told to replace', async () => {
  const id = await failed(twoFolders());
  await run(
    await submitPipeline(master, [folder('first', [file('c')])], {
      change: { settings: '{"pipeline":1,"replace":true}' },
    }),
  );
  expect(await retry(id).catch((error: unknown) => error)).toMatchObject({ kind: 'already-exists' });
  const { first } = await run(await retry('', { replacingJobId: id }));
  expect(writerOf('first')).toBe(first!.jobId);
});

describe('with outputs in the store', () => {
  const twoPrefixes = (change: mapreduceV1.JobSpec = {}) => [
    aStage('first', [file('a')], { outputPrefix: 'first/' }),
    aStage('second', [file('b')], { outputPrefix: 'second/', ...change }),
  ];
  const fill = () => jest.spyOn(bench.store, 'checkEmpty').mockRejectedValue(HAS_KEYS);

  it('a retry deletes no key of an unfinished output, unless it is told to replace', async () => {
    const id = await failed(twoPrefixes());
    fill();
    expect(await retry(id).catch((error: unknown) => error)).toMatchObject({ kind: 'already-exists' });
    const remove = jest.spyOn(bench.store, 'removeOldRows');
    const second = await retry('', { replacingJobId: id });
    await run(second, ['second']);
    const stages = await run(await retry(second));
    expect(stages).toMatchObject({ first: { kept: true }, second: { state: 'JOB_STATE_SUCCEEDED' } });
    expect(remove.mock.calls.map(([job]) => job)).toEqual([stages['second']!.jobId]);
  });

  it('a retry does not keep an output that a later run has changed in part', async () => {
    const id = await failed(twoPrefixes());
    const second = await retry(id);
    await run(second, ['first', 'second']);
    fill();
    expect(namesOf(await retry(second, { merge: true }))).toEqual(['first', 'second']);
  });

  it('a retry reads a journal of `FORMATS.repeatedRuns` 1', async () => {
    await bench.loadJournal('repeated-runs-1.jsonl');
    await restart();
    fill();
    expect(stagesOf(await retry('report-ce9d314b66'))).toMatchObject([{ name: 'second', settings: { replace: true } }]);
  });

  it('a retry merges again where the failed run has merged', async () => {
    const id = await failed(twoPrefixes({ merge: true }));
    fill();
    expect(stagesOf(await retry(id)).map(({ settings }): JobSettings['replace'] => settings.replace)).toEqual([
      undefined,
    ]);
  });

  it('a retry writes a finished prefix again if it was emptied', async () => {
    expect(namesOf(await retry(await failed(twoPrefixes())))).toEqual(['first', 'second']);
  });

  it('a retry never repeats a finished rewrite, and no stage reads its result', async () => {
    const rewrite = aStage('first', [{ inputPrefix: 'prices/' }, file('a')], { outputPrefix: 'prices/' });
    const apart = await failed([rewrite, folder('second', [file('b')])]);
    const reading = await failed([rewrite, folder('second', [{ inputPrefix: 'prices/' }])]);
    fill();
    writeFileSync(bench.at('in/a'), 'changed\n');
    expect(await retry(reading).catch(String)).toContain('which stage first has already changed');
    expect(namesOf(await retry(apart))).toEqual(['second']);
  });
});
