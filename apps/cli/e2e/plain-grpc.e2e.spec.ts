// Uses the coordinators' service Store as a program without the SDK does: with grpcurl, from Python, and as a restricted user.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { eventually, LoggedProcess, PYTHON, whereInstalled, wherePythonHas, WORKSPACE } from '@synod/harness';
import { serviceDefinition } from '@synod/messages';
import { rangeOf } from '@synod/routing';
import { channelTls, clientTlsFiles, GrpcChannels, TlsMaterial } from '@synod/rpc';
import { silentLog } from '@synod/runtime';
import { connect, openClient, timeOf } from '@synod/sdk';
import { runCommands } from './guide-commands';
import { Place, type ReadyLine } from './test-cluster';

const STORE = serviceDefinition('synod.store.v1.Store');
const OPTIONS = { deadlineMs: 60_000 };
const SEPARATOR = '--- end of a block ---';

type Call = (method: keyof typeof STORE, request: object) => Promise<object>;

let place: Place;
let ready: ReadyLine;

function useCluster(...flags: readonly string[]): void {
  beforeAll(async () => {
    place = await Place.find();
    ready = await place.start(flags);
  });
  afterAll(() => place.remove());
}

function startWorker(queue: string, env: Record<string, string> = {}): LoggedProcess {
  const program = path.join(WORKSPACE, 'examples/plain-grpc/worker.py');
  return new LoggedProcess('worker.py', { interpreter: PYTHON, program, flags: [queue, ...ready.coordinators], env });
}

/** Kills the first coordinator, and waits until `synod up` has started it again. */
async function killFirstCoordinator(): Promise<void> {
  const restarts = (): RegExpMatchArray[] => [
    ...place.cluster.stderr.matchAll(/txn-coordinator-1 was started again \(pid (\d+)/g),
  ];
  const before = restarts();
  const first = ready.processes.find(({ id }) => id === 'txn-coordinator-1');
  process.kill(Number(before.at(-1)?.[1] ?? first?.pid), 'SIGKILL');
  await eventually('the restart of the coordinator', () => restarts().length > before.length);
}

describe('a cluster with two coordinators', () => {
  useCluster('--consensus', '1', '--storage', '1', '--coordinators', '2', '--workers', '1', '--shards', '4');

  whereInstalled('grpcurl', 'the commands of docs/develop/grpc.md and of the examples', () => {
    it('they print what the pages show, and call every method', async () => {
      // stubs.campaign.spec.ts runs the last section of each page.
      const pages = ['docs/develop/grpc.md', 'examples/plain-grpc/README.md']
        .map((file) => readFileSync(path.join(WORKSPACE, file), 'utf8').split('\n## Stubs\n')[0])
        .join('\n');
      const blocks = [...pages.matchAll(/^```sh\n(.*?)^```\n(?:\n```json\n(.*?)^```$)?/gms)];
      const script = blocks.map(([, commands]) => `${commands}echo '${SEPARATOR}'\n`).join('');
      const outputs = (await runCommands(place, place.folder, script)).split(SEPARATOR);
      blocks.forEach(([, , shown], index) => {
        if (shown === undefined) return;
        const output = outputs[index] ?? '';
        const last = output.slice(output.lastIndexOf('\n{') + 1);
        const varying = (_: string, value: unknown): unknown => (value === '…' ? expect.any(String) : value);
        expect(JSON.parse(last)).toEqual(JSON.parse(shown, varying));
      });
      const isCalled = (method: string): boolean => new RegExp(`(store |Store/)${method} `).test(script);
      expect(Object.keys(STORE).filter((method) => !isCalled(method))).toEqual([]);
    });
  });

  it('the calls on keys stay in the namespace of their header, and never reach its messages', async () => {
    const { Get, Mutate, Scan, DeleteRange } = serviceDefinition('synod.storage.v1.Storage');
    const { Execute, Begin, Put } = serviceDefinition('synod.txn.v1.TransactionCoordinator');
    const [[storage = ''], [coordinator = '']] = [ready.storage, ready.coordinators];
    const options = { ...OPTIONS, metadata: { 'synod-namespace': 'green' } };
    const [own, row] = [Buffer.from('s1'), Buffer.from('synod/queues/mail/about')];
    const channels = new GrpcChannels();
    await using synod = await connect({ endpoints: [place.endpoint], namespace: 'green' });
    try {
      await synod.queues.enqueue('mail', 1);
      await channels.callUnary(storage, Mutate, { mutations: [{ key: own, put: own }] }, options);
      const conditions = [{ key: own, exists: true }];
      expect(await channels.callUnary(coordinator, Execute, { conditions }, options)).toMatchObject({
        succeeded: true,
      });
      expect(await synod.kv.get('s1')).toBe('s1');
      const prefix = Buffer.from('s');
      expect((await channels.callUnary(storage, Scan, { prefix }, options)).rows).toMatchObject([{ key: own }]);
      expect(await channels.callUnary(storage, DeleteRange, { prefix }, options)).toMatchObject({ deleted: 1 });
      expect(await synod.queues.peek('mail')).toHaveLength(1);

      const { transaction } = await channels.callUnary(coordinator, Begin, {}, options);
      const refused = [
        () => channels.callUnary(storage, Get, { key: Buffer.from('\0synod/n/green/s1') }, OPTIONS),
        () => channels.callUnary(storage, Mutate, { mutations: [{ key: row, delete: {} }] }, options),
        () => channels.callUnary(coordinator, Execute, { else: [{ delete: row }] }, options),
        () => channels.callUnary(coordinator, Put, { transaction, key: row, value: own }, options),
      ];
      for (const call of refused) await expect(call()).rejects.toThrow('is reserved for');
      const outside = channels.callUnary(coordinator, Put, { transaction, key: own, value: own }, OPTIONS);
      await expect(outside).rejects.toThrow('began in another namespace');
    } finally {
      channels.close();
    }
  });

  it('keys, records, watches and jobs follow the header of a namespace', async () => {
    const { Watch, Scan } = serviceDefinition('synod.storage.v1.Storage');
    const { SubmitJob, ListJobs } = serviceDefinition('synod.mapreduce.v1.MapReduce');
    const [storage = ''] = ready.storage;
    const [coordinator = ''] = ready.coordinators;
    const channels = new GrpcChannels();
    const watched = async (request: object, options: object): Promise<string[]> => {
      const shown: string[] = [];
      for await (const { changes, partial } of channels.callServerStream(
        storage,
        Watch,
        { ...request, snapshot: true },
        options,
      )) {
        shown.push(...changes.map(({ key, value }) => `${String(key)}=${String(value)}`));
        if (!partial) break;
      }
      return shown;
    };
    try {
      // One of the masters is a standby, which forwards the calls.
      for (const [index, master] of ready.masters.entries()) {
        const namespace = ['red', 'blue'][index] ?? '';
        const options = { ...OPTIONS, metadata: { 'synod-namespace': namespace } };
        await using synod = await connect({ endpoints: [place.endpoint], namespace });
        await synod.kv.put('colour', namespace);
        await (await synod.collection('paints', { key: ['id'] })).put({ id: 1, namespace });
        const [paints, record] = [{ collection: 'paints' }, { json: JSON.stringify({ id: 1, namespace }) }];
        expect(await channels.callUnary(coordinator, STORE.ListCollections, {}, options)).toMatchObject({
          collections: [{ name: 'paints' }],
        });
        expect(
          await channels.callUnary(coordinator, STORE.GetRecord, { ...paints, key: '{"id":1}' }, options),
        ).toMatchObject({
          record,
        });
        expect(await channels.callUnary(coordinator, STORE.QueryRecords, { query: paints }, options)).toMatchObject({
          records: [record],
        });
        for (const keys of [{}, { key: Buffer.from('colour') }])
          expect(await watched(keys, options)).toEqual([`colour=${namespace}`]);
        expect((await channels.callUnary(storage, Scan, {}, options)).rows).toMatchObject([
          { key: Buffer.from('colour') },
        ]);

        const spec = { builtIn: 'BUILT_IN_PROGRAM_WORDCOUNT', inputPrefix: 'colour', outputPrefix: 'words/' } as const;
        const { jobId } = await channels.callUnary(master, SubmitJob, { requestId: 'the same', spec }, options);
        await (await synod.jobs.get(jobId)).done();
        expect(await synod.kv.get(`words/${namespace}`)).toBe('1');
        expect(await channels.callUnary(master, ListJobs, {}, options)).toMatchObject({ jobs: [{ jobId }] });
      }
      expect((await watched({}, OPTIONS)).join()).not.toContain('colour');
    } finally {
      channels.close();
    }
  });

  it('after a kill of their coordinator, another one answers a repeat and acknowledges a taken message', async () => {
    const synod = await openClient({ endpoints: [place.endpoint] });
    const channels = new GrpcChannels();
    const [first = '', second = ''] = ready.coordinators;
    try {
      const then = [{ increment: { key: 'kills' } }, { get: 'kills' }, { enqueue: { queue: 'kills', data: '1' } }];
      const [execute, take] = [
        { requestId: 'execute', then },
        { requestId: 'take', queue: 'kills', waitMs: 20_000, leaseMs: 600_000 },
      ];
      const both = async (address: string) => ({
        executed: await channels.callUnary(address, STORE.Execute, execute, OPTIONS),
        taken: await channels.callUnary(address, STORE.Take, take, OPTIONS),
      });
      const answers = await both(first);
      await killFirstCoordinator();
      expect(await both(second)).toEqual(answers);
      const attempt = { queue: 'kills', receipt: answers.taken.messages[0]?.receipt ?? '' };
      await channels.callUnary(second, STORE.Extend, attempt, OPTIONS);
      await channels.callUnary(second, STORE.Acknowledge, attempt, OPTIONS);
      expect([await synod.kv.get('kills'), await synod.queues.peek('kills')]).toEqual(['1', []]);

      const { rows } = await synod.store.firstPage(rangeOf({ prefix: '\0synod/n/.requests/' }), { limit: 100 });
      const lifetimes = rows.map(({ version, deadline = 0n }) => timeOf(deadline) - timeOf(version));
      expect(new Set(lifetimes)).toEqual(new Set([3_600_000]));
      const keys = (await synod.kv.entries().toArray()).map(({ key }) => key);
      expect(keys.filter((key) => key.startsWith('\0'))).toEqual([]);
    } finally {
      channels.close();
      await synod.close();
    }
  });

  wherePythonHas('grpc', 'the worker in Python', () => {
    it('it shares a queue with a Node worker, and each message counts once although its coordinator is killed', async () => {
      await using synod = await connect({ endpoints: [place.endpoint] });
      const python = startWorker('words');
      try {
        const send = (id: string, data: unknown = { text: 'to be or not' }) =>
          synod.queues.enqueue('words', data, { id, resultTtlMs: 600_000, attemptsMax: 2, backoffMs: 0 });
        await send('malformed', {});
        await expect(synod.queues.result('words', 'malformed')).rejects.toThrow("dead letter: KeyError('text')");

        // The Node worker holds its first message until Python has done some, so both get a share.
        const ids = Array.from({ length: 120 }, (_, n) => `m${n}`);
        const doneInPython = (): number => python.log.match(/ has 4 words$/gm)?.length ?? 0;
        synod.queues.work<{ text: string }>('words', async ({ data, transaction }) => {
          await eventually('work in Python', () => doneInPython() >= 20);
          const words = data.text.split(' ').length;
          return transaction((tx) => {
            tx.increment('words/total', words);
            return words;
          });
        });
        const sending = Promise.all(ids.map((id) => send(id)));
        await eventually('the first messages in Python', () => doneInPython() >= 3);
        await Promise.all([killFirstCoordinator(), sending]);
        expect(new Set(await Promise.all(ids.map((id) => synod.queues.result('words', id))))).toEqual(new Set([4]));
        expect(await synod.kv.get('words/total')).toBe(String(4 * ids.length));
        const inNode = (): number => synod.metrics().queues['words']?.acknowledged ?? 0;
        await eventually('both workers to report all messages', () => doneInPython() + inNode() === ids.length);
        expect([inNode() > 0, python.runs]).toEqual([true, true]);
      } finally {
        await python.end('SIGKILL');
      }
    });
  });
});

describe('a secure cluster', () => {
  useCluster('--single', '--secure', '--shards', '4');

  const certsDir = (): string => ready.certsDir ?? '';
  const asRoot = (namespace?: string) => connect({ endpoints: [place.endpoint], certsDir: certsDir(), namespace });

  async function addUser(name: string, rights: string): Promise<void> {
    for (const line of [
      `role add ${name} ${rights}`,
      `user add ${name} --role ${name} --no-password`,
      `certs add user ${name}`,
    ]) {
      const { code, output } = await place.synod([...line.split(' '), '--certs-dir', certsDir()]);
      if (code !== 0) throw new Error(`${line}: ${output}`);
    }
  }

  async function asUser(name: string, work: (call: Call) => Promise<void>): Promise<void> {
    const material = new TlsMaterial(clientTlsFiles(certsDir(), name), silentLog);
    const channels = new GrpcChannels({}, channelTls(material));
    const call: Call = (method, request) =>
      channels.callUnary(ready.coordinators[0] ?? '', STORE[method] as typeof STORE.Execute, request, OPTIONS);
    try {
      await work(call);
    } finally {
      channels.close();
      material.close();
    }
  }

  it('the user of one collection can declare, write and query it with request ids, and do nothing else', async () => {
    await addUser('librarian', '--collection books');
    await using root = await asRoot();
    await asUser('librarian', async (call) => {
      const [collection, key] = ['books', '{"id":1}'];
      await call('DeclareCollection', { collection, key: ['id'] });
      await call('WriteRecord', { write: { collection, insert: '{"id":1,"isbn":"a"}' } });
      await call('DeclareCollection', { collection, key: ['id'], indexes: [{ name: 'byIsbn', fields: ['isbn'] }] });
      const write = { collection, key, increment: '{"n":1}' };
      for (const requestId of ['r', 'r', '']) await call('WriteRecord', { requestId, write });
      const query = { collection, condition: '{"isbn":"a","n":2}' };
      expect(await call('CountRecords', { query })).toEqual({ count: '1' });
      expect(await call('QueryRecords', { query })).toMatchObject({ records: [{ json: '{"id":1,"isbn":"a","n":2}' }] });
      const denied = { kind: 'permission-denied' };
      const then = [{ writeRecord: write }, { enqueue: { queue: 'mail', data: '1' } }];
      await expect(call('Execute', { requestId: 'mixed', then })).rejects.toMatchObject(denied);
      await expect(call('DeclareCollection', { collection: 'other', key: ['id'] })).rejects.toMatchObject(denied);
      await expect(call('ListKeys', {})).rejects.toMatchObject(denied);
    });
    expect(await (await root.collection('books')).get({ id: 1 })).toMatchObject({ n: 2 });
  });

  it('the user of one queue can run its messages and schedules with request ids, and do nothing else', async () => {
    await addUser('mailer', '--queue mail');
    const root = await asRoot();
    await root.queues.schedule('tick', { cron: '* * * * * *', queue: 'mail', data: 'tick' });
    await root.close();
    await asUser('mailer', async (call) => {
      const queue = 'mail';
      await call('ConfigureQueue', { queue, changes: '{"concurrency":5}' });
      const take = async (requestId: string) => {
        const answer = await call('Take', { requestId, queue, waitMs: 50_000 });
        return (answer as { messages: [{ data: string; receipt: string }] }).messages[0];
      };
      expect(await take('tick')).toMatchObject({ data: '"tick"' });
      const message = { queue, data: '1', id: 'm', priority: -1, resultTtlMs: 60_000 };
      await call('Enqueue', { requestId: 'send', message });
      await call('GetQueue', { queue });
      const result = call('GetResult', { queue, id: 'm', waitMs: 50_000 });
      const { receipt } = await take('take');
      await call('Acknowledge', { requestId: 'done', queue, receipt, result: '7' });
      expect(await result).toMatchObject({ result: '7' });
      await expect(call('Take', { queue: 'other' })).rejects.toThrow('user mailer may not write the queue "other"');
      await expect(call('Execute', { then: [{ get: 'k' }] })).rejects.toMatchObject({ kind: 'permission-denied' });
    });
  });

  wherePythonHas('grpc', 'the worker in Python, with TLS', () => {
    it("it works in its user's namespace, and is refused in another", async () => {
      await addUser('counter', '--namespace staging');
      const env = { SYNOD_CERTS_DIR: certsDir(), SYNOD_USER: 'counter' };
      const stray = startWorker('words', { ...env, SYNOD_NAMESPACE: 'production' });
      expect([await stray.ended(), stray.log]).toEqual([1, expect.stringMatching(/^PERMISSION_DENIED/)]);
      await using staging = await asRoot('staging');
      const python = startWorker('words', { ...env, SYNOD_NAMESPACE: 'staging' });
      try {
        const { id } = await staging.queues.enqueue('words', { text: 'a b' }, { resultTtlMs: 60_000 });
        expect([await staging.queues.result('words', id), await staging.kv.get('words/total')]).toEqual([2, '2']);
      } finally {
        await python.end('SIGKILL');
      }
    });
  });
});
