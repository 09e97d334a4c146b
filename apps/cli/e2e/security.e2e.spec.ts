import { readFileSync } from 'node:fs';
import path from 'node:path';
import { Readable } from 'node:stream';
import { CertsFolder, DAY_MS } from '@synod/certificates';
import { eventually, succeeds } from '@synod/harness';
import {
  fileDescriptors,
  jobRowKey,
  type MessageShape,
  type MethodDefinition,
  PEER_SERVICES,
  serviceDefinition,
  type ServiceName,
} from '@synod/messages';
import { prefixRange, type Service, SERVICES } from '@synod/metadata';
import { channelTls, clientTlsFiles, GrpcChannels, TlsMaterial } from '@synod/rpc';
import { silentLog } from '@synod/runtime';
import { connect, NodeClient, openClient } from '@synod/sdk';
import { type Probe, probeTable } from './security/probes';
import type { RawCaller } from './security/raw-caller';
import {
  AUTH,
  type Fixtures,
  JOBS,
  PASSWORD,
  SECRET_KEY,
  SecureCluster,
  STORAGE,
  SUSPECTS,
} from './security/secure-cluster';
import { judge } from './security/verdict';
import { Place } from './test-cluster';

type Method = MethodDefinition<MessageShape, MessageShape>;

/**
 * Names of all services in protos/. Each method of these services needs an entry in `probeTable` that lists its allowed callers, or the
 * test fails.
 */
const ALL_SERVICES = fileDescriptors().flatMap(({ services }) => services as ServiceName[]);
const CLIENT_SERVICES = ALL_SERVICES.filter((name) => !PEER_SERVICES.some((peer) => peer === name));
const methodsOf = (name: ServiceName) => Object.entries<Method>(serviceDefinition(name));
const HEALTH = serviceDefinition('grpc.health.v1.Health').Check as Method;

let place: Place;
let cluster: SecureCluster;
let fixtures: Fixtures;
let table: Partial<Record<string, { at: string; methods: Partial<Record<string, readonly Probe[]>> }>>;

beforeAll(async () => {
  place = await Place.find();
  cluster = await SecureCluster.start(place);
  fixtures = await cluster.populate();
  table = probeTable(fixtures);
});
afterAll(async () => {
  await cluster.stop();
  await place.remove();
});

async function attempt(caller: RawCaller, port: number, method: Method, request: unknown = {}) {
  const judged = judge(await caller.call(port, method, method.requestSerialize(request)), method.responseDeserialize);
  cluster.errorTexts.push(judged.text);
  return judged;
}

/**
 * Sends one test request once as each test caller. Returns one line of text for each caller that did not get the expected verdict
 * (`admitted` or `refused`).
 */
async function violations(node: Service, method: Method, probe: Probe): Promise<string[]> {
  const { request } = probe;
  const admits = probe.admitsAt?.[node] ?? probe.admits;
  const found: string[] = [];
  for (const name of SUSPECTS) {
    const { verdict, text } = await attempt(cluster.callers[name], cluster.portsOf(node).client, method, request);
    if (verdict !== (admits.includes(name) ? 'admitted' : 'refused')) found.push(`${name} was ${verdict}: ${text}`);
  }
  return found;
}

const serves = (node: Service, name: ServiceName): boolean =>
  [node, 'every node', ...(node === 'consensus' ? [] : ['every node but consensus'])].includes(table[name]?.at ?? '');

describe('every method of a secure cluster', () => {
  it.each(CLIENT_SERVICES)('%s admits only its own callers', async (name) => {
    const found: string[] = [];
    for (const [methodName, method] of methodsOf(name)) {
      const probes = table[name]?.methods[methodName] ?? [];
      if (probes.length === 0) found.push(`${methodName} has no probe`);
      for (const node of SERVICES.filter((each) => serves(each, name))) {
        for (const [index, probe] of probes.entries()) {
          found.push(...(await violations(node, method, probe)).map((line) => `${methodName}[${index}]: ${line}`));
        }
      }
    }
    expect(found).toEqual([]);
  });

  it.each([
    ['synod.storage.v1.Storage', 'synod.storage.v1.Request.'],
    ['synod.txn.v1.TransactionCoordinator', 'synod.txn.v1.Request.'],
    ['synod.consensus.v1.KvStream', 'synod.consensus.v1.KvRequest.'],
  ])('%s has a probe for each kind of request on its stream', (name, prefix) => {
    const fields = fileDescriptors()
      .flatMap(({ symbols }) => symbols.filter((symbol) => symbol.startsWith(prefix)))
      .map((symbol) => symbol.slice(prefix.length).replaceAll('_', ''));
    const probes = table[name]?.methods['Exchange'] as Probe<{ requests: object[] }>[];
    const probed = probes.flatMap(({ request }) => request.requests.flatMap(Object.keys));
    const kinds = fields.filter((field) => !['traceparent', 'timeoutms', 'epochs'].includes(field));
    expect(new Set(['body', ...probed.map((field) => field.toLowerCase())])).toEqual(new Set(kinds));
  });

  it.each(SERVICES)('the client port of %s serves nothing else', async (node) => {
    for (const [, method] of ALL_SERVICES.filter((name) => !serves(node, name)).flatMap(methodsOf)) {
      const { verdict } = await attempt(cluster.callers.root, cluster.portsOf(node).client, method);
      expect([method.path, verdict]).toEqual([method.path, 'unimplemented']);
    }
  });

  it.each([
    ['consensus', 'consensus'],
    ['storage-shard', 'storage'],
  ] as const)('the peer port of %s hangs up on everybody but its own role', async (node, own) => {
    const port = cluster.portsOf(node).peer ?? 0;
    const methods = [HEALTH, ...PEER_SERVICES.flatMap(methodsOf).map(([, method]) => method)];
    for (const name of [...SUSPECTS, 'consensus' as const].filter((each) => each !== own)) {
      const results = await Promise.all(methods.map((method) => attempt(cluster.callers[name], port, method)));
      expect([name, ...new Set(results.map(({ verdict }) => verdict))]).toEqual([name, 'disconnected']);
    }
    expect(await attempt(cluster.callers[own], port, HEALTH)).toMatchObject({ verdict: 'admitted' });
  });

  it('the JSON gateway shows a key to root alone', async () => {
    const request = { key: Buffer.from(SECRET_KEY).toString('base64') };
    for (const name of SUSPECTS) {
      const { status } = await cluster.callers[name].http(cluster.portsOf('consensus').client, '/v3/kv/range', request);
      expect([name, status === 200]).toEqual([name, name === 'root']);
    }
  });

  it.each(SERVICES)('%s hides its metrics from strangers and workers', async (node) => {
    const { http, client } = cluster.portsOf(node);
    const { stranger, stolenWorkerKey } = cluster.callers;
    expect(await stranger.http(http, '/healthz')).toMatchObject({ status: 200 });
    for (const port of node === 'consensus' ? [http, client] : [http]) {
      for (const caller of [stranger, stolenWorkerKey])
        expect(await caller.http(port, '/metrics')).toMatchObject({ status: 403 });
    }
  });
});

describe('a secure cluster', () => {
  const connectAs = (user: string) =>
    connect({
      endpoints: [place.endpoint],
      certsDir: cluster.certs.path,
      user,
      password: PASSWORD,
    });
  const endOf = (jobId: string) =>
    eventually('the end of the job', async () => {
      const { job } = await cluster.ask('root', 'mapreduce-master', JOBS.GetJob, { jobId });
      return /SUCCEEDED|FAILED|CANCELLED/.test(job?.state ?? '') && job;
    });

  it('hangs up on expired, future and foreign certificates at every port', async () => {
    const node = { kind: 'node', name: 'odd', role: 'storage-shard', hosts: ['127.0.0.1'] } as const;
    const day = (offset: number): Date => new Date(Date.now() + offset * DAY_MS);
    const foreign = new CertsFolder(cluster.file('foreign'));
    await foreign.create();
    const callers = {
      expired: cluster.caller(await cluster.certs.issue(node, { notBefore: day(-2), notAfter: day(-1) })),
      future: cluster.caller(await cluster.certs.issue(node, { notBefore: day(1), notAfter: day(2) })),
      foreignNode: cluster.caller(await foreign.issue(node)),
      foreignRoot: cluster.caller(await foreign.issue({ kind: 'user', name: 'root' })),
    };
    for (const [name, caller] of Object.entries(callers)) {
      for (const { client, peer = client, http } of SERVICES.map((service) => cluster.portsOf(service))) {
        for (const port of new Set([client, peer])) {
          expect([name, port, (await attempt(caller, port, HEALTH)).verdict]).toEqual([name, port, 'disconnected']);
        }
        expect([name, http, await succeeds(caller.http(http, '/healthz'))]).toEqual([name, http, false]);
      }
    }
  });

  it('refuses an existing and a missing key or user in the same words', async () => {
    const get = (key: string) =>
      cluster.ask('ann', 'storage-shard', STORAGE.Get, { key: Buffer.from(key) }).catch(String);
    // The refusal repeats the key that the caller has sent, and nothing else differs.
    expect(await get(SECRET_KEY)).toBe(((await get('vault/none')) as string).replace('vault/none', SECRET_KEY));
    const logIn = (name: string) =>
      cluster.ask('stranger', 'consensus', AUTH.Authenticate, { name, password: `${PASSWORD}?` }).catch(String);
    expect(await logIn('ann')).toBe(await logIn('absent'));
    expect(await logIn('root')).toBe(await logIn('absent'));
  });

  it('lets a user log in during a flood of wrong passwords, and logs few of them', async () => {
    const logIn = (caller: 'stranger' | 'ann', password: string) =>
      succeeds(cluster.ask(caller, 'consensus', AUTH.Authenticate, { name: 'ann', password }));
    const guesses = Array.from({ length: 500 }, (_, index) => logIn('stranger', `${PASSWORD}${index}`));
    await Promise.race(guesses);
    expect(await logIn('ann', PASSWORD)).toBe(true);
    expect(await Promise.all(guesses)).not.toContain(true);
    expect(cluster.logs().match(/"kind":"login"/g)?.length).toBeLessThan(guesses.length / 4);
  });

  it('shows root the log and the settings of every node, without secrets', async () => {
    const tls = clientTlsFiles(cluster.certs.path, 'root');
    const client = await openClient({ endpoints: [place.endpoint], tls });
    const material = new TlsMaterial(tls, silentLog);
    const channels = new GrpcChannels({}, channelTls(material));
    try {
      const { nodes } = await client.store.status();
      const inside = new NodeClient({ channels, secure: true, nodes: () => nodes });
      for (const service of SERVICES) {
        const node = nodes.find(({ nodeId }) => nodeId === `${service}-1`);
        if (node === undefined) throw new Error(`${service}-1 is not registered`);
        const [log, { settings }] = [await inside.log(node), await inside.settings(node)];
        expect(log.map(({ message }) => message)).toContain('listening');
        expect(settings).toMatchObject({ nodeId: node.nodeId });
        cluster.errorTexts.push(JSON.stringify([log, settings]));
      }
      const [storage] = nodes.filter(({ service }) => service === 'storage-shard');
      const posing = { service: 'txn-coordinator', nodeId: 'posing', address: storage?.address ?? '' } as const;
      await expect(inside.log(posing)).rejects.toMatchObject({ kind: 'unavailable' });
    } finally {
      await client.close();
      channels.close();
      material.close();
    }
  });

  it('refuses a scan that leaves the granted prefix', async () => {
    const client = await connectAs('ann');
    try {
      expect(await client.kv.entries({ prefix: 'ann/' }).toArray()).toHaveLength(1);
      await expect(client.kv.entries({ start: 'ann/', end: 'z' }).toArray()).rejects.toMatchObject({
        kind: 'permission-denied',
      });
    } finally {
      await client.close();
    }
  });

  it('merges the surplus ranges of a transaction only within a granted prefix', async () => {
    // The two shelves share more bytes than the ranges below `lee/` do, so they would merge first.
    const shelves = ['shelves/of/lee/1/', 'shelves/of/lee/2/'];
    const granted = ['lee/', ...shelves].map((prefix) => Buffer.from(prefix));
    await cluster.addUser(
      'lee',
      granted.map((prefix) => ({ kind: 'store', prefix, use: 'read-write' })),
    );
    await using lee = await connectAs('lee');
    await lee.transaction(async (tx) => {
      const prefixes = [...shelves, ...Array.from({ length: 120 }, (_, at) => `lee/${at}/`)];
      await Promise.all(prefixes.map((prefix) => tx.entries({ prefix }).toArray()));
      tx.put('lee/done', 'yes');
    });
    expect(await lee.kv.get('lee/done')).toBe('yes');
  });

  it('stops serving the open stream of a removed user', async () => {
    await cluster.addUser('eve', [{ kind: 'store', prefix: Buffer.from('eve/'), use: 'read-write' }]);
    const client = await connectAs('eve');
    try {
      await client.kv.put('eve/1', 'before');
      await cluster.ask('root', 'consensus', AUTH.UserDelete, { name: 'eve' });
      await eventually('a refusal', async () => !(await succeeds(client.kv.get('eve/1'))));
      await expect(client.kv.put('eve/1', 'after')).rejects.toMatchObject({ kind: 'unauthenticated' });
    } finally {
      await client.close();
    }
  });

  it('ends the waits, the silent streams and the lock of a user who loses a role', async () => {
    const token = await cluster.addUser('kim', [{ kind: 'store', prefix: Buffer.from('kim/'), use: 'read' }]);
    await cluster.ask('root', 'consensus', AUTH.UserGrantRole, { user: 'kim', role: 'root' });
    await using kim = await connectAs('kim');
    const material = new TlsMaterial(clientTlsFiles(cluster.certs.path), silentLog);
    const channels = new GrpcChannels({}, channelTls(material));
    const at = (service: Service): string => `127.0.0.1:${cluster.portsOf(service).client}`;
    const options = { metadata: { token }, deadlineMs: 50_000 };
    const { Take, GetResult } = serviceDefinition('synod.store.v1.Store');
    const { Campaign, Observe } = serviceDefinition('v3electionpb.Election');
    const { Lock } = serviceDefinition('v3lockpb.Lock');
    const name = Buffer.from('till');
    const ended: Record<string, unknown> = {};
    const waitFor = (what: string, call: Promise<unknown>): void =>
      void call.then(
        () => (ended[what] = 'answered'),
        ({ kind }: { kind: string }) => (ended[what] = kind),
      );
    const listenTo = async (what: string, stream: AsyncIterable<unknown>): Promise<void> => {
      const responses = stream[Symbol.asyncIterator]();
      await responses.next();
      waitFor(what, Readable.from({ [Symbol.asyncIterator]: () => responses }).toArray());
    };
    try {
      const held = await kim.locks.acquire('till', { ttlMs: 60_000 });
      await kim.queues.enqueue('reports', 1, { id: 'r', resultTtlMs: 60_000 });
      waitFor('Take', channels.callUnary(at('txn-coordinator'), Take, { queue: 'mail', waitMs: 40_000 }, options));
      waitFor(
        'GetResult',
        channels.callUnary(at('txn-coordinator'), GetResult, { queue: 'reports', id: 'r', waitMs: 40_000 }, options),
      );
      waitFor('Lock', channels.callUnary(at('consensus'), Lock, { name }, options));
      waitFor('Campaign', channels.callUnary(at('consensus'), Campaign, { name }, options));
      waitFor('acquire', kim.locks.acquire('till'));
      waitFor('result', kim.queues.result('reports', 'r', { timeoutMs: 40_000 }));
      waitFor('work', new Promise((_, onError) => kim.queues.work('mail', { onError }, () => undefined)));
      await listenTo('Observe', channels.callServerStream(at('consensus'), Observe, { name }, options));
      await listenTo('Watch', channels.callServerStream(at('storage-shard'), STORAGE.Watch, { prefix: name }, options));
      await listenTo(
        'WatchJob',
        channels.callServerStream(at('mapreduce-master'), JOBS.WatchJob, { jobId: fixtures.jobId }, options),
      );
      await listenTo('watch', kim.kv.watch('till', { progress: true }));
      await listenTo('live', (await kim.collection('tills', { key: ['id'] })).find({}).live({ limit: 1 }));
      const { Range } = serviceDefinition('etcdserverpb.KV');
      await eventually(
        'four places',
        async () => (await cluster.ask('root', 'consensus', Range, prefixRange(name))).count === '4',
      );
      expect(ended).toEqual({});

      await cluster.ask('root', 'consensus', AUTH.UserRevokeRole, { name: 'kim', role: 'root' });
      await eventually('the end of all calls', () => Object.keys(ended).length === 12);
      expect(Object.entries(ended).filter(([, kind]) => kind !== 'permission-denied')).toEqual([]);
      expect(held.signal.aborted).toBe(true);
    } finally {
      channels.close();
      material.close();
    }
  });

  it.each([
    ['files outside the job folders', () => __filename],
    ['private keys', () => path.join(cluster.certs.path, '*.key')],
    ['the files of a storage node', () => path.join(place.data, 'storage-shard-1')],
  ])('refuses a job over %s', async (name, glob) => {
    const spec = {
      builtIn: 'BUILT_IN_PROGRAM_WORDCOUNT',
      files: { glob: glob() },
      output: cluster.file(name),
    } as const;
    await expect(cluster.ask('ann', 'mapreduce-master', JOBS.SubmitJob, { spec })).rejects.toThrow(
      'user ann may not use',
    );
  });

  it('accepts the token of a job only until the job ends', async () => {
    const read = () => succeeds(cluster.ask('jobOfAnn', 'storage-shard', STORAGE.Get, { key: Buffer.from('ann/1') }));
    expect(await read()).toBe(true);
    cluster.releaseJob();
    expect(await endOf(fixtures.jobId)).toMatchObject({ state: 'JOB_STATE_SUCCEEDED', owner: 'ann' });
    expect(readFileSync(path.join(fixtures.output, 'part-00000'), 'utf8')).toBe('word\t1\n');
    await eventually('the end of the token', async () => !(await read()));
  });

  it('lets a job write below the prefix of its owner, and removes the rows of the job', async () => {
    const [store, storeOutput] = [{ prefix: Buffer.from('ann/1') }, { prefix: Buffer.from('ann/counts/') }];
    const spec = { builtIn: 'BUILT_IN_PROGRAM_WORDCOUNT', store, storeOutput } as const;
    const { jobId } = await cluster.ask('ann', 'mapreduce-master', JOBS.SubmitJob, { spec });
    expect(await endOf(jobId)).toMatchObject({ state: 'JOB_STATE_SUCCEEDED' });
    const scan = (prefix: Buffer) => cluster.ask('root', 'storage-shard', STORAGE.Scan, { prefix });
    expect(await scan(storeOutput.prefix)).toMatchObject({ rows: [{ key: Buffer.from('ann/counts/word') }] });
    await using root = await openClient({
      endpoints: [place.endpoint],
      tls: clientTlsFiles(cluster.certs.path, 'root'),
    });
    expect(await root.stored.kv.entries(jobRowKey(jobId)).toArray()).toEqual([]);
  });

  it('gives the lookups and the named inputs of a job the rights of its owner', async () => {
    const lookingUp = (name: string, key: string) => {
      const map = `async ({ store, emit }) => emit('found', await store.get(${JSON.stringify(key)}).catch(() => 'caught'))`;
      const bundle = Buffer.from(`exports.default = { [Symbol.for('synod.job')]: true, lookups: true, map: ${map} };`);
      const settings = JSON.stringify({ lookups: true, asynchronous: true, mapOnly: true, skippedMax: 9 });
      return { user: { name, bundle }, settings, output: cluster.file(name) };
    };
    const own = { name: 'own', store: { prefix: Buffer.from('ann/1') } };
    const run = async (spec: object) =>
      endOf((await cluster.ask('ann', 'mapreduce-master', JOBS.SubmitJob, { spec })).jobId);
    expect(await run({ ...lookingUp('allowed', 'ann/1'), inputs: [own] })).toMatchObject({ reason: '' });
    expect(readFileSync(cluster.file('allowed/part-00000'), 'utf8')).toBe('found\tword\n');
    expect(await run({ ...lookingUp('forbidden', String(SECRET_KEY)), inputs: [own] })).toMatchObject({
      state: 'JOB_STATE_FAILED',
      reason: expect.stringContaining('may not') as string,
    });
    const foreign = { name: 'foreign', store: { prefix: Buffer.from(SECRET_KEY) } };
    await expect(run({ ...lookingUp('foreign', 'ann/1'), inputs: [own, foreign] })).rejects.toThrow('user ann may not');
  });

  it('logs and counts refusals, and keeps secrets out of logs, metrics, process lists and errors', async () => {
    const pages = await Promise.all(
      SERVICES.map((node) => cluster.callers.root.http(cluster.portsOf(node).http, '/metrics')),
    );
    for (const { text } of pages) expect(text).toMatch(/^synod_refus\w+\{.*\} [1-9]/m);
    const places = {
      logs: cluster.logs() + cluster.up.stdout + cluster.up.stderr,
      metrics: pages.map(({ text }) => text).join(''),
      processes: cluster.processesOfJob,
      errors: cluster.errorTexts.join('\n'),
    };
    expect(places.logs).toContain('refused a caller');
    expect(places.logs).toMatch(/^(?=.*audit)(?=.*UserDelete)(?=.*root)(?=.*"eve")/m);
    expect(places.processes).toContain('executor-main');
    for (const [name, text] of Object.entries(places)) {
      expect([name, cluster.secrets.filter((secret) => text.includes(secret))]).toEqual([name, []]);
    }
  });
});
