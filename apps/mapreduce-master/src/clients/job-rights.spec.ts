import { type Right, Rights, SecureGuard, type User } from '@synod/access';
import { collectionPrefix, Namespace } from '@synod/messages';
import {
  DEFAULT_SETTINGS,
  jobKeys,
  jobTokenCodec,
  jobTokenKey,
  jobTokensPrefix,
  prefixRange,
  setFence,
  settingsCodec,
  settingsKey,
  STORE_VERSION,
} from '@synod/metadata';
import { type CertifiedNode, SynodError } from '@synod/runtime';
import { type BenchMaster, callerNamed, MasterBench, SECOND_US } from '../testing/master-bench';
import { aStage, submitPipeline } from '../testing/pipeline-specs';
import { PROTOCOL_VERSION } from '../workers/session-protocol';
import { acceptCertifiedWorker } from '../worker-service';

const prefix = Buffer.from('docs/');
const SUBMITTER: Right[] = [{ kind: 'jobs' }, { kind: 'store', prefix, use: 'read' }];
const READING_OPERATOR: Right[] = [
  { kind: 'jobs' },
  { kind: 'operate' },
  { kind: 'store', prefix: Buffer.alloc(0), use: 'read' },
];
const DENIED = { kind: 'permission-denied' };

let bench: MasterBench;
let leader: BenchMaster;
let users: Map<string, Right[]>;

function userNamed(name: string, job?: string): User | undefined {
  if (name === 'root') return { kind: 'user', name, rights: Rights.ALL, job };
  const rights = users.get(name);
  return rights && { kind: 'user', name, rights: new Rights(rights), job };
}

function holderOf(token = ''): User | undefined {
  const entry = bench.coordination.get(jobTokenKey(token));
  const record = entry && jobTokenCodec.decode(entry);
  return record && userNamed(record.user, record.job);
}

beforeEach(async () => {
  bench = new MasterBench();
  users = new Map(Object.entries({ ann: SUBMITTER, bob: SUBMITTER, olga: [...SUBMITTER, { kind: 'operate' }] }));
  bench.guard = new SecureGuard({
    clock: bench.time,
    timers: bench.time,
    refused: () => undefined,
    resolve: (given) => Promise.resolve('token' in given ? holderOf(given.token) : userNamed(given.certifiedUser)),
  });
  leader = await bench.addMaster('master1');
});
afterEach(() => bench.close());

const submit = (user: string, change = {}) =>
  leader.submit({ store: { prefix }, output: bench.at(user), ...change }, 'same', user);

describe('the master of a secure cluster', () => {
  it('refuses an input or output beyond the rights of the submitter, and touches nothing', async () => {
    await expect(submit('ann', { store: { prefix: Buffer.from('doc') } })).rejects.toMatchObject(DENIED);
    await expect(submit('ann', { output: `${bench.folder}-not` })).rejects.toMatchObject(DENIED);
    await expect(submit('ann', { output: '', storeOutput: { prefix } })).rejects.toMatchObject(DENIED);
    expect([await bench.journalKeys(), bench.list()]).toEqual([[], ['in']]);
  });

  it('lets a job write a collection only with the rights to read and to write it', async () => {
    const settings = '{"outputCollection":{"collection":"totals"}}';
    const submitWith = (use: 'read' | 'write' | 'read-write'): Promise<string> => {
      users.set(use, [...SUBMITTER, { kind: 'store', prefix: collectionPrefix('totals'), use }]);
      return submit(use, { user: { name: 'job', bundle: Buffer.from('code') }, output: '', settings });
    };
    await expect(submitWith('read')).rejects.toThrow('may not write the collection "totals"');
    await expect(submitWith('write')).rejects.toThrow('may not read the collection "totals"');
    expect(await leader.job(await submitWith('read-write'), 'read-write')).toMatchObject({
      output: 'collection:totals',
    });
  });

  it('lets a job write a prefix without the right to read it only if the job merges', async () => {
    const storeOutput = { prefix: Buffer.from('drop/') };
    users.set('ann', [...SUBMITTER, { kind: 'store', ...storeOutput, use: 'write' }]);
    await expect(submit('ann', { output: '', storeOutput })).rejects.toThrow('may not read');
    await submit('ann', { output: '', storeOutput, merge: true });
  });

  it('lets a job replace a prefix only with the rights to read and to write all of it', async () => {
    const storeOutput = { prefix: Buffer.from('report/') };
    const replaceWith = (use: 'read' | 'write' | 'read-write', granted: string): Promise<string> => {
      const user = `user${users.size}`;
      users.set(user, [...SUBMITTER, { kind: 'store', prefix: Buffer.from(granted), use }]);
      return submit(user, { output: '', storeOutput, settings: '{"replace":true}' });
    };
    await expect(replaceWith('read', 'report/')).rejects.toMatchObject(DENIED);
    await expect(replaceWith('write', 'report/')).rejects.toMatchObject(DENIED);
    await expect(replaceWith('read-write', 'report/ann/')).rejects.toMatchObject(DENIED);
    await replaceWith('read-write', 'report/');
  });

  it('refuses a prefix that has keys once the job has its token', async () => {
    const storeOutput = { prefix: Buffer.from('out/') };
    users.set('ann', [...SUBMITTER, { kind: 'store', ...storeOutput, use: 'read-write' }]);
    jest.spyOn(bench.store, 'openOutput').mockRejectedValue(new SynodError('already-exists', 'it has keys'));
    await expect(submit('ann', { output: '', storeOutput })).rejects.toMatchObject({
      kind: 'already-exists',
      details: { reason: 'output-exists' },
    });
  });

  it('lists for each user their own jobs, even if request ids collide', async () => {
    await submit('ann');
    await submit('bob');
    const owners = async (user: string) =>
      (await leader.service.ListJobs({ limit: 0, fromMs: '0' }, callerNamed(user))).jobs?.map(({ owner }) => owner);
    expect(await Promise.all(['ann', 'bob', 'olga'].map(owners))).toEqual([['ann'], ['bob'], ['ann', 'bob']]);
  });

  it('lists jobs in pages, and keeps the jobs of one millisecond together', async () => {
    await submit('ann');
    await submit('bob');
    await bench.time.advance(5_000);
    await submit('olga');
    const page = (fromMs: unknown) =>
      leader.service.ListJobs({ limit: 1, fromMs: String(fromMs) }, callerNamed('olga'));
    const first = await page(0);
    expect(first.jobs).toMatchObject([{ owner: 'ann' }, { owner: 'bob' }]);
    expect(await page(first.nextMs)).toMatchObject({ jobs: [{ owner: 'olga' }], nextMs: 0 });
  });

  it('treats the job of another user as unknown, except for an operator', async () => {
    const jobId = await submit('ann');
    const unknown = { kind: 'not-found' };
    const logs = leader.service.GetJobLogs({ jobId }, callerNamed('bob'))[Symbol.asyncIterator]();
    await expect(logs.next()).rejects.toMatchObject(unknown);
    await expect(leader.job(jobId, 'bob')).rejects.toMatchObject(unknown);
    await expect(leader.watch(jobId, 'bob').next()).rejects.toMatchObject(unknown);
    await expect(leader.cancel(jobId, 'bob')).rejects.toMatchObject(unknown);
    expect(await leader.cancel(jobId, 'olga')).toMatchObject({ reason: 'cancelled by user olga' });
  });

  it("shows the logs of another user's job only to an operator who may read all keys", async () => {
    const jobId = await submit('ann');
    users.set('rita', READING_OPERATOR);
    const logsFor = (user: string) =>
      leader.service.GetJobLogs({ jobId }, callerNamed(user))[Symbol.asyncIterator]().next();
    await expect(logsFor('olga')).rejects.toThrow('may quote the input');
    for (const user of ['ann', 'rita']) expect(await logsFor(user)).toMatchObject({ done: true });
  });

  it('lets not even an operator retry the job of another user', async () => {
    const jobId = await submit('ann');
    await leader.cancel(jobId, 'ann');
    await expect(
      leader.service.RetryJob({ jobId, requestId: '', merge: false }, callerNamed('olga')),
    ).rejects.toMatchObject(DENIED);
  });

  it('sends users from a standby to the leader', async () => {
    const standby = await bench.addMaster('master2');
    await expect(standby.job('any', 'ann')).rejects.toMatchObject({ kind: 'not-leader', details: { hint: 'master1' } });
  });

  it('ends the watch of a user who is no longer an operator', async () => {
    const id = await submit('ann');
    const watch = leader.watch(id, 'olga');
    await watch.next();
    users.set('olga', SUBMITTER);
    await bench.time.advance(11 * SECOND_US);
    await leader.cancel(id, 'ann');
    await expect(watch.next()).rejects.toMatchObject(DENIED);
  });

  it("ends a former operator's silent stream of another user's logs, but not of their own", async () => {
    jest.spyOn(leader.sessions, 'logsOf').mockImplementation(async function* () {
      yield await new Promise<never>(() => undefined);
    });
    users.set('olga', READING_OPERATOR);
    const calls = [await submit('ann'), await submit('olga')].map((jobId) => {
      const context = callerNamed('olga');
      void leader.service.GetJobLogs({ jobId }, context)[Symbol.asyncIterator]().next();
      return context;
    });
    await bench.time.advance(SECOND_US);
    users.set('olga', SUBMITTER);
    await bench.time.advance(2 * SECOND_US);
    expect(calls.map(({ signal }): unknown => signal.reason)).toMatchObject([DENIED, undefined]);
  });

  it('cancels the jobs of a removed user, and ends their watch', async () => {
    const id = await submit('ann');
    const watch = leader.watch(id, 'ann');
    await watch.next();
    users.delete('ann');
    await bench.time.advance(3 * SECOND_US);
    await leader.runToEnd(id);
    expect(await leader.job(id, 'olga')).toMatchObject({ state: 'JOB_STATE_CANCELLED' });
    await expect(watch.next()).rejects.toMatchObject({ kind: 'unauthenticated' });
  });

  it.each<[CertifiedNode | undefined, number]>([
    [{ role: 'mapreduce-worker', nodeId: 'w1' }, 1],
    [{ role: 'mapreduce-worker', nodeId: 'w2' }, 0],
    [{ role: 'storage-shard', nodeId: 'w1' }, 0],
    [undefined, 0],
  ])('lets only worker w1 register as w1: %j', (certified, workerCount) => {
    const connection = { send: () => true, close: () => undefined, caller: { peer: '', node: certified } };
    const session = acceptCertifiedWorker(leader.sessions, { note: () => undefined }, connection);
    session.receive({ hello: { nodeId: certified?.nodeId ?? 'w1', protocol: PROTOCOL_VERSION } });
    const idle = { running: [], outputs: [], reports: [], jobs: [] };
    session.receive({ register: { nodeId: 'w1', incarnation: 'i', address: 'w1:1', slots: 1, ...idle } });
    expect(leader.master.leader?.state.workers()).toHaveLength(workerCount);
  });
});

it('the token of a job survives an outage of all masters, and ends with the job', async () => {
  const worker = await bench.addWorker('w1');
  const job = await submit('ann');
  const token = worker.orders[0]?.program?.token;
  await leader.kill();
  for (const lease of bench.coordination.liveLeases) bench.coordination.expire(lease);
  expect(holderOf(token)).toMatchObject({ name: 'ann', job });
  await (await bench.addMaster('master2')).runToEnd(job, () => worker.finish());
  expect(worker.orders.map(({ program }) => program?.token)).toEqual([token, token, token]);
  expect(holderOf(token)).toBeUndefined();
});

it('the next leader revokes a token whose job never reached the journal', async () => {
  bench.coordination.put(jobTokenKey('job:orphan'), jobTokenCodec.encode({ user: 'ann', job: 'lost' }));
  await leader.kill();
  await bench.addMaster('master1');
  expect(holderOf('job:orphan')).toBeUndefined();
});

describe('the count of running jobs', () => {
  const SHOP = Namespace.of('shop').keys.bytes;
  const IN_SHOP = { settings: '{"namespace":"shop"}', store: { prefix: SHOP } };
  const OWNER: Right = { kind: 'store', prefix: SHOP, use: 'read-write' };
  const countFor = async (user: string, namespace = 'shop') =>
    leader.service.CountRunningJobs({ namespace }, callerNamed(user));

  beforeEach(() => void users.set('tess', [OWNER]).set('ann', [...SUBMITTER, OWNER]));

  it('includes a job that the caller may not see, without its id, until the job ends', async () => {
    const { bytes } = Namespace.of('shop2').keys;
    users.set('bob', [...SUBMITTER, { ...OWNER, prefix: bytes }]);
    await submit('bob', { settings: '{"namespace":"shop2"}', store: { prefix: bytes } });
    const jobId = await submit('ann', IN_SHOP);
    expect(await countFor('ann')).toEqual({ count: 1, jobId });
    expect(await countFor('tess')).toEqual({ count: 1, jobId: '' });
    await leader.cancel(jobId, 'ann');
    expect(await countFor('tess')).toEqual({ count: 0, jobId: '' });
  });

  it('misses no job of the default namespace, because none may name the stored prefix', async () => {
    for (const spec of [{ output: '', storeOutput: { prefix: SHOP } }, { store: { prefix: SHOP } }])
      await expect(submit('ann', spec)).rejects.toThrow('is reserved for namespaces');
  });

  it('stays zero behind a fence, which refuses new jobs until it is lifted', async () => {
    const value = settingsCodec.encode({ ...DEFAULT_SETTINGS, storeVersion: STORE_VERSION });
    const success = [{ kind: 'put', key: settingsKey(), value }] as const;
    await bench.coordination.transaction({ compare: [], success, failure: [] });
    await setFence(bench.coordination, 'shop', 'raised');
    await expect(submit('ann', IN_SHOP)).rejects.toMatchObject({ details: { reason: 'namespace-dropping' } });
    expect(await countFor('tess')).toMatchObject({ count: 0 });
    await setFence(bench.coordination, 'shop', 'lifted');
    await submit('ann', IN_SHOP);
  });

  it('needs a namespace, and the right to write it', async () => {
    await expect(countFor('tess', '')).rejects.toMatchObject({ kind: 'invalid-argument' });
    await expect(countFor('tess', 'shop2')).rejects.toMatchObject(DENIED);
  });

  it('is refused by a master that cannot confirm its lead', async () => {
    leader.connected = false;
    await expect(countFor('tess')).rejects.toMatchObject({ kind: 'unavailable' });
  });

  it('agrees with the keys under jobKeys.running, which clients read without a master', async () => {
    const { key, rangeEnd } = prefixRange(jobKeys.running);
    const jobId = await submit('ann', IN_SHOP);
    expect((await bench.coordination.range(key, rangeEnd)).entries).not.toEqual([]);
    await leader.cancel(jobId, 'ann');
    await bench.time.advance(SECOND_US);
    expect((await bench.coordination.range(key, rangeEnd)).entries).toEqual([]);
  });
});

describe('a pipeline in a secure cluster', () => {
  const docs = { store: { prefix } };
  const tokens = async (): Promise<number> => {
    const { key, rangeEnd } = prefixRange(jobTokensPrefix());
    return (await bench.coordination.range(key, rangeEnd)).entries.length;
  };
  const submitAs = (user: string, input = docs, output: object = { output: bench.at('out') }) =>
    submitPipeline(leader, [aStage('a', [docs]), aStage('b', ['a', input], output)], { user });

  it('is refused if its last stage goes beyond the rights of the submitter', async () => {
    await expect(submitAs('ann', { store: { prefix: Buffer.from('secret/') } })).rejects.toMatchObject(DENIED);
    await expect(submitAs('ann', docs, { outputPrefix: 'docs/' })).rejects.toMatchObject(DENIED);
    expect(await bench.journalKeys()).toEqual([]);
  });

  it('is hidden from other users with its stages, which act as its owner', async () => {
    const id = await submitAs('ann');
    const worker = await bench.addWorker('w1');
    await bench.until(() => worker.running.size === 1);
    const stage = (await leader.job(id, 'ann'))!.stages![0]!.jobId!;
    expect(holderOf(worker.orders[0]?.program?.token)).toMatchObject({ name: 'ann', job: stage });
    for (const each of [id, stage]) await expect(leader.job(each, 'bob')).rejects.toMatchObject({ kind: 'not-found' });
    await leader.runToEnd(id, () => worker.finish());
    expect(await tokens()).toBe(0);
  });

  it('ends when its owner is removed, also under the next master', async () => {
    const id = await submitAs('ann');
    const next = await bench.addMaster('master2');
    await bench.time.advance(SECOND_US);
    await leader.kill();
    await bench.time.advance(5 * SECOND_US);
    expect([await next.job(id, 'ann'), await tokens()]).toMatchObject([{ state: 'JOB_STATE_MAPPING' }, 2]);
    users.delete('ann');
    await bench.time.advance(3 * SECOND_US);
    await next.runToEnd(id);
    expect([await next.job(id, 'olga'), await tokens()]).toMatchObject([
      { state: 'JOB_STATE_CANCELLED', reason: 'the job has lost its rights: user ann was removed' },
      0,
    ]);
  });
});

it('without --code-from-users, only root runs code and pipelines, and others run built-in programs', async () => {
  await bench.close();
  const { guard } = bench;
  bench = Object.assign(new MasterBench(), { guard, codeFromUsers: false });
  leader = await bench.addMaster('master1');
  const code = { user: { name: 'job', bundle: Buffer.from('code') } };
  await expect(submit('olga', code)).rejects.toThrow(/may not run code.*--code-from-users/);
  await expect(
    submitPipeline(leader, [aStage('a', [{ store: { prefix } }], { output: bench.at('out') })], { user: 'ann' }),
  ).rejects.toThrow('may not run code');
  expect(await bench.journalKeys()).toEqual([]);
  for (const [user, change] of [
    ['root', code],
    ['ann', {}],
  ] as const)
    expect(await leader.job(await submit(user, change), user)).toMatchObject({ owner: user });
});
