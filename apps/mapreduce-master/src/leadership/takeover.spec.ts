import { jobKeys } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import type { RemoteLeader } from '../master';
import { type BenchMaster, MasterBench, SECOND_US } from '../testing/master-bench';
import { ScriptedWorker } from '../testing/scripted-worker';

let bench: MasterBench;
let first: BenchMaster;

beforeEach(async () => {
  bench = new MasterBench();
  first = await bench.addMaster('master1');
});
afterEach(() => bench.close());

const expireLease = () => bench.coordination.expire(bench.coordination.get(jobKeys.leader)?.lease ?? 0n);

describe('a standby', () => {
  it('forwards calls to the leader', async () => {
    const standby = await bench.addMaster('master2');
    await bench.time.advance(60 * SECOND_US);
    const { value } = (await standby.watch(await standby.submit()).next()) as { value: unknown };
    expect(value).toMatchObject({ job: { master: 'master1', epoch: 1 } });
  });

  it('takes over at once from a killed leader, and only one standby wins', async () => {
    const standbys = [await bench.addMaster('master2'), await bench.addMaster('master3')];
    await first.kill();
    expect(standbys.flatMap(({ epoch }) => epoch ?? [])).toEqual([2]);
  });

  it('takes over only once if the link between the masters is cut', async () => {
    const standby = await bench.addMaster('master2');
    bench.link.abort();
    await bench.time.advance(60 * SECOND_US);
    expect([first.epoch, standby.epoch]).toEqual([undefined, 2]);
    await standby.election.stop();
    await bench.time.settle();
    expect(first.epoch).toBe(3);
  });

  it('takes over once from a leader that it has never reached', async () => {
    bench.link.abort();
    const standby = await bench.addMaster('master2');
    await bench.time.advance(9 * SECOND_US);
    expect([first.epoch, standby.epoch]).toEqual([1, undefined]);
    await bench.time.advance(60 * SECOND_US);
    expect([first.epoch, standby.epoch]).toEqual([undefined, 2]);
  });

  it('takes the lead back if its lease has expired and it cannot connect to its successor', async () => {
    const hidden = await bench.addMaster('master2');
    hidden.acceptsConnections = false;
    first.connected = false;
    expireLease();
    await bench.until(() => hidden.epoch === 2);
    first.connected = true;
    await bench.time.advance(11 * SECOND_US);
    expect([first.epoch, hidden.epoch]).toEqual([3, undefined]);
    await bench.time.advance(60 * SECOND_US);
    expect([first.epoch, hidden.epoch]).toEqual([3, undefined]);
  });

  it('names a leader that it cannot reach, and forwards no call', async () => {
    bench.link.abort();
    const standby = await bench.addMaster('master2');
    await bench.time.advance(2 * SECOND_US);
    await expect(standby.submit()).rejects.toMatchObject({ kind: 'not-leader', details: { hint: 'master1' } });
  });

  it('ends its forwarded calls, and later takes over, if a connect to the leader hangs', async () => {
    bench.link.abort();
    bench.connectsHang = true;
    const standby = await bench.addMaster('master2');
    const { ended } = (await standby.master.findLeader(new AbortController().signal)) as RemoteLeader;
    await bench.time.advance(2 * SECOND_US);
    expect([ended.aborted, standby.epoch]).toEqual([true, undefined]);
    await bench.time.advance(9 * SECOND_US);
    expect(standby.epoch).toBe(2);
  });

  it('takes over if a job waits and the workers reach only the standby', async () => {
    const standby = await bench.addMaster('master2');
    const worker = new ScriptedWorker('w1', bench.time);
    worker.connect(standby.sessions);
    await bench.time.advance(60 * SECOND_US);
    expect(first.epoch).toBe(1);
    const id = await first.submit();
    await bench.time.advance(11 * SECOND_US);
    expect([first.epoch, standby.epoch]).toEqual([undefined, 2]);
    await standby.runToEnd(id, () => worker.finish());
    expect(await standby.job(id)).toMatchObject({ state: 'JOB_STATE_SUCCEEDED' });
  });

  it('leaves the lead alone if no master has a worker', async () => {
    const standby = await bench.addMaster('master2');
    await first.submit();
    await bench.time.advance(60 * SECOND_US);
    expect([first.epoch, standby.epoch]).toEqual([1, undefined]);
  });
});

describe('a leader', () => {
  it('keeps its epoch if its lease expires and no other master takes over', async () => {
    expireLease();
    await bench.time.advance(SECOND_US);
    expect([(await bench.addMaster('master2')).epoch, first.epoch]).toEqual([undefined, 1]);
  });

  it('ends its watches if it loses the coordination store, and leads again later', async () => {
    const id = await first.submit();
    const watch = first.watch(id);
    await watch.next();
    first.connected = false;
    await bench.time.advance(SECOND_US);
    await expect(watch.next()).rejects.toMatchObject({ kind: 'unavailable' });
    first.connected = true;
    await bench.time.advance(SECOND_US);
    expect(await first.job(id)).toMatchObject({ epoch: 2, state: 'JOB_STATE_MAPPING' });
  });

  it('shows why it cannot write the journal, and then makes way for the standby', async () => {
    const standby = await bench.addMaster('master2');
    await bench.addWorker('w1');
    const id = await first.submit();
    const transaction = bench.coordination.transaction.bind(bench.coordination);
    jest
      .spyOn(bench.coordination, 'transaction')
      .mockImplementation((request) =>
        first.epoch === undefined
          ? transaction(request)
          : Promise.reject(new SynodError('permission-denied', 'no right')),
      );
    const cause = 'the journal cannot be written: no right';
    await bench.addWorker('w2');
    expect([first.master.obstacle(), (await first.job(id))?.lastFault]).toEqual([cause, `master1: ${cause}`]);
    await bench.time.advance(6 * SECOND_US);
    expect([first.epoch, standby.epoch]).toEqual([undefined, 2]);
  });

  it('can neither deny nor cancel a job after a takeover that it has not noticed', async () => {
    const older = await first.submit();
    const next = await bench.addMaster('master2');
    first.watching = false;
    expireLease();
    await bench.until(() => next.epoch === 2);
    const newer = await next.submit({ output: bench.at('newer') });
    await bench.until(() => bench.list().length === 3); // The input and two staging folders.
    const before = [bench.list(), await bench.journalKeys()];
    await expect(first.job(newer)).rejects.toMatchObject({ kind: 'unavailable' });
    await expect(first.cancel(older)).rejects.toMatchObject({ kind: 'unavailable' });
    expect([bench.list(), await bench.journalKeys()]).toEqual(before);
  });
});

describe('the next leader', () => {
  // The five transactions: submission, maps, reduces, decision, end.
  const crashes = [1, 2, 3, 4, 5].flatMap((at) => [['lost-request', at] as const, ['lost-reply', at] as const]);

  it.each(crashes)('finishes a job and repeats no task after a %s of journal transaction %d', async (fate, at) => {
    const next = await bench.addMaster('master2');
    const worker = await bench.addWorker('w1');
    let transactions = 0;
    bench.coordination.fate = (call) => {
      if (call !== 'transaction' || ++transactions !== at) return 'answered';
      void first.kill();
      return fate;
    };
    const spec = { user: { name: 'job.ts', bundle: Buffer.alloc(40_000, 'code') } };
    await first.submit(spec, 'r').catch((error: unknown) => expect(error).toMatchObject({ kind: 'outcome-unknown' }));
    await bench.until(() => {
      worker.finish();
      return next.epoch === 2 || first.master.leader?.state.views()[0]?.outcome !== undefined;
    });
    await bench.time.advance(SECOND_US); // The last transaction waits for a tick.
    expect(next.epoch).toBe(2);
    const id = await next.submit(spec, 'r');
    await next.runToEnd(id, () => worker.finish());
    expect(await next.job(id)).toMatchObject({ state: 'JOB_STATE_SUCCEEDED', counters: { tasks: 5 } });
    expect(worker.orders).toHaveLength(5);
    expect([bench.list(), bench.list('out')]).toEqual([
      ['in', 'out'],
      ['part-00000', 'part-00001'],
    ]);
    await bench.time.advance(SECOND_US);
    expect(await bench.journalKeys()).toEqual([`scheduler/ended/${id}/view`, 'scheduler/roster']);
  });

  it('finds no folder of a submission that never reached the journal', async () => {
    bench.coordination.fate = () => {
      void first.kill();
      return 'lost-request';
    };
    await expect(first.submit({ output: bench.at('new/out') })).rejects.toMatchObject({ kind: 'outcome-unknown' });
    expect(bench.list()).toEqual(['in']);
  });

  it('holds the snapshot and reserves the output of an inherited job until its end', async () => {
    const id = await first.submit({ store: {} });
    await first.kill();
    expect(bench.holds.size).toBe(0);
    const restarted = await bench.addMaster('master1');
    expect([...bench.holds]).toMatchObject([{ ts: 42n }]);
    await expect(restarted.submit()).rejects.toMatchObject({ kind: 'already-exists' });
    await restarted.cancel(id);
    expect(bench.holds.size).toBe(0);
  });
});
