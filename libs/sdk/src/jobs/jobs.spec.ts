import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { aJob, aStage } from '../testing/made-up-jobs';
import { collect, MemoryClient } from '../testing/memory-client';

it('the iterations of a job end while their consumer waits', async () => {
  const { synod } = new MemoryClient();
  const output = await mkdtemp(path.join(tmpdir(), 'synod-results-'));
  try {
    await writeFile(path.join(output, 'part-00000'), 'text');
    jest.spyOn(synod.masters, 'job').mockResolvedValue(aJob({ state: 'succeeded', output }));
    const job = await synod.jobs.get('j');
    const [file] = await job.results();
    expect(await collect(file!.stream())).toEqual([Buffer.from('text')]);
    // The cluster has no master, and its time stands still.
    for (const iteration of [job.progress(), job.logs(), file!.stream()]) {
      const iterator = iteration[Symbol.asyncIterator]();
      expect(await Promise.all([iterator.next(), iterator.return?.()])).toMatchObject([{ done: true }, { done: true }]);
    }
  } finally {
    await rm(output, { recursive: true });
  }
});

describe('the results of a pipeline', () => {
  let folder: string;
  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'synod-results-'));
    await writeFile(path.join(folder, 'part-00000'), 'text');
  });
  afterAll(() => rm(folder, { recursive: true }));

  function jobWith(fields: Parameters<typeof aJob>[0]) {
    const { synod } = new MemoryClient();
    jest.spyOn(synod.masters, 'job').mockResolvedValue(aJob({ state: 'succeeded', ...fields }));
    return synod.jobs.get('j');
  }
  const written = () => [aStage('1-group'), aStage('2-top', { state: 'succeeded', output: folder })];

  it('are those of its only output', async () => {
    expect(await (await jobWith({ stages: written() })).results()).toMatchObject([{ name: 'part-00000' }]);
    const stages = ['1-write', '2-write'].map((name) => aStage(name, { output: 'collection:c' }));
    await expect((await jobWith({ stages })).results()).rejects.toThrow('query the collection instead');
  });

  it('are chosen by the stage if there are several, also after the failure of another stage', async () => {
    const job = await jobWith({
      state: 'failed',
      stages: [...written(), aStage('3-write', { state: 'failed', output: '/a, b' })],
    });
    const choices = `choose with --stage, or the option stage: 2-top for ${folder}, 3-write for /a, b`;
    await expect(job.results()).rejects.toThrow(`pipeline j has several outputs; ${choices}`);
    await expect(job.results({ stage: '1-group' })).rejects.toThrow(`has no output in a stage 1-group; ${choices}`);
    await expect(job.results({ stage: '3-write' })).rejects.toThrow('has no results; its state is failed');
    expect(await job.results({ stage: '2-top' })).toHaveLength(1);
  });

  it('are not those of a job, or of a stage', async () => {
    await expect((await jobWith({ output: folder })).results({ stage: '2-top' })).rejects.toThrow(
      'job j is no pipeline',
    );
    await expect((await jobWith({ parent: 'p' })).results()).rejects.toThrow('the results of its pipeline p');
  });
});

it('only the progress of a pipeline has stages', async () => {
  const { synod } = new MemoryClient();
  const stages = [aStage('1-group', { state: 'reducing', progress: 1, jobId: 's' }), aStage('2-top')];
  const all = [{ jobId: 'plain' }, { jobId: 'p', stages }];
  jest.spyOn(synod.masters, 'listAll').mockResolvedValue(all.map((fields) => aJob({ namespace: '', ...fields })));
  const [plain, pipeline] = await synod.jobs.list();
  expect(plain!.latest).not.toHaveProperty('stages');
  expect(pipeline!.latest.stages).toMatchObject([
    { jobId: 's', percent: 99 },
    { state: 'waiting', percent: 0 },
  ]);
});

it('a time is a valid Date, and a schedule takes none', async () => {
  const { synod } = new MemoryClient();
  const job = { input: 'in', output: 'out/{time}' };
  for (const time of ['2027-01-01', 0, new Date(NaN), new Date(8e15)])
    await expect(synod.jobs.run('sort', { ...job, time: time as Date })).rejects.toThrow('pass a valid Date');
  const timed = { ...job, program: 'sort', time: new Date() };
  await expect(synod.queues.schedule('s', { cron: '@daily', job: timed })).rejects.toThrow(
    'each run gets its due time',
  );
});
