// Today's programs open what each release has written. See ../testdata/releases/README.md.
import { writeFileSync } from 'node:fs';
import { eventually, succeeds } from '@synod/harness';
import {
  type AnyRecord,
  type Collection,
  equals,
  gte,
  hasWords,
  type Message,
  type RecordCondition,
  some,
  type Synod,
} from '@synod/sdk';
import {
  coordinationOf,
  expectKeys,
  expectRecords,
  expectSpaces,
  firstChanges,
  valuesOf,
} from './released-data/contents';
import { keptSamples } from './released-data/sample';
import { JOB_NODES, LATE_NODE, SampleCluster, STORE_NODES } from './released-data/sample-cluster';

const SAMPLES = keptSamples();

/** Pipeline that lists the rows of `Sample.table`, and whether their types came back. Only the table's manifest has those. */
const LIST_SALES = `import { Decimal, definePipeline } from 'synod/jobs';
export default definePipeline({ params: { input: '' } }, ({ read, params }) => {
  read({ files: params.input })
    .map(({ shop, price, day }) => ({
      key: [shop, price, day].join(),
      value: price instanceof Decimal && day instanceof Temporal.PlainDate ? 'typed' : 'untyped',
    }))
    .write({ store: 'running/sales/' });
});`;

/** Today's form of the call that began each bulk change. The ids that begin with `byName`, and `byRange`, named their index. */
function repeatBulkChange(stock: Collection, id: string): Promise<unknown> {
  const change = (record: AnyRecord): AnyRecord => ({ ...record, [id]: Number(record[id]) + 100 });
  if (id.startsWith('migrat')) return stock.migrate(change, { id });
  return stock.find(id.startsWith('byName') ? { state: 'open' } : { [id]: gte(0) }).updateMany(change, { id });
}

/** Works on a queue until `count` messages have come and no other is due, and returns the deliveries. */
async function drain({ queues }: Synod, queue: string, count: number): Promise<Message[]> {
  const delivered: Message[] = [];
  const worker = queues.work(queue, { backoffMs: 1, onError() {} }, (message) => void delivered.push(message));
  await eventually(`the messages of ${queue}`, async () => {
    const { waiting, running } = await queues.counts(queue);
    return delivered.length >= count && waiting + running === 0;
  }).finally(() => worker.close());
  return delivered;
}

async function textsBelow({ kv }: Synod, prefix: string): Promise<Record<string, string>> {
  return Object.fromEntries((await kv.entries(prefix).toArray()).map(({ key, value }) => [key, value]));
}

/** Reports whether the cursors of a collection have format 2. */
async function sealsCursors(synod: Synod, name: string): Promise<boolean> {
  const { cursor = '' } = await (await synod.collection(name)).find({}).page({ limit: 1 });
  return Buffer.from(cursor, 'base64url')[0] === 0x82;
}

it('each release has a sample', () => {
  const releases = ['0.1.0', '0.2.0', '0.2.1', '0.3.0', '0.4.0', '0.5.0', '0.6.0'];
  expect(SAMPLES.map(({ release }) => release)).toEqual(expect.arrayContaining(releases));
});

describe.each(SAMPLES)('the data of release $release', (sample) => {
  const { spaces, past, cursors, bulkChanges, schedules, requests, quotas, finishedJobs, runningJobs, files } = sample;
  const { dropWatch, scheduledData = { days: 1 }, cordoned, table } = sample;
  const [main] = spaces;
  const { users, stock, events, orders } = main.collections;
  // Each restore needs a new cluster, so only one of the two backups is restored with its coordination keys.
  const [whole, storeOnly] = sample.followsCoordination === true ? ['followed', 'backup'] : ['backup', 'followed'];
  let cluster: SampleCluster;
  let started: Promise<void>;

  beforeAll(async () => {
    cluster = await SampleCluster.unpack(sample);
    // The cluster must raise its store version by itself, although a storage node is down. It first waits for the leases of the killed
    // nodes to end, so the restores run meanwhile.
    started = cluster.start(STORE_NODES);
    started.catch(() => undefined);
  });

  afterAll(() => cluster.remove());

  if (files.includes(whole))
    it(`the folder "${whole}" restores the whole cluster`, () =>
      cluster.withNewCluster('empty', async (clients) => {
        await clients.synod('backup', 'restore', cluster.file(whole));
        await expectSpaces(clients, sample);
        if (users !== undefined) expect(await sealsCursors(await clients.connection(), 'users')).toBe(true);
        if (schedules === undefined) return; // The backups of 0.2.0 have no coordination keys either.
        expect(await (await clients.connection()).queues.schedules()).toMatchObject(schedules);
        const restored = Object.entries(await coordinationOf(clients));
        expect(restored).toMatchObject(Object.entries(sample.coordination).map(([key, { value }]) => [key, { value }]));
      }));

  it(`the snapshot restores${files.includes(storeOnly) ? `, and so does the store in the folder "${storeOnly}"` : ''}`, () =>
    cluster.withNewCluster('snapshot', async (clients) => {
      expect(await coordinationOf(clients)).toEqual(sample.coordination);
      if (!files.includes(storeOnly)) return;
      await clients.synod('backup', 'restore', cluster.file(storeOnly), '--store-only');
      await expectSpaces(clients, sample);
    }));

  describe('in its own folders', () => {
    let synod: Synod;

    beforeAll(async () => {
      await started;
      synod = await cluster.clients.connection();
    });

    it('the cluster has every key, record and message', async () => {
      await expectSpaces(cluster.clients, sample);
      expect(await coordinationOf(cluster.clients)).toEqual(sample.coordination);
    });

    if (past !== undefined)
      it('a snapshot reads the overwritten values', async () => {
        const entries = await synod.snapshot((then) => then.entries().toArray(), { at: BigInt(past.timestamp) });
        expect(valuesOf(entries)).toEqual(past.values);
      });

    if (cursors !== undefined)
      it('the cursors of keys go on', async () => {
        for (const { range, reverse, cursor, rest } of cursors.lists) {
          const entries = await synod.kv.entries(range, { reverse, after: cursor }).toArray();
          expect(entries.map(({ key }) => key)).toEqual(rest);
        }
        const { cursor, rest } = cursors.keyWatch;
        const changes = await firstChanges(synod.kv.watch({ prefix: 'key/' }, { after: cursor }), rest.length);
        expect(changes.map(({ type, key, value = '' }) => `${type} ${key} ${value}`.trim())).toEqual(rest);
      });

    if (dropWatch !== undefined)
      it('the cursor of a watch goes on in the middle of a drop', async () => {
        const { namespace, prefix, cursor, rest } = dropWatch;
        const { kv } = await cluster.clients.connection(namespace);
        const changes = await firstChanges(kv.watch({ prefix }, { after: cursor }), rest.length);
        expect(changes.map(({ type, key }) => `${type} ${key}`).sort()).toEqual(rest.map((key) => `delete ${key}`));
      });

    const { recordWatch, byName, byCondition } = cursors ?? {};
    if (recordWatch !== undefined)
      it('the cursor of a watch of records goes on', async () => {
        const watch = (await synod.collection('users')).watch({}, { after: recordWatch.cursor });
        const changes = await firstChanges(watch, recordWatch.rest.length);
        expect(changes.map(({ type, key }) => `${type} ${String(key['id'])}`)).toEqual(recordWatch.rest);
      });

    if (byCondition !== undefined)
      it('the cursor of a query goes on', async () => {
        const query = (await synod.collection('users')).find({ city: 'Oslo' }, { sort: { age: 'asc' } });
        expect((await query.page({ after: byCondition.cursor })).records.map(({ id }) => id)).toEqual(byCondition.rest);
      });

    if (byName !== undefined)
      it('the cursor of a query that named its index goes on with the equal condition', async () => {
        const query = (await synod.collection('users')).find({ city: 'Oslo' }, { index: 'byCity' });
        expect((await query.page({ after: byName.cursor })).records.map(({ id }) => id)).toEqual(byName.rest);
      });

    if (users !== undefined)
      it('the indexes find their records, and refuse a duplicate', async () => {
        const collection = await synod.collection('users');
        const cases: Record<string, [condition: RecordCondition<AnyRecord>, ids: number[]]> = {
          byEmail: [{ email: 'moved@example.com' }, [1]],
          byCity: [{ city: '杭州' }, [9, 6, 3, 1, 0]],
          byTag: [{ tags: 'even' }, [0, 2, 4, 6, 8]],
          byName: [{ city: 'Oslo', name: equals('ADA 4', { ignoreCase: true }) }, [4]],
          byWords: [{ about: hasWords('gruner 绿茶') }, [0, 4, 8]],
          byNewest: [{ city: '杭州' }, [9, 6, 3, 1, 0]],
          byRole: [{ teams: some({ role: 'admin' }) }, [0, 1]],
          byAge: [{ age: gte(49) }, [1, 0]],
        };
        for (const { name } of users.info.indexes) {
          const [condition = {}, ids] = cases[name] ?? [];
          const found = await collection.find(condition, { index: name }).toArray();
          expect({ [name]: found.map(({ id }) => id) }).toEqual({ [name]: ids });
        }
        const duplicate = collection.insert({ id: 100, email: 'moved@example.com' });
        await expect(duplicate).rejects.toMatchObject({ kind: 'already-exists' });
        expect((await collection.getEntry({ id: 5 }))?.expiresAt).toBeDefined();
      });

    if (users?.info.indexes.some(({ stores }) => stores !== undefined) === true)
      it('an index answers a query from its stored fields', async () => {
        const select = ['name', 'joined', 'cents'] as const;
        const query = (await synod.collection('users')).find({ age: 50 }, { index: 'byAge', select });
        const { name, joined, cents } = users.records[0] ?? {};
        expect(await query.toArray()).toEqual([{ name, joined, cents }]);
        expect((await query.explain()).reads).toMatchObject([{ covers: 'query' }]);
      });

    if (orders !== undefined)
      it('the shape, the check, the references and the drop of an index hold', async () => {
        const collection = await synod.collection('orders');
        const breaches = {
          'shape-mismatch': { at: 'today' },
          'check-failed': { cents: -1 },
          'parent-missing': { customerId: 3 },
        };
        for (const [reason, fields] of Object.entries(breaches))
          await expect(collection.insert({ id: 3, cents: 1, ...fields })).rejects.toMatchObject({
            details: { reason },
          });
        const outdated = synod.collection('orders', { key: ['id'], version: 2, indexes: { byCents: ['cents'] } });
        await expect(outdated).rejects.toMatchObject({ details: { reason: 'declaration-outdated' } });
        await (await synod.collection('customers')).delete({ id: 1 });
        await expectRecords(synod, 'orders', [{ ...orders.records[1], replacesId: null }]);
      });

    if (events !== undefined)
      it('the interrupted build of an index finishes', async () => {
        const collection = await synod.collection('events', { key: ['id'], indexes: { byDay: ['day'] } });
        const { length } = events.records;
        expect(await collection.describe()).toMatchObject({ indexes: [{ state: 'ready' }] });
        expect(await collection.check()).toMatchObject({ records: length, entries: length, problems: [] });
      });

    for (const id of Object.keys(bulkChanges ?? {}))
      it(`the bulk change ${id} ends with each record changed once`, async () => {
        const collection = await synod.collection('stock');
        const total = stock?.records.length;
        expect(await repeatBulkChange(collection, id)).toMatchObject({ visited: total, changed: total });
        const added = (await collection.find({}).toArray()).map((record) => Number(record[id]) - Number(record['id']));
        expect(added).toEqual(stock?.records.map(() => 100));
        expect(await collection.check()).toMatchObject({ problems: [] });
      });

    for (const { namespace, queues } of spaces) {
      const { messages } = queues;
      if (messages === undefined) continue;
      it(`each due message of the namespace ${namespace ?? 'default'} is delivered once`, async () => {
        const own = await cluster.clients.connection(namespace);
        for (const id of ['done', 'waiting', 'delayed'])
          expect(await own.queues.enqueue('mail', 'again', { id })).toEqual({ id, duplicate: true });
        const due = messages.filter(({ state }) => state === 'waiting' || state === 'running');
        const delivered = await drain(own, 'mail', due.length);
        expect(delivered).toHaveLength(due.length);
        for (const { id, state, data } of due)
          expect(delivered.find((each) => each.id === id)).toMatchObject({
            data,
            attempt: state === 'running' ? 2 : 1,
          });
        const grouped = (all: readonly Pick<Message, 'id' | 'group'>[]): string[] =>
          all.filter(({ group }) => group !== undefined).map(({ id }) => id);
        expect(grouped(delivered)).toEqual(grouped(due));

        expect(await own.queues.counts('mail')).toMatchObject({ delayed: 1, dead: 1 });
        expect((await own.queues.get('mail', 'dead'))?.error).toContain('no such address');
        expect(await own.queues.retry('mail')).toBe(1);
        expect(await drain(own, 'mail', 1)).toMatchObject([{ id: 'dead', data: 'fails' }]);
        expect(await own.queues.cancel('mail', 'delayed')).toBe(true);
        expect(await own.queues.peek('mail')).toEqual([]);
      });
    }

    if (schedules !== undefined)
      it('the schedules are listed, and a run that became due in the outage is delivered', async () => {
        expect(await synod.queues.schedules()).toMatchObject(schedules);
        const enqueuedAtMs = schedules.find(({ name }) => name === 'soon')?.nextAtMs;
        expect(await drain(synod, 'reports', 1)).toMatchObject([{ data: scheduledData, enqueuedAtMs }]);
      });

    if (requests !== undefined)
      it('a repeated request gets its first answer, and a receipt acknowledges its message', async () => {
        for (const { method, request, answer } of requests)
          expect(await cluster.callStore(method, request)).toEqual(answer);
        expect(await synod.kv.get('sold')).toBe('1');
        expect(await synod.queues.peek('orders')).toMatchObject([{ state: 'running' }]);
        const taken = requests.find(({ method }) => method === 'Take')?.answer as { messages: [{ receipt: string }] };
        await cluster.callStore('Acknowledge', { queue: 'orders', receipt: taken.messages[0].receipt });
        expect(await synod.queues.peek('orders')).toEqual([]);
      });

    if (quotas !== undefined)
      it('the quotas hold', async () => {
        const lines = (await cluster.clients.synod('namespace', 'quota', '--json')).trim().split('\n');
        const listed = Object.entries(quotas).map(([namespace, limitBytes]) => ({ namespace, limitBytes }));
        expect(lines.map((line): unknown => JSON.parse(line))).toMatchObject(listed);
        const { kv } = await cluster.clients.connection('attic');
        expect(await kv.get('box')).toHaveLength(2 * Number(quotas['attic']));
        const refusal = await eventually('a refused write', () => kv.put('more', '').catch((error: unknown) => error));
        expect(refusal).toMatchObject({ kind: 'no-space' });
      });

    describe('with a master and a worker', () => {
      let outputBefore: string[];

      beforeAll(async () => {
        outputBefore = Object.keys(await textsBelow(synod, 'running/'));
        await cluster.start(JOB_NODES);
      });

      if (runningJobs !== undefined)
        it('the running jobs finish with the right output', async () => {
          // These keys depend on the tasks that were stalled.
          for (const key of ['running/job/all', 'running/second/text/7']) expect(outputBefore).not.toContain(key);
          for (const id of runningJobs.ids) await (await synod.jobs.get(id)).done();
          expect(await textsBelow(synod, 'running/')).toEqual(runningJobs.output);
        });

      it('the finished jobs are listed, and a new job reads the output of one', async () => {
        for (const id of finishedJobs.ids) expect((await synod.jobs.get(id)).latest.state).toBe('succeeded');
        // A job on files needs a proof of the secret, and a proof needs the clock of the cluster. This process has neither.
        const places = ['--input', cluster.file('counts'), '--output', 'store:running/again/'];
        await cluster.clients.synod('mr', 'run', 'grep', '--pattern', '.', ...places);
        const lines = Object.entries(finishedJobs.counts).map((pair) => pair.join('\t'));
        expect(Object.values(await textsBelow(synod, 'running/again/')).sort()).toEqual(lines);
      });

      if (table !== undefined)
        it('a new pipeline reads a partitioned table with its decimals and days', async () => {
          writeFileSync(cluster.file('list.js'), LIST_SALES);
          await cluster.clients.synod(
            'mr',
            'run',
            cluster.file('list.js'),
            '--param',
            `input=${cluster.file('sales')}`,
          );
          const rows = table.map((line) => [`running/sales/${line}`, 'typed']);
          expect(await textsBelow(synod, 'running/sales/')).toEqual(Object.fromEntries(rows));
        });
    });

    if (files.includes('keys.jsonl'))
      it('the exports import', async () => {
        const imported = await cluster.clients.connection('imported');
        const run = (...args: string[]): Promise<string> => cluster.clients.synod(...args, '--namespace', 'imported');
        await run('kv', 'import', cluster.file('keys.jsonl'), '--with-queues');
        await expectKeys(imported, main);
        if (users === undefined) return;
        await imported.collection('users', { key: ['id'] });
        await run('collection', 'import', 'users', cluster.file('users.jsonl'));
        await expectRecords(imported, 'users', users.records);
        if (!files.includes('declared-users.jsonl')) return;
        await run('collection', 'import', 'declared', cluster.file('declared-users.jsonl'), '--from', 'users');
        await expectRecords(imported, 'declared', users.records);
        expect(await (await imported.collection('declared')).describe()).toEqual({ ...users.info, name: 'declared' });
      });

    if (cordoned !== undefined)
      it('the cordon holds', async () => {
        expect(await cluster.clients.synod('node', 'list')).toMatch(new RegExp(`${cordoned} .*cordoned`));
      });

    it('the storage node that was down catches up, and the upgrade can be finalized', async () => {
      await cluster.start([LATE_NODE]);
      await eventually('a healthy cluster', () => succeeds(cluster.clients.synod('status', '--check')));
      await cluster.clients.synod('upgrade', 'finalize');
      if (users !== undefined) await eventually('encrypted cursors', () => sealsCursors(synod, 'users'));
      // Each shard now needs the vote of the late node.
      await cluster.stop('storage-shard-1');
      const accounts = Object.entries(main.keys.values).filter(([key]) => key.startsWith('account/'));
      await synod.transaction(async (tx) => accounts.forEach(([key, value]) => tx.put(key, value)));
      for (const space of spaces) await expectKeys(await cluster.clients.connection(space.namespace), space);
      if (users !== undefined) await expectRecords(synod, 'users', users.records);
    });
  });
});
