import type { AcceptedJob } from '../job';
import { type BenchMaster, callerNamed, MasterBench, SECOND_US } from '../testing/master-bench';
import { aStage, joinStages, submitPipeline } from '../testing/pipeline-specs';

let bench: MasterBench;
let master: BenchMaster;

beforeEach(async () => {
  bench = new MasterBench();
  master = await bench.addMaster('master1');
});
afterEach(() => bench.close());

const reusedBy = (job: string) => ({
  kind: 'invalid-argument',
  message: expect.stringContaining(job) as string,
  details: { reason: 'request-id-reused', hint: job },
});
const program = (name: string, params: object = {}) => ({
  user: { name, bundle: Buffer.from('code') },
  settings: JSON.stringify({ params }),
});

it('another request with a known id is refused, also by the next master and after the job has ended', async () => {
  const id = await master.submit(program('a', { x: '1', y: '2' }), 'r');
  await master.cancel(id);
  const next = await bench.addMaster('master2');
  await bench.time.advance(SECOND_US);
  await master.kill();
  await bench.time.advance(SECOND_US);
  for (const other of [program('a', { x: '2', y: '2' }), program('b', { x: '1', y: '2' }), {}])
    await expect(next.submit(other, 'r')).rejects.toMatchObject(reusedBy(id));
  await expect(submitPipeline(next, joinStages(bench), { requestId: 'r' })).rejects.toMatchObject(reusedBy(id));
  expect(await next.submit(program('a', { y: '2', x: '1' }), 'r')).toBe(id);
});

it('of two different requests with one id at the same time, one is refused', async () => {
  const answers = await Promise.allSettled(
    ['a', 'b'].map((name) => master.submit({ ...program(name), output: bench.at(name) }, 'r')),
  );
  const ids = master.master.leader!.state.ids();
  expect(ids).toHaveLength(1);
  // Each request first resolves the job folders on the real disk, so either may win.
  answers.sort((a, b) => a.status.localeCompare(b.status));
  expect(answers).toMatchObject([{ value: ids[0] }, { reason: reusedBy(ids[0]!) }]);
});

it('a refused request leaves its id free', async () => {
  const answers = await Promise.allSettled([master.submit({ output: '/etc/out' }, 'r'), master.submit({}, 'r')]);
  expect(answers.map(({ status }) => status)).toEqual(['rejected', 'fulfilled']);
});

it('a fingerprint decides instead of the spec, if both requests have one', async () => {
  const submit = (prefix: string, fingerprint: string) =>
    submitPipeline(master, [aStage('a', [{ inputPrefix: prefix }], { outputPrefix: 'out/' })], {
      requestId: 'r',
      fingerprint,
    });
  const id = await submit('monday/', 'f');
  expect([await submit('tuesday/', 'f'), await submit('monday/', '')]).toEqual([id, id]);
  await expect(submit('monday/', 'g')).rejects.toMatchObject(reusedBy(id));
  await expect(submit('tuesday/', '')).rejects.toMatchObject(reusedBy(id));
  await expect(submit('monday/', 'f'.repeat(129))).rejects.toThrow('fingerprint is longer');
});

it('the id of a retry belongs to the retry of one job', async () => {
  const cancelled = async (requestId: string) => (await master.cancel(await master.submit({}, requestId)))!.jobId!;
  const [one, two] = [await cancelled('one'), await cancelled('two')];
  const retry = async (jobId: string, requestId: string) =>
    (await bench.answer(master.service.RetryJob({ jobId, requestId, merge: false }, callerNamed()))).jobId!;
  const id = await retry(one, 'r');
  expect(await retry(one, 'r')).toBe(id);
  await expect(retry(two, 'r')).rejects.toMatchObject(reusedBy(id));
  await expect(retry(one, 'one')).rejects.toMatchObject(reusedBy(one));
  await expect(master.submit({}, 'r')).rejects.toMatchObject(reusedBy(id));
});

it('a job without a digest matches by its id and the name of its program', async () => {
  const id = await master.submit(program('a'), 'r');
  Object.assign(master.master.leader?.state.spec(id) as AcceptedJob, { digest: undefined });
  expect(await master.submit(program('a', { x: '1' }), 'r')).toBe(id);
  expect(await master.submit({ ...program('b'), output: bench.at('b') }, 'r')).not.toBe(id);
});
