import path from 'node:path';
import { serviceDefinition } from '@synod/messages';
import { formatAddress, GrpcChannels, GrpcServer, type ServiceHandlers } from '@synod/rpc';
import type { Routes } from '@synod/routing';
import {
  callWithin,
  type Channels,
  silentLog,
  SynodError,
  systemClock,
  systemRandom,
  systemTimers,
  type TokenSource,
  UNLIMITED,
} from '@synod/runtime';
import { MemoryCluster } from '@synod/store-client/testing';
import type { JobStatus } from './job-progress';
import type { JobRequest } from './job-request';
import { jobSpec } from './job-spec';
import { lastOf, Masters } from './masters';

type Handlers = ServiceHandlers<'synod.mapreduce.v1.MapReduce'>;

const cleanups: (() => Promise<void> | void)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0)) await cleanup();
});

/** Starts a MapReduce master for tests. Returns the address of the master. */
async function master(handlers: Handlers): Promise<string> {
  const server = new GrpcServer({ log: silentLog, fault: () => undefined });
  server.addService('synod.mapreduce.v1.MapReduce', handlers);
  cleanups.push(() => server.stop({ drainMs: 0 }));
  return formatAddress(await server.listen('127.0.0.1:0'));
}

function connect(addresses: readonly string[], tokens?: TokenSource): Masters {
  const channels = new GrpcChannels();
  cleanups.push(() => channels.close());
  const ports = { clock: systemClock, timers: systemTimers, random: systemRandom, channels, tokens };
  return new Masters(ports, () => addresses);
}

const client = (...addresses: string[]): Masters => connect(addresses);

/** Submits the job, and watches it to its end. */
async function run(masters: Masters, onProgress?: (progress: JobStatus) => void): Promise<JobStatus> {
  return lastOf(masters.watch(await masters.submit(request)), onProgress);
}

const request: JobRequest = { program: 'wordcount', input: 'in/*', output: 'out' };
const running = { job: { jobId: 'j', state: 'JOB_STATE_MAPPING', maps: { total: 2, completed: 1 } } } as const;
const succeeded = {
  job: { jobId: 'j', state: 'JOB_STATE_SUCCEEDED', counters: { words: '9007199254740991' } },
} as const;

describe('running a job', () => {
  it('sends absolute paths, tells the progress, and returns the finished job', async () => {
    const specs: unknown[] = [];
    const address = await master({
      SubmitJob: ({ spec }) => {
        specs.push(spec);
        return { jobId: 'j' };
      },
      WatchJob: async function* () {
        yield running;
        yield succeeded;
      },
    });
    const states: string[] = [];
    const job = await run(client(address), ({ state }) => states.push(state));
    expect(specs).toMatchObject([
      { files: { glob: path.resolve('in/*') }, output: path.resolve('out'), builtIn: 'BUILT_IN_PROGRAM_WORDCOUNT' },
    ]);
    expect(states).toEqual(['mapping', 'succeeded']);
    expect(job.counters).toEqual({ words: 9_007_199_254_740_991 });
  });

  it('logs in again whenever the master rejects the token', async () => {
    const expired = new SynodError('unauthenticated', 'expired');
    const address = await master({
      SubmitJob: (_, { token }) => (token === 't+' ? { jobId: 'j' } : Promise.reject(expired)),
      WatchJob: async function* (_, { token }) {
        yield running;
        if (token !== 't++') throw expired;
        yield succeeded;
      },
    });
    const tokens = { token: 't', renewToken: (): Promise<string> => Promise.resolve((tokens.token += '+')) };
    expect(await run(connect([address], tokens))).toMatchObject({ state: 'succeeded' });
  });

  it('reports a denial as definite only if no earlier answer was lost', async () => {
    const errors = [new SynodError('outcome-unknown', 'the answer was lost')];
    const address = await master({
      SubmitJob: () => Promise.reject(errors.pop() ?? new SynodError('permission-denied', 'no')),
    });
    await expect(client(address).submit(request)).rejects.toMatchObject({ kind: 'outcome-unknown' });
    await expect(client(address).submit(request)).rejects.toMatchObject({ kind: 'permission-denied' });
  });

  it('asks the next master if one is certain not to have taken it', async () => {
    const address = await master({
      SubmitJob: () => ({ jobId: 'j' }),
      WatchJob: async function* () {
        yield succeeded;
      },
    });
    await run(client('127.0.0.1:1', address));
  });

  it('repeats a submission at the next master under the same request id', async () => {
    const asked: string[] = [];
    const handlers: Handlers = {
      SubmitJob: ({ requestId }) => {
        if (asked.push(requestId) === 1) throw new SynodError('outcome-unknown', 'the answer was lost');
        return { jobId: 'j' };
      },
    };
    expect(await client(await master(handlers), await master(handlers)).submit(request)).toBe('j');
    expect(asked).toEqual([asked[0], asked[0]]);
  });

  it('bypasses a forwarding standby only if the leader has a known address', async () => {
    const leader = await master({ SubmitJob: () => ({ jobId: 'direct' }) });
    const standby = await master({ SubmitJob: () => ({ jobId: 'forwarded', leader }) });
    const twice = async (jobs: Masters) => [await jobs.submit(request), await jobs.submit(request)];
    expect(await twice(client(standby, leader))).toEqual(['forwarded', 'direct']);
    expect(await twice(client(standby))).toEqual(['forwarded', 'forwarded']);
  });

  it('follows the hint of a standby, and remembers the leader', async () => {
    const hint = await master({ SubmitJob: () => ({ jobId: 'j' }) });
    const SubmitJob = jest.fn(() => Promise.reject(new SynodError('not-leader', 'standby', { hint })));
    const jobs = client(await master({ SubmitJob }));
    expect([await jobs.submit(request), await jobs.submit(request)]).toEqual(['j', 'j']);
    expect(SubmitJob).toHaveBeenCalledTimes(1);
  });

  it('watches on after the stream broke', async () => {
    let watched = 0;
    const address = await master({
      SubmitJob: () => ({ jobId: 'j' }),
      WatchJob: async function* () {
        yield running;
        if (++watched === 1) throw new SynodError('unavailable', 'reset');
        yield succeeded;
      },
    });
    expect((await run(client(address))).state).toBe('succeeded');
  });

  it.each(['overloaded', 'unauthenticated'] as const)(
    'does not report a watch that is %s as a failed job',
    async (kind) => {
      const address = await master({
        SubmitJob: () => ({ jobId: 'j' }),
        WatchJob: async function* () {
          yield running;
          throw new SynodError(kind, 'no');
        },
      });
      await expect(run(client(address))).rejects.toMatchObject({ kind: 'outcome-unknown' });
    },
  );

  it('does not submit a job after the caller has given up', async () => {
    const caller = new AbortController();
    const standby = await master({
      SubmitJob: () => {
        caller.abort(new Error('given up'));
        throw new SynodError('unavailable', 'no leader');
      },
    });
    const jobs = client(standby, await master({ SubmitJob: () => ({ jobId: 'j' }) }));
    await expect(jobs.submit(request, { ...UNLIMITED, signal: caller.signal })).rejects.toThrow('given up');
  });

  it('rejects as the job failed', async () => {
    const address = await master({
      SubmitJob: () => ({ jobId: 'j' }),
      WatchJob: async function* () {
        yield { job: { state: 'JOB_STATE_FAILED', failureKind: 'not-found', reason: 'no file matches in/*' } };
      },
    });
    await expect(run(client(address))).rejects.toMatchObject({
      kind: 'not-found',
      message: 'no file matches in/*',
    });
  });

  it('refuses an output into the store without a prefix', async () => {
    const address = await master({ SubmitJob: () => ({ jobId: 'j' }) });
    await expect(client(address).submit({ ...request, output: 'store:' })).rejects.toThrow('has no prefix');
  });

  it('yields each log once if the stream breaks', async () => {
    let calls = 0;
    const address = await master({
      GetJobLogs: async function* () {
        yield { log: { attempt: 'a' } };
        if (++calls === 1) throw new SynodError('unavailable', 'deposed');
        yield { log: { attempt: 'b' } };
      },
    });
    const attempts = [];
    for await (const { attempt } of client(address).logs('j')) attempts.push(attempt);
    expect(attempts).toEqual(['a', 'b']);
  });

  it.each([{ input: '' }, { output: undefined }, { reducers: 2 ** 32 }, { splitBytes: NaN }])(
    'refuses %p without a call',
    async (wrong) => {
      await expect(client().submit({ ...request, ...wrong })).rejects.toMatchObject({ kind: 'invalid-argument' });
    },
  );
});

it('a list of jobs is fetched in pages', async () => {
  const address = await master({
    ListJobs: ({ fromMs }) => (fromMs === '0' ? { jobs: [{ jobId: 'a' }], nextMs: 7 } : { jobs: [{ jobId: fromMs }] }),
  });
  expect(await client(address).list()).toMatchObject([{ jobId: 'a' }, { jobId: '7' }]);
});

it('the working folder is not read as a glob', () => {
  const cwd = jest.spyOn(process, 'cwd').mockReturnValue('/app/[id]');
  cleanups.push(() => cwd.mockRestore());
  expect(jobSpec(request).files?.glob).toBe(String.raw`/app/\[id\]/in/*`);
});

it('a watch leaves silent masters, and finally reports that the job may still run', async () => {
  const cluster = new MemoryCluster();
  const channels = new GrpcChannels();
  const calls = jest.spyOn(channels, 'callServerStream').mockImplementation(async function* (...[, , , { signal }]) {
    yield await new Promise((_, reject) => signal?.addEventListener('abort', reject));
  });
  const failure = new Masters({ ...cluster.ports('client:0'), channels }, () => ['m:1', 'm:2'])
    .watch('j')
    .next()
    .catch((error: unknown) => error);
  expect(await cluster.time.until(failure)).toMatchObject({ kind: 'outcome-unknown' });
  expect(calls.mock.calls.slice(0, 3).map(([address]) => address)).toEqual(['m:1', 'm:2', 'm:1']);
});

describe('a wait that reaches its time limit', () => {
  /** Waits for 8 s at a master that sends an update every second, until it falls silent or refuses calls. */
  function waitAt(updateCount: number, then: 'silence' | 'refusal' = 'silence'): Promise<unknown> {
    const cluster = new MemoryCluster();
    const ports = cluster.ports('client:0');
    const { responseSerialize, responseDeserialize } = serviceDefinition('synod.mapreduce.v1.MapReduce').WatchJob;
    const update = responseDeserialize(responseSerialize({ job: { ...running.job, progress: 0.25 } }));
    let sent = 0;
    async function* callServerStream() {
      while (sent++ < updateCount) {
        yield update;
        await new Promise<void>((wake) => ports.timers.after(1_000_000, wake));
      }
      if (then === 'refusal') throw new SynodError('unavailable', 'm:1: connection refused');
      await new Promise(() => undefined);
    }
    const masters = new Masters({ ...ports, channels: { callServerStream } as unknown as Channels }, () => ['m:1']);
    const wait = lastOf(masters.watch('j', callWithin(ports.clock, 8_000_000)));
    return cluster.time.until(wait.catch((error: unknown) => error));
  }

  it('says that the job is still running, and how to go on', async () => {
    expect(await waitAt(Infinity)).toMatchObject({
      kind: 'unavailable',
      details: { reason: 'time-limit' },
      message:
        'the wait ended after 8000 ms, and job j is still running (mapping, 25%); to go on waiting, call done() again, or run "synod mr watch j"',
    });
  });

  it.each([
    [0, 'silence', /^job j may still be running; the MapReduce master did not answer in 8000 ms/],
    [5, 'silence', /^job j may still be running; the MapReduce master did not answer in the last 4000 ms: .*m:1/],
    [2, 'refusal', /^job j may still be running; the MapReduce master did not answer in the last 7000 ms: .*refused/],
  ] as const)('names a master that has sent %d updates before its %s', async (updateCount, then, message) => {
    expect(await waitAt(updateCount, then)).toMatchObject({
      kind: 'unavailable',
      details: expect.not.objectContaining({ reason: 'time-limit' }) as object,
      message: expect.stringMatching(message) as string,
    });
  });
});

it.each(['unavailable', 'overloaded', 'already-exists'] as const)(
  'a lost submission stays unknown if its repeats fail with %s',
  async (kind) => {
    const cluster = new MemoryCluster();
    const channels = new GrpcChannels();
    jest
      .spyOn(channels, 'callUnary')
      .mockRejectedValueOnce(new SynodError('outcome-unknown', 'lost'))
      .mockRejectedValue(new SynodError(kind, 'no'));
    const failure = new Masters({ ...cluster.ports('client:0'), channels }, () => ['m:1'])
      .submit(request)
      .catch((error: unknown) => error);
    expect(await cluster.time.until(failure)).toMatchObject({ kind: 'outcome-unknown' });
  },
);

it('a call that hangs at a master has the link checked, and goes on by the new route', async () => {
  const cluster = new MemoryCluster(1);
  const asked: string[] = [];
  const callUnary = (address: string): Promise<unknown> => {
    asked.push(address);
    return address === 'relayed' ? Promise.resolve({ count: 0, jobId: '' }) : new Promise(() => undefined);
  };
  let [route, changed] = ['master:1', (_: string): void => undefined];
  const routes = {
    to: () => route,
    suspect: (address: string) => {
      route = 'relayed';
      changed(address);
    },
    onChange: (listener: typeof changed) => {
      changed = listener;
      return () => undefined;
    },
  };
  const ports = {
    ...cluster.ports('app:1'),
    channels: { callUnary } as unknown as Channels,
    routes: routes as unknown as Routes,
  };
  await cluster.time.until(new Masters(ports, () => ['master:1']).countRunning(), 2_000_000);
  expect(asked).toEqual(['master:1', 'relayed']);
});

describe('a submission that a standby sends on to a silent leader', () => {
  function submitWhile(standbyLeadsAfterUs: number) {
    const cluster = new MemoryCluster();
    const ports = cluster.ports('client:0');
    const leadsAtUs = ports.clock.monotonicUs() + standbyLeadsAfterUs;
    const asked: string[] = [];
    const callUnary = (address: string, _: unknown, __: unknown, { deadlineMs }: { deadlineMs: number }) =>
      new Promise((resolve, reject) => {
        asked.push(address);
        if (address === 'silent:1')
          ports.timers.after(deadlineMs * 1_000, () => reject(new SynodError('unavailable', 'no connection')));
        else if (ports.clock.monotonicUs() >= leadsAtUs) resolve({ jobId: 'j', leader: '' });
        else reject(new SynodError('not-leader', 'standby', { hint: 'silent:1' }));
      });
    const channels = { callUnary } as unknown as Channels;
    const outcome = new Masters({ ...ports, channels }, () => ['standby:1', 'silent:1'])
      .submit(request)
      .catch((error: unknown) => error);
    return { asked, outcome: cluster.time.until(outcome, 200_000_000) };
  }

  it('returns to the standby, which has taken over meanwhile', async () => {
    expect(await submitWhile(10_000_000).outcome).toBe('j');
  });

  it('ends after a second wait if the standby never takes over', async () => {
    const { asked, outcome } = submitWhile(Infinity);
    expect(await outcome).toMatchObject({ kind: 'unavailable' });
    expect(asked).toEqual(['standby:1', 'silent:1', 'standby:1', 'silent:1']);
  });
});

it('a master that does not know replace starts no retry with it', async () => {
  const old = await master({
    GetJob: ({ jobId }) => ({ job: { jobId, state: 'JOB_STATE_FAILED' } }),
    RetryJob({ jobId }) {
      if (jobId === 'failed') return { jobId: 'next' };
      throw new SynodError('not-found', 'there is no such job', { reason: 'job-not-found' });
    },
  });
  await expect(client(old).retry('failed', UNLIMITED, { replace: true })).rejects.toThrow('0.6.0 or later');
});
