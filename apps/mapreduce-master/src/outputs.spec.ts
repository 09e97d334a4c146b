import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { Namespace } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import { hasNewOutput } from './outputs';
import { type BenchMaster, callerNamed, MasterBench, SECOND_US } from './testing/master-bench';
import { aStage, submitPipeline } from './testing/pipeline-specs';

const TAKEN = { kind: 'already-exists', details: { reason: 'output-exists' } };
const hasKeys = new SynodError('already-exists', 'the output has keys', { reason: 'output-exists' });
const keys = { inputPrefix: 'in/' };

let bench: MasterBench;
let master: BenchMaster;

beforeEach(async () => {
  bench = new MasterBench();
  master = await bench.addMaster('master1');
});
afterEach(() => bench.close());

const submit = (prefix: string | Buffer, change = {}, requestId = '') =>
  master.submit({ storeOutput: { prefix: Buffer.from(prefix) }, ...change }, requestId);
const isNew = (id: string): boolean => hasNewOutput(master.master.leader!.state.spec(id)!);

describe('a prefix that has keys', () => {
  it('is refused without a job, so the request may be repeated once the keys are gone', async () => {
    jest.spyOn(bench.store, 'checkEmpty').mockRejectedValueOnce(hasKeys);
    await expect(submit('out/', {}, 'once')).rejects.toMatchObject(TAKEN);
    expect(await bench.journalKeys()).toEqual([]);
    expect(isNew(await submit('out/', {}, 'once'))).toBe(true);
  });

  it('is taken by a job that merges, that reads it, or that repeats an earlier request', async () => {
    const id = await submit('first/', {}, 'once');
    jest.spyOn(bench.store, 'checkEmpty').mockRejectedValue(hasKeys);
    expect(await submit('first/', {}, 'once')).toBe(id);
    expect(isNew(await submit('out/', { merge: true }))).toBe(false);
    expect(isNew(await submit('in/', { store: { prefix: Buffer.from('in/') } }))).toBe(false);
    await expect(submit('all/out/', { store: { prefix: Buffer.from('all/') } })).rejects.toMatchObject(TAKEN);
  });

  it('is refused to a retry, unless the retry merges', async () => {
    const jobId = await submit('out/');
    await master.cancel(jobId);
    jest.spyOn(bench.store, 'checkEmpty').mockRejectedValue(hasKeys);
    const retry = (merge: boolean) =>
      bench.answer(master.service.RetryJob({ jobId, requestId: '', merge }, callerNamed()));
    await expect(retry(false)).rejects.toMatchObject(TAKEN);
    expect(isNew((await retry(true)).jobId!)).toBe(false);
  });

  it('stops a pipeline before any stage runs, also if the first look has failed', async () => {
    jest
      .spyOn(bench.store, 'checkEmpty')
      .mockRejectedValueOnce(new SynodError('unavailable', 'no leader'))
      .mockRejectedValue(hasKeys);
    const stages = [aStage('a', [keys]), aStage('b', ['a'], { outputPrefix: 'out/' })];
    await expect(submitPipeline(master, stages)).rejects.toMatchObject({
      ...TAKEN,
      message: 'stage b: the output has keys',
    });
    await submitPipeline(master, stages, { change: { merge: true } });
    await submitPipeline(master, [aStage('a', [keys]), aStage('b', ['a'], { outputPrefix: 'in/' })]);
  });
});

it('of two jobs that are submitted at once for one prefix, one is refused', async () => {
  const ends = await Promise.allSettled([submit('out/'), submit('out/')]);
  expect(ends.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
});

it('a new output stays reserved after a failover, until its job ends', async () => {
  const id = await submit('out/');
  await master.kill();
  master = await bench.addMaster('master2');
  while (master.epoch === undefined) await bench.time.advance(SECOND_US);
  for (const prefix of ['out/', 'out/below/', 'ou'])
    await expect(submit(prefix, { merge: true })).rejects.toThrow(`job ${id} is writing`);
  await master.cancel(id);
  await submit('out/');
});

it('a master tells a new output from a merged one in a journal of `FORMATS.guardedOutputs` 1', async () => {
  await master.kill();
  await bench.loadJournal('guarded-outputs-1.jsonl');
  master = await bench.addMaster('master2');
  while (master.epoch === undefined) await bench.time.advance(SECOND_US);
  expect(['wordcount-5ee4130bbf', 'wordcount-8477c792d0'].map(isNew)).toEqual([true, false]);
  await expect(submit('new/', { merge: true })).rejects.toMatchObject(TAKEN);
  await submit('merged/', { merge: true });
});

it('jobs that merge share a prefix, and a short prefix holds no other namespace', async () => {
  await submit('', { merge: true });
  await submit('out/', { merge: true });
  await submit(Namespace.of('shop').keys.add(Buffer.from('out/')), { settings: '{"namespace":"shop"}' });
  await submit('', {
    user: { bundle: Buffer.from('code') },
    storeOutput: null,
    output: '',
    settings: '{"outputCollection":{"collection":"c"}}',
  });
  await expect(submit('other/')).rejects.toMatchObject(TAKEN);
});

it('two stages may write one prefix only if it is new', async () => {
  const stages = ['a', 'b'].map((name) => aStage(name, [keys], { outputPrefix: 'out/' }));
  await expect(submitPipeline(master, stages, { change: { merge: true } })).rejects.toThrow('union');
  await submitPipeline(master, stages);
});

it('merge is refused without an output in the store', async () => {
  await expect(master.submit({ merge: true })).rejects.toThrow('a folder must be new');
  const stages = [aStage('a', [keys], { output: bench.at('out') })];
  await expect(submitPipeline(master, stages, { change: { merge: true } })).rejects.toThrow('a folder must be new');
});

it('a job fails if its lists have a repeated key', async () => {
  const worker = await bench.addWorker('w1');
  jest.spyOn(bench.store, 'checkResults').mockRejectedValue(new SynodError('invalid-argument', 'two results'));
  const id = await submit('out/', { merge: true });
  await master.runToEnd(id, () => worker.finish());
  expect(await master.job(id)).toMatchObject({ state: 'JOB_STATE_FAILED', reason: 'two results' });
});

it.each([
  ['JOB_STATE_FAILED', {}],
  ['JOB_STATE_SUCCEEDED', { 'map-input-records': 1 }],
])('a job that has skipped records ends in %s with the counters %j', async (state, counters) => {
  const worker = await bench.addWorker('w1');
  const user = { name: 'skips', bundle: Buffer.from('code') };
  const id = await submit('out/', { builtIn: undefined, user, settings: '{"mapOnly":true,"skippedMax":100}' });
  const skipped = ['a', 'b'].map((key) => ({ id: key, stage: 'map', message: 'a typo' }));
  await master.runToEnd(id, () => worker.fail({ finished: { counters, skipped, skippedCount: 2 } }));
  const reason =
    state === 'JOB_STATE_FAILED' ? (expect.stringMatching(/every record has failed.*a typo/) as string) : '';
  expect(await master.job(id)).toMatchObject({ state, reason });
});

describe('a job that replaces its output', () => {
  const replace = { settings: '{"replace":true}' };
  const refusalOf = (submission: Promise<string>): Promise<string> => submission.catch(String);

  it('takes a prefix that has keys, and is its only writer', async () => {
    jest.spyOn(bench.store, 'checkEmpty').mockRejectedValue(hasKeys);
    const id = await submit('out/', replace);
    for (const change of [replace, { merge: true }])
      await expect(submit('out/below/', change)).rejects.toThrow(`job ${id} is writing`);
  });

  it('deletes the old rows only after its results have passed their check', async () => {
    const worker = await bench.addWorker('w1');
    const remove = jest.spyOn(bench.store, 'removeOldRows');
    jest.spyOn(bench.store, 'checkResults').mockRejectedValueOnce(new SynodError('invalid-argument', 'two results'));
    const ids: string[] = [];
    for (const change of [replace, { merge: true }, replace]) {
      ids.push(await submit('out/', change));
      await master.runToEnd(ids.at(-1)!, () => worker.finish());
    }
    expect(remove.mock.calls.map(([id]) => id)).toEqual([ids[2]]);
  });

  it('is continued by the next master while it deletes the old rows', async () => {
    const worker = await bench.addWorker('w1');
    const remove = jest.spyOn(bench.store, 'removeOldRows').mockReturnValueOnce(new Promise(() => undefined));
    const id = await submit('out/', replace);
    await bench.until(() => {
      worker.finish();
      return remove.mock.calls.length === 1;
    });
    await master.kill();
    master = await bench.addMaster('master2');
    while (master.epoch === undefined) await bench.time.advance(SECOND_US);
    await master.runToEnd(id);
    expect([(await master.job(id))?.state, remove.mock.calls.length]).toEqual(['JOB_STATE_SUCCEEDED', 2]);
  });

  it('is refused if the output overlaps an input in the store', async () => {
    for (const input of ['out/', 'ou', 'out/below/'])
      expect(await refusalOf(submit('out/', { ...replace, store: { prefix: Buffer.from(input) } }))).toContain(
        'overlaps',
      );
    const stages = [aStage('a', [keys]), aStage('b', ['a'], { outputPrefix: 'in/' }, { replace: true })];
    expect(await refusalOf(submitPipeline(master, stages))).toContain('overlaps the input store:in/');
  });

  it('is refused if the folder holds an input, also behind a link', async () => {
    mkdirSync(bench.at('out'));
    writeFileSync(bench.at('out/part-00000'), 'old\n');
    symlinkSync(bench.at('out'), bench.at('link'));
    for (const glob of ['out', 'link', 'o*/part-*'].map((name) => bench.at(name))) {
      expect(await refusalOf(master.submit({ ...replace, files: { glob } }))).toContain('replace would delete it');
      const stage = aStage('a', [{ files: { glob } }], { output: bench.at('out') }, { replace: true });
      expect(await refusalOf(submitPipeline(master, [stage]))).toContain('replace would delete it');
    }
  });

  it('is refused together with merge, for two stages of one place, and before the upgrade is finalized', async () => {
    await expect(submit('out/', { ...replace, merge: true })).rejects.toThrow('choose one');
    const stages = ['a', 'b'].map((name) => aStage(name, [keys], { outputPrefix: 'out/' }, { replace: true }));
    await expect(submitPipeline(master, stages)).rejects.toThrow('union');
    jest.spyOn(bench.store, 'supports').mockResolvedValue(false);
    await expect(submit('out/', replace)).rejects.toThrow('upgrade finalize');
  });
});
