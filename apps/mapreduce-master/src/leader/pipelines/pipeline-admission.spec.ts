import { mkdirSync, writeFileSync } from 'node:fs';
import { type mapreduceV1, Namespace } from '@synod/messages';
import { recordsPrefix } from '@synod/records';
import { SynodError } from '@synod/runtime';
import { type BenchMaster, callerNamed, MasterBench } from '../../testing/master-bench';
import { aStage, joinStages, submitPipeline } from '../../testing/pipeline-specs';
import { PIPELINES_MAX } from '../admission';

let bench: MasterBench;
let master: BenchMaster;

beforeEach(async () => {
  bench = new MasterBench();
  master = await bench.addMaster('master1');
});
afterEach(() => bench.close());

const files = (glob = 'in') => ({ files: { glob: bench.at(glob) } });
const into = (folder: string) => ({ output: bench.at(folder) });
const keys = { inputPrefix: 'k/' };

it.each<[string, () => mapreduceV1.Stage[]]>([
  ['a cycle: a reads c reads b reads a', () => [aStage('a', ['c']), aStage('b', ['a']), aStage('c', ['b'])]],
  ['a cycle: a reads a', () => [aStage('a', ['a'])]],
  ['stage a reads "gone", but no stage has that name', () => [aStage('a', ['gone'])]],
  ['has 101 stages, more than 100', () => Array.from({ length: 101 }, (_, at) => aStage(`s${at}`, [keys]))],
  ['two stages have the name a', () => [aStage('a', [keys]), aStage('a', [keys])]],
  ['letters, digits and dashes, unlike "../a"', () => [aStage('../a', [keys])]],
  ['stage b reads stage a, which has an output', () => [aStage('a', [keys], into('x')), aStage('b', ['a'])]],
  ['stages a and b both write', () => [aStage('a', [keys], into('x')), aStage('b', [keys], into('x'))]],
  ["outside the other's", () => [aStage('a', [keys], into('x/y')), aStage('b', [keys], into('x'))]],
  ['stage a: inputs is missing', () => [aStage('a', [])]],
  ['stage a: spec is missing', () => [{ name: 'a' }]],
  ['stage a: a stage has no program', () => [aStage('a', [keys], { builtIn: 'BUILT_IN_PROGRAM_SORT' })]],
  ["stage a: settings has no field 'typo'", () => [aStage('a', [keys], {}, { typo: 1 })]],
  ['stage a: settings.namespace differs', () => [aStage('a', [keys], {}, { namespace: 'other' })]],
  ['stage a: the input in0 has a condition', () => [aStage('a', [keys], {}, { inputs: { in0: { condition: '{}' } } })]],
  ['stage b: no file matches', () => [aStage('a', [files()]), aStage('b', ['a', files('in/*.md')], into('x'))]],
  ['stage b: cannot use "/etc/passwd"', () => [aStage('a', [files()]), aStage('b', ['a', files('/etc/passwd')])]],
  ['cannot use "/etc/out"', () => [aStage('a', [files()]), aStage('b', ['a'], into('/etc/out'))]],
  ['in exists; remove it', () => [aStage('a', [files()]), aStage('b', ['a'], into('in'))]],
])('a pipeline is refused with "%s", and leaves nothing', async (message, stages) => {
  await expect(submitPipeline(master, stages())).rejects.toThrow(message);
  expect([bench.list(), await bench.journalKeys(), bench.holds.size]).toEqual([['in'], [], 0]);
});

it.each<[string, mapreduceV1.JobSpec]>([
  ['needs {"pipeline": 1}', { settings: '' }],
  ['has no input or output of its own', { output: '/out' }],
  ['settings.pipeline is set, but stages is empty', { stages: [] }],
  ['only a stage of a pipeline can read a stage', { stages: [], settings: '', inputs: [{ name: 'a', stage: 'left' }] }],
])('a request is refused with "%s"', async (message, change) => {
  await expect(submitPipeline(master, joinStages(bench), { change })).rejects.toThrow(message);
});

it('stages may come in any order, and two inputs may read the same stage', async () => {
  const id = await submitPipeline(master, [aStage('pairs', ['rows', 'rows'], into('out')), aStage('rows', [files()])]);
  const worker = await bench.addWorker('w1');
  await master.runToEnd(id, () => worker.finish());
  expect(await master.job(id)).toMatchObject({
    maps: { completed: 3 },
    stages: [{ name: 'rows' }, { name: 'pairs', after: ['rows'] }],
  });
});

it.each(['checkInput', 'checkOutput'] as const)(
  'a mistake that %s finds in the last stage fails the submission before any stage runs',
  async (check) => {
    jest.spyOn(bench.store, check).mockRejectedValue(new SynodError('not-found', 'no such collection'));
    const orders = { store: { prefix: Buffer.from(recordsPrefix('orders')) } };
    const stages = [aStage('a', [files()]), aStage('b', ['a', orders], {}, { outputCollection: { collection: 'c' } })];
    const refusal = { kind: 'not-found', message: 'stage b: no such collection' };
    for (let tries = 0; tries < 2; tries++)
      await expect(submitPipeline(master, stages, { requestId: 'r' })).rejects.toMatchObject(refusal);
    expect([master.master.leader?.state.ids(), bench.holds.size]).toEqual([[], 0]);
  },
);

it('the output of a later stage is reserved, with the folders above and below it', async () => {
  const id = await submitPipeline(master, [aStage('a', [files()]), aStage('b', ['a'], into('x/y'))]);
  for (const folder of ['x', 'x/y', 'x/y/z'])
    await expect(master.submit(into(folder))).rejects.toThrow(`job ${id} is writing`);
  await master.cancel(id);
  await master.submit(into('x/y'));
});

it.each([
  [undefined, 'start the masters with --scratch'],
  ['in/a/scratch', 'cannot write scratch data; check --scratch'],
])('with --scratch %s, only a pipeline without scratch data is accepted', async (scratch, message) => {
  await bench.close();
  bench = new MasterBench();
  bench.scratch = scratch && bench.at(scratch);
  master = await bench.addMaster('master1');
  await expect(submitPipeline(master, joinStages(bench))).rejects.toThrow(message);
  await submitPipeline(master, [aStage('only', [files()], into('out'))]);
});

it('the number of unfinished pipelines is bounded', async () => {
  const submit = () => submitPipeline(master, [aStage('a', [keys], { outputPrefix: 'out/', merge: true })]);
  const [oldest] = await Promise.all(Array.from({ length: PIPELINES_MAX }, submit));
  await expect(submit()).rejects.toMatchObject({ kind: 'overloaded' });
  await master.cancel(oldest!);
  await submit();
});

it('the namespace of the call applies to all stages, and counts the pipeline once', async () => {
  const stages = [aStage('a', [keys]), aStage('b', ['a'], { outputPrefix: 'out/' })];
  const id = await submitPipeline(master, stages, { namespace: 'staging' });
  const { keys: space } = Namespace.of('staging');
  const stored = (prefix: string) => ({ prefix: space.add(Buffer.from(prefix)).toString('base64') });
  expect(master.master.leader?.pipelines.state.graph(id)?.spec.stages).toMatchObject([
    { inputs: { in0: stored('k/') } },
    { output: stored('out/') },
  ]);
  expect(await master.service.CountRunningJobs({ namespace: 'staging' }, callerNamed())).toEqual({
    count: 1,
    jobId: id,
  });
  const outside = [aStage('a', [{ store: { prefix: Buffer.from('k/') } }], { outputPrefix: 'out/' })];
  await expect(submitPipeline(master, outside, { namespace: 'staging' })).rejects.toThrow('outside the namespace');
});

it('a stage without data runs one empty map and its reduces', async () => {
  mkdirSync(bench.at('empty'));
  writeFileSync(bench.at('blank'), '');
  const stage = aStage('a', [files('empty'), files('blank')], { ...into('out'), reducers: 2 }, { mapOnly: false });
  const id = await submitPipeline(master, [stage]);
  const worker = await bench.addWorker('w1');
  await master.runToEnd(id, () => worker.finish());
  expect(worker.orders).toMatchObject([{ source: 'in0', files: { ranges: [] } }, { partition: 0 }, { partition: 1 }]);
});

it('only the single input of a plain job needs keys', async () => {
  const split = jest.spyOn(bench.store, 'split');
  const user = { bundle: Buffer.from('code') };
  await master.submit({ store: {} });
  await master.submit({ user, files: null, inputs: ['a', 'b'].map((name) => ({ name, ...keys })), ...into('two') });
  await submitPipeline(master, [aStage('a', [keys], into('three'))]);
  await bench.until(() => split.mock.calls.length === 4);
  expect(split.mock.calls.map(([{ needsKeys }]) => needsKeys)).toEqual([true, false, false, false]);
});
