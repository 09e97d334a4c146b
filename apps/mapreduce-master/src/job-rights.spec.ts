import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Readable } from 'node:stream';
import { type Right, Rights, SecureGuard, type User } from '@synod/access';
import { jobTokenCodec, jobTokenKey } from '@synod/metadata';
import { ManualTime, MemoryCoordination } from '@synod/metadata/testing';
import type { CallContext } from '@synod/rpc';
import { type CertifiedNode, silentLog, systemRandom } from '@synod/runtime';
import { clientService } from './client-service';
import { JobFolders } from './job-folders';
import { JobToken } from './job-token';
import { MasterNode } from './master-node';
import { acceptCertifiedWorker } from './worker-service';

const SECOND_US = 1_000_000;
const SUBMITTER: Right[] = [{ kind: 'jobs' }, { kind: 'store', prefix: Buffer.from('docs/'), use: 'read' }];

let folder: string;
let time: ManualTime;
let coordination: MemoryCoordination;
let users: Map<string, Right[]>;
/** Tokens with which the master has read the store. */
let readers: string[];
let node: MasterNode;
let service: Required<ReturnType<typeof clientService>>;

function userNamed(name: string, job?: string): User | undefined {
  const rights = users.get(name);
  return rights && { kind: 'user', name, rights: new Rights(rights), job };
}

async function holderOf(token = ''): Promise<User | undefined> {
  const [entry] = (await coordination.range(jobTokenKey(token))).entries;
  const record = entry && jobTokenCodec.decode(entry);
  return record && userNamed(record.user, record.job);
}

beforeEach(() => {
  folder = mkdtempSync(path.join(tmpdir(), 'synod-job-rights-'));
  time = new ManualTime();
  const ports = { clock: time, timers: time, random: systemRandom, log: silentLog };
  coordination = new MemoryCoordination();
  users = new Map(Object.entries({ ann: SUBMITTER, bob: SUBMITTER, olga: [{ kind: 'operate' }] }));
  readers = [];
  const guard = new SecureGuard({
    clock: time,
    refused: () => undefined,
    resolve: async (given) => ('token' in given ? await holderOf(given.token) : userNamed(given.certifiedUser)),
  });
  node = new MasterNode({
    ...ports,
    store: {
      openSnapshot: () => Promise.resolve(7n),
      hold: (ts) => ({ ts, release: () => undefined }),
      rows: ({ prefix }, token = '') => {
        readers.push(token);
        return Readable.from([{ key: prefix, value: Buffer.from('words') }]);
      },
    },
    createToken: (user, job) => new JobToken({ ...ports, coordination, guard }, { user, job }),
    notes: folder,
    times: { heartbeatMs: 500, sessionTimeoutMs: 5_000 },
    fault: (error) => {
      throw error;
    },
  });
  const folders = new JobFolders([folder], undefined);
  service = clientService({ node, clock: time, guard, folders }) as typeof service;
});
afterEach(async () => {
  await node.stop();
  rmSync(folder, { recursive: true, force: true });
});

const as = (commonName: string) =>
  ({ commonName, peer: '10.0.0.1:1', signal: new AbortController().signal }) as CallContext;

async function submit(user: string, prefix = 'docs/', output = path.join(folder, user)): Promise<{ jobId: string }> {
  const program = {
    program: 'builtIn',
    builtIn: 'BUILT_IN_PROGRAM_WORDCOUNT',
    reducers: 0,
    splitBytes: '0',
    storeOutput: null,
    settings: '',
  } as const;
  const spec = { ...program, input: 'store', store: { prefix: Buffer.from(prefix) }, output } as const;
  const { jobId = '' } = await service.SubmitJob({ requestId: 'same', spec }, as(user));
  await time.settle();
  return { jobId };
}

describe('the master of a secure cluster', () => {
  it('refuses an input or output beyond the rights of the submitter, and touches nothing', async () => {
    await expect(submit('ann', 'doc')).rejects.toMatchObject({ kind: 'permission-denied' });
    await expect(submit('ann', 'docs/', `${folder}-not`)).rejects.toMatchObject({ kind: 'permission-denied' });
    expect([readers, readdirSync(folder)]).toEqual([[], []]);
  });

  it('lists for each user their own jobs, even if request ids collide', async () => {
    await submit('ann');
    await submit('bob');
    const owners = async (user: string) => (await service.ListJobs({}, as(user))).jobs?.map(({ owner }) => owner);
    expect(await Promise.all(['ann', 'bob', 'olga'].map(owners))).toEqual([['ann'], ['bob'], ['ann', 'bob']]);
  });

  it('treats the job of another user as unknown, except for an operator', async () => {
    const job = await submit('ann');
    const unknown = { kind: 'not-found' };
    await expect(service.GetJob({ ...job, withTasks: false, withSkipped: false }, as('bob'))).rejects.toMatchObject(
      unknown,
    );
    await expect(service.WatchJob(job, as('bob'))[Symbol.asyncIterator]().next()).rejects.toMatchObject(unknown);
    await expect(service.CancelJob(job, as('bob'))).rejects.toMatchObject(unknown);
    expect(await service.CancelJob(job, as('olga'))).toMatchObject({ job: { reason: 'cancelled by user olga' } });
  });

  it('ends the watch of a user who is no longer an operator', async () => {
    const job = await submit('ann');
    const watch = service.WatchJob(job, as('olga'))[Symbol.asyncIterator]();
    await watch.next();
    users.set('olga', SUBMITTER);
    await time.advance(11 * SECOND_US);
    await service.CancelJob(job, as('ann'));
    await expect(watch.next()).rejects.toMatchObject({ kind: 'permission-denied' });
  });

  it('cancels the jobs of a removed user, and ends their watch', async () => {
    const job = await submit('ann');
    const watch = service.WatchJob(job, as('ann'))[Symbol.asyncIterator]();
    await watch.next();
    users.delete('ann');
    await time.advance(3 * SECOND_US);
    expect(node.find(job.jobId).outcome).toMatchObject({ kind: 'cancelled' });
    await expect(watch.next()).rejects.toMatchObject({ kind: 'unauthenticated' });
  });

  it.each<[CertifiedNode | undefined, number]>([
    [{ role: 'mapreduce-worker', nodeId: 'w1' }, 1],
    [{ role: 'mapreduce-worker', nodeId: 'w2' }, 0],
    [{ role: 'storage-shard', nodeId: 'w1' }, 0],
    [undefined, 0],
  ])('lets only worker w1 register as w1: %j', (certified, workerCount) => {
    const connection = { send: () => true, close: () => undefined, caller: { peer: '', node: certified } };
    const session = acceptCertifiedWorker(node, { note: () => undefined }, connection);
    session.receive({
      body: 'register',
      register: {
        nodeId: 'w1',
        address: 'w1:1',
        slots: 1,
        incarnation: '',
        running: [],
        outputs: [],
        reports: [],
        jobs: [],
      },
    });
    expect(node.workers()).toHaveLength(workerCount);
  });
});

describe('the token of a job', () => {
  it('stands for the submitter for as long as the job runs', async () => {
    const job = await submit('ann');
    expect(await holderOf(readers[0])).toMatchObject({ name: 'ann', job: job.jobId });
    await service.CancelJob(job, as('ann'));
    await time.settle();
    expect(await holderOf(readers[0])).toBeUndefined();
  });

  it('has a lease that the master renews only while the job runs', async () => {
    const renewals = jest.spyOn(coordination, 'keepLeaseAlive');
    const job = await submit('ann');
    await time.advance(5 * SECOND_US);
    expect(renewals).toHaveBeenCalledTimes(2);
    await service.CancelJob(job, as('ann'));
    await time.advance(5 * SECOND_US);
    expect(renewals).toHaveBeenCalledTimes(2);
  });
});
