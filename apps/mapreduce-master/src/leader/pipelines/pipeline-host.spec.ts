import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { JobSettings } from '@synod/engine';
import type { mapreduceV1 } from '@synod/messages';
import { JOBS_MAX } from '../admission';
import { type BenchMaster, callerNamed, MasterBench, SECOND_US } from '../../testing/master-bench';
import { aStage, joinStages, submitPipeline } from '../../testing/pipeline-specs';
import type { ScriptedWorker } from '../../testing/scripted-worker';
import { LATE_WRITES_MS, SWEEP_MS } from './pipeline-host';

let bench: MasterBench;
let first: BenchMaster;
let worker: ScriptedWorker;

beforeEach(async () => {
  bench = new MasterBench();
  first = await bench.addMaster('master1');
  worker = await bench.addWorker('w1');
});
afterEach(() => bench.close());

const running = (count: number) => bench.until(() => worker.running.size === count);
const maps = () => worker.orders as mapreduceV1.RunMap__Output[];
const states = async (id: string, master = first) =>
  (await master.job(id))?.stages?.map(({ state }) => String(state).replace('JOB_STATE_', ''));
const scratch = () => (existsSync(bench.at('scratch')) ? bench.list('scratch') : []);

async function takeOver(from: BenchMaster, name: string): Promise<BenchMaster> {
  const next = await bench.addMaster(name);
  await from.kill();
  await bench.time.advance(SECOND_US);
  await bench.until(() => next.epoch !== undefined);
  return next;
}

/** Lets the time pass while the worker shows that it lives. */
async function wait(ms: number): Promise<void> {
  for (let left = ms; left > 0; left -= 1_000) {
    worker.send({ heartbeat: {} });
    await bench.time.advance(SECOND_US);
  }
}

describe('a pipeline', () => {
  it('runs independent stages at once, feeds their scratch data to the next, and removes it', async () => {
    const id = await submitPipeline(first, joinStages(bench));
    await running(2);
    expect(await states(id)).toEqual(['MAPPING', 'MAPPING', 'UNSPECIFIED']);
    await first.runToEnd(id, () => worker.finish(Infinity, { 'output-lines': 5, tasks: 1 }));
    const read = maps().map(({ source, files }) => [source, path.basename(String(files?.folder))]);
    expect(read.slice(2)).toEqual([
      ['in0', '1'],
      ['in1', '2'],
    ]);
    expect([bench.list('out'), scratch()]).toEqual([['part-00000', 'part-00001'], []]);
    expect(await first.job(id)).toMatchObject({
      state: 'JOB_STATE_SUCCEEDED',
      output: bench.at('out'),
      progress: 1,
      maps: { total: 4, completed: 4 },
      counters: { tasks: 4, 'output-lines': 10 },
      stages: [
        { name: 'left', after: [], inputs: [bench.at('in')], output: '', rows: 5 },
        { name: 'right' },
        { name: 'join', after: ['left', 'right'], inputs: [], output: bench.at('out'), rows: 10 },
      ],
    });
    expect((await bench.journalKeys()).filter((key) => !key.startsWith('scheduler/'))).toEqual([
      `pipelines/${id}/ended`,
    ]);
  });

  it('is listed without its stages, whose jobs can be seen by their ids', async () => {
    const id = await submitPipeline(first, joinStages(bench));
    await first.runToEnd(id, () => worker.finish());
    const { jobs = [] } = await first.service.ListJobs({ limit: 0, fromMs: '0' }, callerNamed());
    expect(jobs.map(({ jobId }) => jobId)).toEqual([id]);
    const ids = jobs[0]!.stages!.map(({ jobId = '' }) => jobId);
    expect(await first.job(ids[0]!)).toMatchObject({ parent: id, state: 'JOB_STATE_SUCCEEDED' });
    expect((await first.watch(id).next()).value).toMatchObject({ job: { state: 'JOB_STATE_SUCCEEDED' } });
    const logs = async (): Promise<unknown[]> => {
      const texts = [];
      for await (const { log } of first.service.GetJobLogs({ jobId: id }, callerNamed())) texts.push(log?.text);
      return texts;
    };
    expect(await bench.answer(logs())).toEqual(ids);
  });

  it('fails with the name, the reason and the record of a failed stage, and cancels the others', async () => {
    const id = await submitPipeline(first, joinStages(bench));
    await running(2);
    const left = (await first.job(id))!.stages![0]!.jobId!;
    const userError = { reason: 'map threw', record: { id: 'r', preview: 'a words' } };
    await first.runToEnd(id, () => worker.fail({ userError }, left));
    expect(await first.job(id)).toMatchObject({
      state: 'JOB_STATE_FAILED',
      failureKind: 'failed-precondition',
      reason: expect.stringMatching(/^stage left: .*map threw/) as string,
      badRecord: { preview: 'a words' },
    });
    expect([await states(id), scratch()]).toEqual([['FAILED', 'CANCELLED', 'UNSPECIFIED'], []]);
  });

  it.each(['pipeline', 'stage'])(
    'is cancelled by the id of a %s, and a retry computes its scratch data again',
    async (named) => {
      const id = await submitPipeline(first, joinStages(bench));
      await running(2);
      worker.finish(1);
      await bench.until(() => first.master.leader?.pipelines.state.view(id)?.jobs.some((job) => job?.outcome) === true);
      const stage = (await first.job(id))!.stages!.find(({ state }) => state === 'JOB_STATE_MAPPING')!.jobId!;
      expect(await first.cancel(named === 'stage' ? stage : id)).toMatchObject({ state: 'JOB_STATE_CANCELLED' });
      expect(await first.job(id)).toMatchObject({ state: 'JOB_STATE_CANCELLED', reason: 'cancelled by a client' });
      expect(scratch()).toEqual([]);
      const retry = (jobId: string) =>
        bench.answer(first.service.RetryJob({ jobId, requestId: '', merge: false }, callerNamed()));
      await expect(retry(stage)).rejects.toThrow(`is a stage of a pipeline; retry ${id} instead`);
      const { jobId = '' } = await retry(id);
      await first.runToEnd(jobId, () => worker.finish());
      expect([await states(jobId), worker.orders.length]).toEqual([Array(3).fill('SUCCEEDED'), 2 + 4]);
    },
  );

  it('keeps its program, its output and its finished stages across a takeover', async () => {
    const id = await submitPipeline(first, joinStages(bench));
    await running(2);
    worker.finish();
    await bench.until(() => worker.orders.length === 4);
    const second = await takeOver(first, 'master2');
    await expect(second.submit()).rejects.toThrow(`job ${id} is writing`);
    expect(second.master.leader?.lifecycle.bundles.bytes).toBeGreaterThan(0);
    await second.runToEnd(id, () => worker.finish());
    expect([await states(id, second), worker.orders.length, scratch()]).toEqual([Array(3).fill('SUCCEEDED'), 4, []]);
  });

  it('fails if files change between two stages that read them, also after a takeover', async () => {
    const files = { files: { glob: bench.at('in') } };
    const id = await submitPipeline(first, [
      aStage('a', [files]),
      aStage('b', ['a', files], { output: bench.at('out') }),
    ]);
    await running(1);
    const digests = async () => (await bench.journalKeys()).filter((key) => key.startsWith('shared-files1/'));
    expect(await digests()).toHaveLength(1);
    const second = await takeOver(first, 'master2');
    writeFileSync(bench.at('in/d'), 'late\n');
    await second.runToEnd(id, () => worker.finish());
    expect((await second.job(id))?.reason).toMatch(/^stage b: the files of .*in have changed/);
    await second.master.leader?.term.journal.flush();
    expect(await digests()).toEqual([]);
  });

  it('waits while too many jobs run, and holds one snapshot for all stages meanwhile', async () => {
    jest.spyOn(bench.store, 'openSnapshot').mockResolvedValueOnce(7n);
    const [orders, customers] = [{ inputPrefix: 'orders/' }, { inputPrefix: 'customers/' }];
    const stages = [aStage('a', [orders]), aStage('b', ['a', customers], { outputPrefix: 'orders/' })];
    const id = await submitPipeline(first, stages);
    await running(1);
    const { admission } = first.master.leader!.lifecycle;
    const other = first.master.leader!.state.views()[0]!.spec;
    for (let at = 0; at < JOBS_MAX; at++) admission.inherit(`other-${at}`, other);
    worker.finish();
    await bench.until(() => first.master.leader?.pipelines.state.view(id)?.jobs[0]?.outcome !== undefined);
    await wait(1_000);
    expect([await states(id), [...bench.holds].map(({ ts }) => ts)]).toEqual([['SUCCEEDED', 'UNSPECIFIED'], [7n]]);
    const unfinished = async () => (await bench.journalKeys()).filter((key) => key.startsWith('scheduler/running/'));
    expect(await unfinished()).toEqual([`scheduler/running/${id}/pipeline`]);
    for (let at = 0; at < JOBS_MAX; at++) admission.release(`other-${at}`);
    await wait(1_000);
    await first.runToEnd(id, () => worker.finish());
    expect(maps().flatMap(({ store }) => store?.readTs ?? [])).toEqual(['7', '7']);
    const { rewrite } = JSON.parse(maps().at(-1)!.program!.settings) as JobSettings;
    expect([rewrite, bench.holds.size]).toEqual([{ snapshotTs: '7', prefixes: [btoa('orders/')] }, 0]);
    expect(await unfinished()).toEqual([]);
  });

  it('does not read its own output through the glob of a later stage', async () => {
    const files = { files: { glob: bench.at('in') } };
    const stages = [
      aStage('early', [files], { output: bench.at('in/early') }),
      aStage('slow', [files]),
      aStage('late', ['slow', files], { output: bench.at('out') }),
    ];
    const id = await submitPipeline(first, stages);
    await running(2);
    const early = (await first.job(id))!.stages![0]!.jobId!;
    await first.runToEnd(early, () => worker.finish(Infinity, {}, early));
    await first.runToEnd(id, () => worker.finish());
    const { files: read } = maps().find(({ source }) => source === 'in1')!;
    expect(read?.ranges.map(({ document }) => String(document))).toEqual(['a', 'b', 'c']);
  });

  it('fails if an input vanishes before its stage', async () => {
    writeFileSync(bench.at('extra'), 'x');
    const [left] = joinStages(bench);
    const last = aStage('last', ['left', { files: { glob: bench.at('extra') } }], { output: bench.at('out') });
    const id = await submitPipeline(first, [left!, last]);
    rmSync(bench.at('extra'));
    await first.runToEnd(id, () => worker.finish());
    expect(await first.job(id)).toMatchObject({
      failureKind: 'not-found',
      reason: `stage last: no file matches ${bench.at('extra')}`,
    });
  });
});

describe('scratch data', () => {
  it('is closed to jobs, although it lies in a job folder', async () => {
    await submitPipeline(first, joinStages(bench));
    await running(2);
    const folder = bench.at(`scratch/${scratch()[0]}`);
    for (const change of [{ files: { glob: folder } }, { files: { glob: bench.at('**') } }, { output: `${folder}/1` }])
      await expect(first.submit({ output: bench.at('other'), ...change })).rejects.toMatchObject({
        kind: 'permission-denied',
      });
  });

  it('that a late writer brings back is removed again, but not that of others', async () => {
    const id = await submitPipeline(first, joinStages(bench));
    await running(2);
    const folder = bench.at(`scratch/${scratch()[0]}`);
    await first.cancel(id);
    mkdirSync(bench.at('scratch/of-another-cluster'));
    const comesBack = async (pass: () => Promise<unknown>): Promise<void> => {
      mkdirSync(`${folder}/.1.synod-late`, { recursive: true });
      await pass();
      await bench.until(() => scratch().length === 1);
    };
    await comesBack(() => wait(2 * LATE_WRITES_MS + 1_000));
    await comesBack(() => wait(SWEEP_MS + 1_000));
    await comesBack(() => takeOver(first, 'master2'));
    expect(scratch()).toEqual(['of-another-cluster']);
  });
});
