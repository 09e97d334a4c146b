import { mkdirSync, realpathSync, readFileSync, writeFileSync } from 'node:fs';
import files from 'node:fs/promises';
import { localFiles } from '@synod/files';
import { FORMATS, SynodError } from '@synod/runtime';
import { type BenchMaster, callerNamed, MasterBench, SECOND_US } from '../testing/master-bench';
import { Deferred } from '../waiting';
import { STEPS_MAX } from './store-turns';

const user = { name: 'job.ts', bundle: Buffer.from('code') };
const SUCCEEDED = { state: 'JOB_STATE_SUCCEEDED' };

let bench: MasterBench;
let first: BenchMaster;

beforeEach(async () => {
  bench = new MasterBench();
  first = await bench.addMaster('master1');
});
afterEach(() => {
  jest.restoreAllMocks();
  return bench.close();
});

describe('a job', () => {
  it('runs without any timer, and leaves only its output and one journal entry', async () => {
    const id = await first.submit({ user });
    const watch = first.watch(id);
    await watch.next();
    const last = watch.next();
    const worker = await bench.addWorker('w1');
    await first.runToEnd(id, () => worker.finish());
    expect((await last).value).toMatchObject({
      job: { ...SUCCEEDED, documents: 3, inputBytes: 24, counters: { tasks: 5 } },
    });
    expect([bench.list(), bench.list('out')]).toEqual([
      ['in', 'out'],
      ['part-00000', 'part-00001'],
    ]);
    await bench.time.advance(SECOND_US);
    expect(await bench.journalKeys()).toEqual([`scheduler/ended/${id}/view`, 'scheduler/roster']);
  });

  it('with a tiny input takes three transactions, and keeps its duration if the master dies before the next', async () => {
    const worker = await bench.addWorker('w1');
    const sent = jest.spyOn(bench.coordination, 'transaction');
    const id = await first.submit({ splitBytes: 0, reducers: 0 });
    await first.runToEnd(id, () => worker.finish());
    await bench.time.settle();
    expect(sent).toHaveBeenCalledTimes(3);
    await first.kill();
    await bench.time.advance(10 * SECOND_US);
    const second = await bench.addMaster('master1');
    await second.runToEnd(id);
    expect(await second.job(id)).toMatchObject({ ...SUCCEEDED, elapsedMs: 0, counters: { tasks: 2 } });
  });

  it('keeps its named inputs, parameters and snapshot across a change of the leader', async () => {
    const inputs = [
      { name: 'text', files: { glob: bench.at('in/a') } },
      { name: 'rows', store: { prefix: Buffer.from('rows/') } },
    ];
    const settings = JSON.stringify({ lookups: true, params: { top: '3' } });
    const id = await first.submit({ user, files: null, inputs, settings });
    await first.kill();
    const second = await bench.addMaster('master1');
    const worker = await bench.addWorker('w1');
    await second.runToEnd(id, () => worker.finish());
    const maps = worker.orders.filter((order) => 'source' in order);
    expect(maps.map(({ source, split, lookupTs }) => [source, split, lookupTs].join()).sort()).toEqual([
      'rows,store,42',
      'text,files,42',
    ]);
    expect(JSON.parse(maps[0]!.program!.settings)).toMatchObject({
      params: { top: '3' },
      inputs: { text: {}, rows: {} },
    });
  });

  it.each([
    ['two inputs have the same name', { user, files: null, inputs: [0, 1].map(() => ({ name: 'a', store: {} })) }],
    ['inputs and files are both set', { user, inputs: [{ name: 'a', store: {} }] }],
    ['each name in settings.inputs must be', { user, files: null, inputs: [{ name: '', store: {} }] }],
    ['the job has no input named "a"', { user, settings: '{"inputs":{"a":{}}}' }],
    ['a built-in program takes no params', { settings: '{"params":{"a":"1"}}' }],
    ['is not the name of a file', { user: { ...user, sideFiles: [{ name: 'a', fileName: '../a' }] } }],
  ])('is refused with "%s"', async (message, spec) => {
    await expect(first.submit(spec)).rejects.toThrow(message);
  });

  it.each([
    ['in/', true],
    ['in/x/', true],
    ['', true],
    ['inn/', false],
  ])('from in/ into "%s" tells its tasks of a rewrite: %s', async (output, overlaps) => {
    const worker = await bench.addWorker('w1');
    await first.submit({ user, store: { prefix: Buffer.from('in/') }, storeOutput: { prefix: Buffer.from(output) } });
    await bench.until(() => worker.orders.length > 0);
    const { rewrite } = JSON.parse(worker.orders[0]!.program!.settings) as { rewrite?: object };
    expect(rewrite).toEqual(overlaps ? { snapshotTs: '42', prefixes: [btoa('in/')] } : undefined);
  });

  describe('whose search is slow', () => {
    let listing: Deferred;
    let waiting: number;
    beforeEach(() => {
      [listing, waiting] = [new Deferred(), 0];
      mkdirSync(bench.at('in/slow'));
      writeFileSync(bench.at('in/slow/d'), 'd words');
      const list = localFiles.list.bind(localFiles);
      jest.spyOn(localFiles, 'list').mockImplementation(async (folder) => {
        if (!realpathSync(folder).endsWith('/slow')) return list(folder);
        waiting++;
        return listing.promise.then(() => list(folder));
      });
    });

    it('has its id after a second, and shows the search', async () => {
      const submitted = first.submit();
      await bench.until(() => waiting === 1);
      await bench.time.advance(SECOND_US);
      const id = await submitted;
      await bench.until(() => waiting === 2);
      expect(await first.job(id)).toMatchObject({ state: 'JOB_STATE_PLANNING', documents: 3 });
      listing.resolve();
      const worker = await bench.addWorker('w1');
      await first.runToEnd(id, () => worker.finish());
      expect(await first.job(id)).toMatchObject({ ...SUCCEEDED, documents: 4 });
    });

    it('never starts after its caller has left, and frees its output', async () => {
      const caller = new AbortController();
      const { SubmitJob } = first.service;
      jest
        .spyOn(first.service, 'SubmitJob')
        .mockImplementationOnce((request, context) =>
          SubmitJob(request, Object.assign(context, { signal: caller.signal })),
        );
      const submitted = first.submit();
      await bench.until(() => waiting === 1);
      caller.abort();
      listing.resolve();
      await expect(submitted).rejects.toThrow('the caller left');
      expect(first.master.leader?.state.views()).toEqual([]);
      await first.submit();
    });
  });

  it('shows that it waits for a worker', async () => {
    const id = await first.submit();
    while ((await first.job(id))?.state === 'JOB_STATE_PLANNING') await bench.time.settle();
    expect(await first.job(id)).toMatchObject({ lastFault: 'master1: no worker is connected' });
    await bench.addWorker('w1');
    expect((await first.job(id))?.lastFault).toBeFalsy();
  });

  it('journals the tasks that finish between two ticks in one transaction', async () => {
    const worker = await bench.addWorker('w1');
    await first.submit({ splitBytes: 1 });
    const sent = jest.spyOn(bench.coordination, 'transaction');
    for (let round = 0; round < 3; round++) {
      worker.finish(1);
      await bench.time.settle();
    }
    await bench.time.advance(SECOND_US);
    expect(sent).toHaveBeenCalledTimes(1);
  });

  it('has one part for each map if it has no reducer', async () => {
    const worker = await bench.addWorker('w1');
    writeFileSync(bench.at('rows.csv'), 'name,age\n"a\n\nb",12\nc,2\n');
    const settings = JSON.stringify({ mapOnly: true, format: 'csv', outputFormat: 'jsonl' });
    await first.runToEnd(await first.submit({ user, settings, files: { glob: bench.at('rows.csv') } }), () =>
      worker.finish(),
    );
    expect(bench.list('out')).toEqual(['part-00000.jsonl', 'part-00001.jsonl', 'part-00002.jsonl']);
  });

  it('names its bad record, leaves no output, and can be retried after a takeover', async () => {
    const worker = await bench.addWorker('w1');
    const jobId = await first.submit({ user });
    const record = { id: 'a:0', document: 'a', source: 'job.ts:3:1' };
    await first.runToEnd(jobId, () => worker.fail({ userError: { reason: 'boom', record } }));
    expect(await first.job(jobId)).toMatchObject({ failureKind: 'failed-precondition', badRecord: record });
    expect(bench.list()).toEqual(['in']);
    await first.kill();
    const next = await bench.addMaster('master1');
    await next.runToEnd(jobId);
    const retry = (id: string) =>
      bench.answer(next.service.RetryJob({ jobId: id, requestId: '', merge: false }, callerNamed()));
    const { jobId: again = '' } = await retry(jobId);
    await next.runToEnd(again, () => worker.finish());
    await expect(retry(again)).rejects.toThrow('has succeeded');
  });

  it('frees its output when it is cancelled', async () => {
    expect(await first.cancel(await first.submit())).toMatchObject({ state: 'JOB_STATE_CANCELLED' });
    expect(bench.list()).toEqual(['in']);
    await first.submit();
  });

  it('waits while the store is unavailable, and shows the cause', async () => {
    const worker = await bench.addWorker('w1');
    jest.spyOn(bench.store, 'split').mockRejectedValueOnce(new SynodError('unavailable', 'shard 3 has no leader'));
    const id = await first.submit({ store: {} });
    expect(await first.job(id)).toMatchObject({
      state: 'JOB_STATE_PLANNING',
      lastFault: 'master1: shard 3 has no leader',
    });
    await bench.time.advance(SECOND_US);
    await bench.until(() => worker.orders.length > 0); // The output folder is real, and may take longer than the simulated second.
    expect(worker.orders).toMatchObject([{ store: { readTs: '42' } }]);
  });

  it.each([
    ['EIO', 'before'],
    ['ESTALE', 'after'],
    ['EACCES', 'after'],
  ])('succeeds despite %s in the sync %s the publication', async (code, when) => {
    const worker = await bench.addWorker('w1');
    const id = await first.submit();
    const { open } = files;
    const faults = [Object.assign(new Error(code), { code, syscall: 'open' })];
    jest.spyOn(files, 'open').mockImplementation((file, flags) => {
      const due = when === 'before' ? realpathSync(file).endsWith('/result') : bench.list().includes('out');
      const fault = due ? faults.pop() : undefined;
      return fault === undefined ? open(file, flags) : Promise.reject(fault);
    });
    const { leader } = first.master;
    await bench.until(() => {
      worker.finish();
      return (leader?.obstacleOf(id) ?? leader?.state.view(id)?.outcome) !== undefined;
    });
    await bench.time.advance(SECOND_US);
    await first.runToEnd(id);
    expect([await first.job(id), faults, bench.list('out').length]).toMatchObject([SUCCEEDED, [], 2]);
  });

  it.each(['openSnapshot', 'split', 'openOutput'] as const)('fails alone if %s has a bug', async (method) => {
    jest.spyOn(bench.store, method).mockRejectedValueOnce(new TypeError('oops'));
    const reason = await first
      .submit({ store: {}, storeOutput: {} })
      .then(async (id) => (await first.job(id))?.reason, String);
    expect(reason).toContain('TypeError: oops; this is a bug');
  });

  it('does not end before its output in the store is closed', async () => {
    const worker = await bench.addWorker('w1');
    jest.spyOn(bench.store, 'closeOutput').mockRejectedValueOnce(new SynodError('unavailable', 'no leader'));
    const id = await first.submit({ storeOutput: { prefix: Buffer.from('p/') } });
    await bench.until(() => worker.running.size > 0);
    first.master.leader?.cancel(id, 'enough');
    await bench.time.settle();
    expect(await first.job(id)).toMatchObject({ state: 'JOB_STATE_MAPPING' });
    await bench.time.advance(SECOND_US);
    expect(await first.job(id)).toMatchObject({ state: 'JOB_STATE_CANCELLED' });
  });

  it('has the logs of all workers', async () => {
    await Promise.all([bench.addWorker('w1'), bench.addWorker('w2')]);
    const jobId = await first.submit();
    const logs = first.service.GetJobLogs({ jobId }, callerNamed())[Symbol.asyncIterator]();
    for (const nodeId of ['w1', 'w2'])
      expect((await bench.answer(logs.next())).value).toMatchObject({ log: { nodeId, text: jobId } });
  });
});

describe('a worker', () => {
  it('loses its tasks at once if its process has ended', async () => {
    const dying = await bench.addWorker('w1');
    const id = await first.submit();
    dying.finish();
    dying.dead = true;
    dying.disconnect();
    const other = await bench.addWorker('w2');
    await first.runToEnd(id, () => other.finish());
    expect(await first.job(id)).toMatchObject({ ...SUCCEEDED, mapsRerun: 2, counters: { tasks: 5 } });
  });

  it('keeps its tasks if only its stream breaks', async () => {
    const worker = await bench.addWorker('w1');
    const id = await first.submit();
    worker.disconnect();
    worker.finish();
    await bench.time.advance(SECOND_US / 2);
    worker.connect(first.sessions);
    await first.runToEnd(id, () => worker.finish());
    expect(worker.orders).toHaveLength(5);
    expect(await first.job(id)).toMatchObject({ ...SUCCEEDED, machineFaults: 0 });
  });

  it('is given up after a silence, and its late output stays invisible', async () => {
    const zombie = await bench.addWorker('w1');
    const id = await first.submit({ splitBytes: 99, reducers: 1 });
    await bench.time.advance(4 * SECOND_US);
    zombie.finish();
    await bench.time.advance(4 * SECOND_US);
    expect(first.sessions.size).toBe(1);
    // The first silence of 4 s has raised the limit to 8 s.
    await bench.time.advance(4.5 * SECOND_US);
    const other = await bench.addWorker('w2');
    zombie.finish();
    other.finish();
    await bench.time.advance(SECOND_US);
    await first.runToEnd(id, () => other.finish());
    expect(readFileSync(bench.at('out/part-00000'), 'utf8')).toBe('w2');
  });

  it('that stalls again and again is given up only once, and as soon as ever after a calm time', async () => {
    const worker = await bench.addWorker('w1');
    const id = await first.submit();
    for (const seconds of [7, 7, 7, 7, 7, 7, ...new Array<number>(31).fill(1)]) {
      await bench.time.advance(seconds * SECOND_US);
      if (first.sessions.size === 0) worker.connect(first.sessions);
      else worker.send({ heartbeat: {} });
    }
    expect(await first.job(id)).toMatchObject({ machineFaults: 1 });
    await bench.time.advance(5.2 * SECOND_US);
    expect(first.sessions.size).toBe(0);
  });

  it('that is slow to reconnect again and again is given up only once', async () => {
    const worker = await bench.addWorker('w1');
    const id = await first.submit();
    for (const seconds of [1.8, 1.8, 2.5, 2.5, 2.5]) {
      worker.disconnect();
      await bench.time.advance(seconds * SECOND_US);
      worker.connect(first.sessions);
      await bench.time.settle();
    }
    expect(await first.job(id)).toMatchObject({ machineFaults: 1 });
  });

  it('is refused with a reason if it speaks another protocol', () => {
    const send = jest.fn(() => true);
    first.sessions.accept({ send, close: () => undefined }).receive({ hello: { nodeId: 'w', protocol: 1 } });
    expect(send.mock.calls).toEqual([[{ refusal: { reason: expect.stringContaining('same release') as string } }]]);
  });

  it('is refused once the registry shows that it runs a release before 0.5.0', () => {
    const [send, close] = [jest.fn(() => true), jest.fn()];
    const session = first.sessions.accept({ send, close });
    session.receive({ hello: { nodeId: 'w', protocol: FORMATS.workerSession } });
    session.receive({ heartbeat: { progress: [] } });
    expect(close).not.toHaveBeenCalled();
    first.olderWorkers.add('w');
    session.receive({ heartbeat: { progress: [] } });
    expect(send).toHaveBeenLastCalledWith({ refusal: { reason: expect.stringContaining('stop all nodes') as string } });
    expect(close).toHaveBeenCalled();
  });
});

describe('a submission', () => {
  it('is the same job when it is repeated', async () => {
    const [one, two] = await Promise.all([first.submit({}, 'r'), first.submit({}, 'r')]);
    expect([two, await first.submit({}, 'r')]).toEqual([one, one]);
  });

  it('is refused if no key has its prefix, also when it is repeated', async () => {
    const empty = new SynodError('not-found', 'no key of the store begins with "p/"');
    jest.spyOn(bench.store, 'split').mockRejectedValueOnce(empty);
    for (let tries = 0; tries < 2; tries++) await expect(first.submit({ store: {} }, 'r')).rejects.toEqual(empty);
    expect([bench.list(), bench.holds.size]).toEqual([['in'], 0]);
  });

  it('in a burst has its id in time while the store is slow, and only a few jobs at a time use the store', async () => {
    const [surveyed, opened] = [new Deferred(), new Deferred()];
    const splits = [{ split: { store: { readTs: '42' } }, bytes: 1 }];
    const split = jest.spyOn(bench.store, 'split').mockImplementation(() => surveyed.promise.then(() => splits));
    const open = jest.spyOn(bench.store, 'openOutput').mockReturnValue(opened.promise);
    const { SubmitJob } = first.service;
    jest
      .spyOn(first.service, 'SubmitJob')
      .mockImplementation((request, context) => SubmitJob(request, Object.assign(context, { remainingMs: 2_000 })));
    const specOf = (at: number) => ({ store: {}, storeOutput: { prefix: Buffer.from(`out/${at}/`) } });
    const submitted = Promise.all(Array.from({ length: 30 }, (_, at) => first.submit(specOf(at))));
    await bench.until(() => first.master.leader?.state.views().length === 30);
    await bench.time.advance(SECOND_US);
    const ids = await submitted;
    expect(split).toHaveBeenCalledTimes(STEPS_MAX);
    surveyed.resolve();
    await bench.until(() => ids.every((id) => first.master.leader?.state.plan(id) !== undefined));
    expect(await first.cancel(ids.pop()!)).toMatchObject({ state: 'JOB_STATE_CANCELLED' });
    expect(open).toHaveBeenCalledTimes(STEPS_MAX);
    opened.resolve();
    const worker = await bench.addWorker('w1');
    for (const id of ids) await first.runToEnd(id, () => worker.finish());
  });

  it('is refused if another job is writing the output or a folder above it', async () => {
    const answers = await Promise.allSettled([first.submit(), first.submit()]);
    expect(answers.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
    await expect(first.submit({ output: bench.at('out/below') })).rejects.toThrow(/is writing .*out; choose/);
  });

  it.each([
    ['missing/*', 'new/out', 'not-found', /^there is no folder .*missing\/$/],
    ['in/*.md', 'out', 'not-found', /^no file matches .*in\/\*\.md$/],
    ['in/[z-a]', 'out', 'invalid-argument', /is not a glob/],
    ['/etc/passwd', 'out', 'permission-denied', /^cannot use "\/etc\/passwd" in a job; use a path below/],
    ['in', '/etc/out', 'permission-denied', /--job-folders/],
    ['in', 'there', 'already-exists', /there exists; remove it/],
    ['in', 'in/a/out', 'failed-precondition', /^cannot create the output .*ENOTDIR/],
    ['in', '/proc/none/out', 'failed-precondition', /^cannot create the output \/proc\/none\/out/],
  ])('from %s to %s is refused as %s, and leaves nothing', async (glob, output, kind, message) => {
    mkdirSync(bench.at('there'));
    const refused = first.submit({ user, files: { glob: bench.at(glob) }, output: bench.at(output) });
    await expect(refused).rejects.toMatchObject({ kind, message: expect.stringMatching(message) as string });
    expect([bench.list(), await bench.journalKeys()]).toEqual([['in', 'there'], []]);
  });
});
