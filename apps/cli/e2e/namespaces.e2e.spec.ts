// Follows the namespaces of one secure cluster through its life. The tests run in their order.
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { eventually, succeeds } from '@synod/harness';
import { serviceDefinition } from '@synod/messages';
import { clientTlsFiles } from '@synod/rpc';
import {
  type Client,
  connect,
  type ConnectOptions,
  countOf,
  dropNamespace,
  openClient,
  ref,
  type Synod,
} from '@synod/sdk';
import { Place } from './test-cluster';

const NAMES = [null, 'staging', 'staging2'] as const;
const DECLARATION = { key: ['id'], indexes: { byOwner: ['owner'] } };
const RECORDS = 300;
const JOB = `import { defineJob } from 'synod/jobs';
  export default defineJob({
    lookups: true,
    async map({ key, value, emit, store }) {
      const keys = [];
      for await (const entry of store.entries('')) if (entry.key.endsWith('owner')) keys.push(entry.key);
      if (key.endsWith('owner')) emit(key, [value, await store.get('owner'), ...keys].join(' '));
    },
  });`;
const COPY_JOB = `import { defineJob } from 'synod/jobs';
  export default defineJob({ input: { collection: 'orders' }, map: ({ data, emit }) => emit(data.id, data) });`;
const ENDLESS_JOB = `import { defineJob } from 'synod/jobs';
  export default defineJob({ map: async () => new Promise(() => setInterval(() => {}, 1000)) });`;

class Cluster {
  private readonly opened: Synod[] = [];
  private certsDir = '';

  private constructor(readonly place: Place) {}

  static async start(): Promise<Cluster> {
    const cluster = new Cluster(await Place.find());
    cluster.certsDir = (await cluster.place.start(['--single', '--shards=4', '--secure'])).certsDir ?? '';
    return cluster;
  }

  async connect(namespace: string | null, login: ConnectOptions = {}): Promise<Synod> {
    const synod = await connect({ endpoints: [this.place.endpoint], certsDir: this.certsDir, namespace, ...login });
    this.opened.push(synod);
    return synod;
  }

  open(namespace?: string): Promise<Client> {
    return openClient({ endpoints: [this.place.endpoint], tls: clientTlsFiles(this.certsDir, 'root'), namespace });
  }

  async printed(line: string | string[], expectedCode = 0, env: Record<string, string> = {}): Promise<string> {
    const options = { cwd: this.place.folder, env: { SYNOD_CERTS_DIR: this.certsDir, ...env } };
    const { code, output } = await this.place.synod(typeof line === 'string' ? line.split(' ') : line, options);
    if (code !== expectedCode) throw new Error(`${String(line)} ended with ${code}: ${output}`);
    return output;
  }

  async stop(): Promise<void> {
    await Promise.all(this.opened.map((synod) => synod.close()));
    await this.place.remove();
  }
}

let cluster: Cluster;
let root: Synod;
let staging: Synod;
let clients: Synod[];

async function fill(synod: Synod, owner: string): Promise<void> {
  await synod.kv.put('owner', owner);
  await synod.coordination.put('config/owner', owner);
  await synod.queues.enqueue('mail', owner, { id: 'first' });
  const orders = await synod.collection('orders', DECLARATION);
  await orders.insertMany(Array.from({ length: RECORDS }, (_, id) => ({ id, owner })));
}

async function expectOwn(synod: Synod, owner: string): Promise<void> {
  const entries = await synod.kv.entries().toArray();
  expect(entries.filter(({ key }) => /owner$|synod/.test(key))).toMatchObject([{ key: 'owner', value: owner }]);
  expect(await synod.coordination.list('config/')).toMatchObject([{ key: 'config/owner', value: owner }]);
  expect(await synod.queues.peek('mail')).toMatchObject([{ data: owner }]);
  expect(await synod.queues.counts('mail')).toMatchObject({ waiting: 1 });
  const orders = await synod.collection('orders');
  expect([await orders.find({ owner }).count(), await orders.find({}).count()]).toEqual([RECORDS, RECORDS]);
}

beforeAll(async () => {
  cluster = await Cluster.start();
  clients = await Promise.all(NAMES.map((name) => cluster.connect(name)));
  [root, staging] = clients as [Synod, Synod];
  await Promise.all(clients.map((synod, at) => fill(synod, String(NAMES[at]))));
});

afterAll(() => cluster.stop());

it('each namespace sees its own data, also after splits', async () => {
  await cluster.printed('shards split 0 1 --yes');
  await cluster.printed('settings --split-size 50kB');
  await eventually('a split of the collections', async () => (await root.status()).shards > 7);
  for (const [at, synod] of clients.entries()) await expectOwn(synod, String(NAMES[at]));
  expect(await cluster.printed('namespace list')).toBe('staging\nstaging2\n');
});

it('an export has no messages, and an import takes those of an older export only on request', async () => {
  expect(await cluster.printed(['kv', 'export', '', '--namespace', 'staging'])).not.toContain('synod/');
  await using admin = await cluster.open();
  const rows = await admin.stored.kv.entries('\0synod/n/staging/').toArray();
  const lines = rows.map(({ key, value }) => JSON.stringify({ key: key.replace('\0synod/n/staging/', ''), value }));
  const file = path.join(cluster.place.folder, 'older.jsonl');
  writeFileSync(file, lines.join('\n'));
  const line = ['kv', 'import', file, '--namespace', 'copy', '--replace'];
  expect(await cluster.printed(line, 1)).toContain('pass --with-queues');
  const copy = await cluster.connect('copy');
  expect(await copy.kv.get('owner')).toBeUndefined();
  await cluster.printed([...line, '--with-queues']);
  expect(await copy.queues.peek('mail')).toMatchObject([{ data: 'staging' }]);
  await cluster.printed('namespace drop copy --yes');
});

it('a lock waits only for holders in its own namespace', async () => {
  const held = [await root.locks.acquire('deploy'), await staging.locks.acquire('deploy', { timeoutMs: 0 })];
  const rival = await cluster.connect('staging');
  await expect(rival.locks.acquire('deploy', { timeoutMs: 0 })).rejects.toThrow(/^the lock "deploy" is held/);
  await Promise.all(held.map((lock) => lock.release()));
});

it('a list or a watch of coordination keys stays in its namespace', async () => {
  const watches = await Promise.all([root, staging].map(({ coordination }) => coordination.watch('\0s')));
  await staging.coordination.put('\0sa', '');
  await root.coordination.put('\0sb', '');
  const firstKeys = [];
  for (const watch of watches) {
    for await (const { entry } of watch) {
      firstKeys.push(entry.key);
      break;
    }
  }
  expect(firstKeys).toEqual(['\0sb', '\0sa']);
  expect(await root.coordination.list('\0synod-')).toEqual([]);
});

it('a job reads, looks up and writes the keys of its namespace, and only there is it listed', async () => {
  const program = path.join(cluster.place.folder, 'job.ts');
  writeFileSync(program, JOB);
  const options = { input: 'store:', output: 'store:out/', requestId: 'same' };
  for (const [at, synod] of [root, staging].entries()) {
    const job = await synod.jobs.run(program, options);
    await job.done();
    const owner = String(NAMES[at]);
    expect(await synod.kv.entries('out/').toArray()).toMatchObject([
      { key: 'out/owner', value: `${owner} ${owner} owner` },
    ]);
    expect(await synod.jobs.list()).toMatchObject([{ id: job.id, output: 'store:out/' }]);
    await synod.kv.deleteRange('out/');
  }
});

it('a job copies a query into a collection of its namespace', async () => {
  const program = path.join(cluster.place.folder, 'copy.ts');
  writeFileSync(program, COPY_JOB);
  const copies = await staging.collection('copies', { key: ['id'] });
  const input = { collection: 'orders', where: { owner: 'staging' } };
  await (await staging.jobs.run(program, { input, output: 'collection:copies' })).done();
  expect(await copies.find({}).count()).toBe(RECORDS);
  expect((await root.collections()).map(({ name }) => name)).toEqual(['orders']);
});

it('the command line takes the namespace from its flag or from the environment', async () => {
  expect(await cluster.printed('kv get owner --namespace staging')).toBe('staging');
  expect(await cluster.printed('kv get owner', 0, { SYNOD_NAMESPACE: 'staging2' })).toBe('staging2');
  expect(await cluster.printed('kv get owner', 2, { SYNOD_NAMESPACE: '' })).toContain('is no valid name');
  expect(await cluster.printed('collection list --namespace staging')).toContain('copies');
  expect(await cluster.printed('queue peek mail --namespace staging2')).toContain('staging2');
});

it('a role with a namespace may use all of it, and nothing else', async () => {
  await cluster.printed('role add testers --namespace staging');
  await cluster.printed('role grant testers --namespace staging2 --queue mail');
  await cluster.printed('user add tess --role testers --no-password');
  await cluster.printed('certs add user tess');
  expect(await cluster.printed('role list')).toContain('read and write all collections in the namespace staging');

  const own = await cluster.connect('staging', { user: 'tess' });
  await expectOwn(own, 'staging');
  await own.locks.with('own', async () => void (await own.collection('made', { key: ['id'] })));
  expect((await own.collections()).map(({ name }) => name)).toEqual(['copies', 'made', 'orders']);
  expect(await cluster.printed('namespace list --user tess')).toBe('staging\n');

  const [other, outside] = await Promise.all(['staging2', null].map((name) => cluster.connect(name, { user: 'tess' })));
  expect(await other!.queues.counts('mail')).toMatchObject({ waiting: 1 });
  await expect(other!.kv.get('owner')).rejects.toThrow(
    /the key "owner" in the namespace staging2; .* --namespace NAME/,
  );
  await expect(other!.collection('orders')).rejects.toThrow('the collection "orders" in the namespace staging2');
  for (const call of [() => outside!.kv.get('owner'), () => outside!.coordination.get('config/owner')])
    await expect(call()).rejects.toMatchObject({ kind: 'permission-denied' });
});

it('a relation needs the right to read its collection', async () => {
  await cluster.printed('role add joiner --namespace staging --read-collection orders --read-collection copies');
  await cluster.printed('user add jo --role joiner --no-password');
  await cluster.printed('certs add user jo');
  const own = await cluster.connect('staging', { user: 'jo' });
  const [orders, copies] = [await own.collection('orders'), await own.collection('copies')];
  const query = copies.find({}, { include: { peers: countOf(orders, { owner: 'owner' }) } });
  expect(await query.first()).toMatchObject({ peers: RECORDS });
  await cluster.printed('role revoke joiner --namespace staging --read-collection orders');
  await eventually('the refusal', () =>
    query.first().then(
      () => false,
      (error: unknown) => String(error).includes('the collection "orders"'),
    ),
  );
  expect(await copies.find({}).count()).toBe(RECORDS);
});

it('the doctor finds a role that got a whole namespace, and keys that a right to the store has written', async () => {
  const advice = 'role revoke analyst --namespace staging';
  const granted = await cluster.printed('role add analyst --namespace staging --read-collection orders --jobs');
  expect(granted).toContain('read collection "orders" in the namespace staging');
  expect(await cluster.printed('role grant analyst --namespace staging --jobs', 2)).toContain('without --namespace');
  await cluster.printed('role grant analyst --namespace staging');
  const root = await cluster.connect(null);
  await root.coordination.put('synod:store/note', '');

  const found = await cluster.printed('doctor');
  expect(found).toContain(advice);
  expect(found).toContain('has 1 key under synod:store/');
  expect(await cluster.printed(advice)).toBe(granted);
  await root.coordination.delete('synod:store/note');
});

it('a role gets its rights in the namespace of SYNOD_NAMESPACE, and a revocation without effect changes nothing', async () => {
  const env = { SYNOD_NAMESPACE: 'staging' };
  const added = await cluster.printed('role add clerk --collection orders --read a --read ab', 0, env);
  expect(added).toContain('collection "orders" in the namespace staging');
  expect(await cluster.printed('role revoke clerk --collection orders --read ab', 1, env)).toContain(
    'nothing was revoked',
  );
  expect(await cluster.printed('role grant clerk --read a', 0, env)).toBe(added);

  await cluster.printed('role add auditor --read-collection orders', 0, env);
  await cluster.printed('user add cleo --role clerk --role auditor --no-password');
  expect(await cluster.printed('user revoke cleo auditor', 1)).toContain('through the role clerk');
  await cluster.printed('user revoke cleo auditor --keep-shared');
  await cluster.printed('user revoke cleo clerk');
  for (const line of ['backup save all', 'backup follow all', 'backup restore all', 'snapshot save all'])
    expect(await cluster.printed(line, 2, env)).toContain('holds all namespaces');
});

it('a user without a right to any collection cannot list them', async () => {
  await cluster.printed('user add nina --no-password');
  await cluster.printed('certs add user nina');
  const stranger = await cluster.connect(null, { user: 'nina' });
  await expect(stranger.collections()).rejects.toMatchObject({ kind: 'permission-denied' });
});

it('an operator without a right in the store is told the flags that each command needs', async () => {
  await cluster.printed('role add operators --operate');
  await cluster.printed('user add otto --role operators --no-password');
  await cluster.printed('certs add user otto');
  const refusalOf = (line: string) => cluster.printed(`${line} --user otto`, 1);
  expect(await refusalOf('collection list')).toContain('--read-collection NAME');
  expect(await refusalOf('locate --queue mail')).toContain('--queue NAME');
  expect(await refusalOf('namespace list')).toContain('--coordination --read-all');
  await cluster.printed('role grant operators --read-all');
  await cluster.printed('role grant operators --coordination --read-all');
  await eventually('the rights', () => cluster.printed('namespace list --user otto').catch(() => false));
});

it('a backup holds all namespaces, and a restore refuses a cluster in which only a namespace has keys', async () => {
  const saved = path.join(cluster.place.folder, 'saved');
  await cluster.printed(['backup', 'save', saved]);
  await cluster.printed([
    'backup',
    'restore',
    saved,
    '--namespace',
    'staging',
    '--collection',
    'orders',
    '--as',
    'old',
  ]);
  expect(await (await staging.collection('old')).find({ owner: 'staging' }).count()).toBe(RECORDS);

  const second = await Cluster.start();
  try {
    const early = await second.connect('early');
    await early.kv.put('k', '');
    expect(await second.printed(['backup', 'restore', saved], 1)).toContain('the store is not empty');
    await early.kv.delete('k');
    await second.printed(['backup', 'restore', saved]);
    for (const name of NAMES) await expectOwn(await second.connect(name), String(name));
  } finally {
    await second.stop();
  }
});

it('a drop is refused under a running job, also for a user who cannot see that job', async () => {
  const program = path.join(cluster.place.folder, 'endless.ts');
  writeFileSync(program, ENDLESS_JOB);
  await cluster.printed('role grant testers --namespace reports');
  const [reports, idle] = await Promise.all([cluster.connect('reports'), cluster.connect('idle')]);
  await Promise.all([reports.kv.put('in/1', 'text'), idle.kv.put('k', '')]);
  const job = await reports.jobs.run(program, { input: 'store:in/', output: 'store:out/' });

  expect(await cluster.printed('namespace drop reports --yes', 1)).toContain(`mr cancel ${job.id}`);
  expect(await cluster.printed('namespace drop reports --yes --user tess', 1)).toContain('ask its owner');
  expect(await reports.kv.get('in/1')).toBe('text');
  expect(await cluster.printed('namespace drop idle --yes')).toContain('Dropped');

  expect(await job.cancel()).toBe(true);
  expect(await cluster.printed('namespace drop reports --yes --user tess')).toContain('Dropped');
});

it('the fence of an interrupted drop refuses all writes, and a repeat frees the name', async () => {
  const tenant = await cluster.connect('tenant');
  await fill(tenant, 'tenant');
  const orders = await tenant.collection('orders');
  await using admin = await cluster.open();
  await admin.etcd.write(serviceDefinition('synod.consensus.v1.StoreAdmin').FenceNamespace, { namespace: 'tenant' });
  await eventually('the fence at every shard', async () => {
    const puts = await Promise.allSettled(Array.from({ length: 200 }, (_, at) => tenant.kv.put(`probe/${at}`, '')));
    return puts.every(({ status }) => status === 'rejected');
  });
  const writes = [
    () => tenant.kv.increment('hits'),
    () => tenant.transaction(async (tx) => [...'abcdefgh'].forEach((key) => tx.put(key, ''))),
    () => orders.insert({ id: -1, owner: 'late' }),
    () => tenant.collection('late', { key: ['id'] }),
    () => tenant.queues.enqueue('mail', 'late'),
    () => tenant.coordination.put('late', ''),
    () => tenant.locks.acquire('late'),
    () => tenant.jobs.run('wordcount', { input: 'store:owner', output: 'store:counts/' }),
  ];
  for (const write of writes) {
    await expect(write()).rejects.toMatchObject({
      kind: 'failed-precondition',
      message: expect.stringContaining('is being dropped') as unknown,
    });
  }
  expect(await cluster.printed('namespace drop tenant --yes')).toContain('1 collection');
  expect(await cluster.printed('namespace list')).not.toContain('tenant');
  await fill(tenant, 'again');
  await expectOwn(tenant, 'again');
});

it('a drop empties a namespace whose application writes until it is refused', async () => {
  const tenant = await cluster.connect('tenant');
  const orders = await tenant.collection('orders');
  const writers = [
    (at: number) => tenant.kv.put(`busy/${at}`, ''),
    (at: number) => orders.put({ id: at, owner: 'busy' }),
    (at: number) => tenant.queues.enqueue('mail', at),
    (at: number) => tenant.coordination.put(`busy/${at}`, ''),
  ].map(async (write) => {
    for (let at = 0; await succeeds(write(at));) at++;
  });
  await using admin = await cluster.open('tenant');
  await dropNamespace(admin, async (name) => {
    await Promise.all(writers);
    await (await admin.collection(name)).drop();
  });
  expect(await cluster.printed('namespace list')).not.toContain('tenant');
});

it('a drop empties a namespace whose collections refer to each other', async () => {
  await using linked = await cluster.open('linked');
  const key = ['id'];
  await linked.collection('a', { key });
  const b = await linked.collection('b', { key, references: { a: ref('a', { id: 'other' }) } });
  const a = await linked.collection('a', { key, references: { b: ref('b', { id: 'other' }) } });
  await linked.transaction(async (tx) => {
    for (const each of [a, b]) await each.in(tx).put({ id: 1, other: 1 });
  });
  expect(await cluster.printed('collection drop a --namespace linked --yes', 1)).toMatch(
    /b refers to it.*drop-reference/,
  );
  expect(await cluster.printed('namespace drop linked --yes')).toContain('2 collections');
  expect(await cluster.printed('namespace list')).not.toContain('linked');
});

it('a drop empties one namespace, and leaves the others', async () => {
  await Promise.all(Array.from({ length: 1_100 }, (_, at) => staging.coordination.put(`many/${at}`, '')));
  expect(await cluster.printed('namespace drop staging', 2)).toContain('confirm with --yes');
  expect(await cluster.printed('namespace drop staging --yes')).toMatch(
    /4 collections, all keys, 1,?102 coordination keys/,
  );
  expect(await cluster.printed('namespace list')).toBe('staging2\n');
  expect(await cluster.printed('namespace drop staging --yes', 1)).toContain('holds nothing');
  expect(await staging.queues.counts('mail')).toMatchObject({ waiting: 0 });
  await expectOwn(root, 'null');
  await expectOwn(clients[2]!, 'staging2');
});

it('deleting all keys of the default namespace leaves the others', async () => {
  await root.kv.deleteRange('', { all: true });
  expect(await root.kv.entries().toArray()).toEqual([]);
  await expectOwn(clients[2]!, 'staging2');
});
