import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { builtProgram, eventually, freePorts, IN_CAMPAIGN, LoggedProcess, synod } from '@synod/harness';
import { addressesOf, type ClusterPlan, flagsOf, listedPorts } from '@synod/launcher';
import { collectionPrefix, Namespace, NAMESPACE_MARKS, ORDERED_PREFIX } from '@synod/messages';
import { LOGICAL_BITS, readStoreState } from '@synod/metadata';
import { OLDEST_STORE_VERSION, STORE_VERSION } from '@synod/runtime';
import { rangeOf } from '@synod/routing';
import { asc, type Client, desc, equals, hasWords, openClient, some } from '@synod/sdk';
import { type KeptSample, keptSamples, sha256, unpack } from '../src/testing/kept-samples';

const NODES = [
  ['consensus', 'c1'],
  ['storage-shard', 's1'],
  ['storage-shard', 's2'],
  ['storage-shard', 's3'],
  ['txn-coordinator', 't1'],
] as const;
/** Samples that the releases wrote. The campaign opens the others too. */
const RELEASED = ['storage-1', 'storage-4', 'storage-6-split', 'storage-7-namespace', 'storage-8-quota'];
/** Sample with the folder formats of the present store version. */
const FINALIZED = 'storage-9';
const HOUR_MS = 3_600_000;
const SHOP = Namespace.of('shop');
/** Field that an upgrade or a restore adds to the definition of a collection. */
const CURSOR_SECRET = /,"cursorSecret":"[^"]+"(?:,"hadPlainCursors":true)?/;
/** Stand-in for the version of a row that has gained that field. */
const REWRITTEN = 'rewritten';

let root = '';
let processes: LoggedProcess[] = [];
let endpoints: string[] = [];
let client: Client | undefined;

beforeEach(() => {
  root = mkdtempSync(path.join(tmpdir(), 'synod-kept-'));
});

afterEach(async () => {
  await kill();
  rmSync(root, { recursive: true });
});

async function start({ shards }: KeptSample): Promise<Client> {
  const allocate = listedPorts(await freePorts(3 * NODES.length));
  const plan: ClusterPlan = { processes: NODES.map(([service, id]) => ({ service, id, ports: allocate(service, 0) })) };
  processes = plan.processes.map((node) => {
    const own = node.service === 'consensus' ? ['--shards', String(shards)] : [];
    const flags = [...flagsOf(plan, node, path.join(root, node.id)), ...own];
    return new LoggedProcess(node.id, { program: builtProgram(node.service), flags });
  });
  await Promise.all(processes.map((each) => each.logged('"ready"')));
  endpoints = addressesOf(plan, 'consensus');
  return (client = await openClient({ endpoints }));
}

async function kill(): Promise<void> {
  await client?.close();
  client = undefined;
  await Promise.all(processes.splice(0).map((each) => each.end('SIGKILL')));
}

/** Returns the rows in the form of `KeptSample.rows`. Leaves out the keys of the transactions in doubt. */
async function rowsOf({ store }: Client, readTs?: string): Promise<string[]> {
  const lines: string[] = [];
  // The public client rounds a deadline to milliseconds.
  const options = { limit: 1_000, ...(readTs !== undefined && { readTs: BigInt(readTs) }) };
  for (const prefix of (await store.spans.exists()) ? ['', SHOP.keys.text, ORDERED_PREFIX] : ['']) {
    const hidden = prefix === '' ? [rangeOf({ prefix: NAMESPACE_MARKS.keys.first })] : [];
    for await (const { rows } of store.pages(rangeOf({ prefix }), { ...options, hidden })) {
      for (const { key, value: stored, version: storedVersion, deadline } of rows) {
        const name = key.toString('latin1');
        const value = Buffer.from(stored.toString('latin1').replace(CURSOR_SECRET, ''), 'latin1');
        const version = value.equals(stored) ? storedVersion : REWRITTEN;
        if (!name.startsWith('~'))
          lines.push(`${escape(name)} ${value.length} ${sha256(value).slice(0, 8)} ${version} ${deadline ?? '-'}`);
      }
    }
  }
  return lines;
}

/**
 * Leaves out the keys that the sample gives a deadline before the end of the test. The store rightly deletes them at some moment: a queue
 * remembers the id of a message for only a day.
 */
function unexpired(sample: KeptSample, lines: readonly string[]): string[] {
  const endTs = BigInt(Date.now() + HOUR_MS) << LOGICAL_BITS;
  const expired = new Set<string | undefined>();
  for (const [key, , , , deadline = '-'] of sample.rows.map((line) => line.split(' ')))
    if (deadline !== '-' && BigInt(deadline) <= endTs) expired.add(key);
  return lines.filter((line) => !expired.has(line.split(' ')[0])).map((line) => withKeptVersion(sample, line));
}

/**
 * Gives a rewritten definition its version and hash from the sample, because its fields may have a new order. Its size must be unchanged,
 * and `expectShop` uses its indexes.
 */
function withKeptVersion({ rows }: KeptSample, line: string): string {
  const [key, size, , version, deadline] = line.split(' ');
  if (version !== REWRITTEN) return line;
  const kept = rows.find((row) => row.startsWith(`${key} `))?.split(' ') ?? [];
  return [key, size, kept[2], kept[3], deadline].join(' ');
}

async function expectRows(opened: Client, sample: KeptSample): Promise<void> {
  const { committed, undecided } = sample.inDoubt;
  // A read waits until the shard has given up the undecided transaction.
  const values = await eventually('the transactions in doubt to end', () =>
    opened
      .snapshot((snapshot) => Promise.all([...committed, ...undecided].map((key) => snapshot.get(key))))
      .catch(() => undefined),
  );
  expect(values).toEqual(['committed', 'committed', undefined, undefined]);
  expect(unexpired(sample, await rowsOf(opened))).toEqual(unexpired(sample, sample.rows));
}

/** Reads each index of the collection `posts`. Only the last record has the word "frischer". */
async function expectPosts(opened: Client, all: NonNullable<NonNullable<KeptSample['shop']>['posts']>): Promise<void> {
  const posts = await opened.collection('posts');
  expect(await posts.check()).toMatchObject({ records: all.length, problems: [] });
  expect(await posts.find({ title: hasWords('GRUNER') }, { index: 'byText' }).toArray()).toEqual(all);
  expect(await posts.find({ title: hasWords('frischer 绿茶') }, { index: 'byText' }).toArray()).toEqual(all.slice(-1));
  const ranked = posts.find({}, { sort: { pinned: asc({ nulls: 'last' }), at: desc() }, index: 'byRank' });
  expect((await ranked.explain()).sortedInMemory).toEqual([]);
  expect(await ranked.toArray()).toEqual(
    [1, null].flatMap((value) => all.filter(({ pinned }) => pinned === value).reverse()),
  );
  const ofAdmin = posts.find({ members: some({ user: 'user 1', role: 'admin' }) }, { index: 'byMember' });
  expect(await ofAdmin.toArray()).toEqual([all[1]]);
}

/** Reads the namespace through the SDK. Afterwards its queue is empty. */
async function expectShop({ shop }: KeptSample): Promise<void> {
  if (shop === undefined) return;
  await using opened = await openClient({ endpoints, namespace: SHOP.name });
  const keys = await opened.kv.entries('', { metadata: true }).toArray();
  expect(Object.fromEntries(keys.map(({ key, value }) => [key, value]))).toEqual(shop.keys);
  for (const { key, expiresAt } of keys) expect(expiresAt !== undefined).toBe(!key.startsWith('till/'));

  const items = await opened.collection('items');
  expect(await items.find({}).toArray()).toEqual(shop.records);
  expect(await items.check()).toEqual({ records: shop.records.length, entries: 1, problems: [] });
  const tea = { name: equals('TEA', { ignoreCase: true }), state: 'open' };
  expect(await items.find(tea, { index: 'byName' }).toArray()).toEqual(shop.records.slice(-1));
  await expect(items.insert({ id: -1, name: 'tea', state: 'open' })).rejects.toMatchObject({ kind: 'already-exists' });
  if (shop.posts !== undefined) await expectPosts(opened, shop.posts);

  const messages: unknown[] = [];
  opened.queues.work('orders', ({ data }) => messages.push(data));
  await eventually('the messages', () => messages.length >= shop.messages.length);
  expect(messages).toEqual(shop.messages);
}

const run = (...args: string[]) => synod(args, { env: { SYNOD_ENDPOINTS: endpoints.join() } });

async function expectQuotas({ quotas }: KeptSample): Promise<void> {
  if (quotas === undefined) return;
  const lines = (await run('namespace', 'quota', '--json')).output.trim().split('\n');
  expect(lines.map((line): unknown => JSON.parse(line))).toMatchObject(
    Object.entries(quotas).map(([namespace, limitBytes]) => ({ namespace, limitBytes })),
  );
  await using attic = await openClient({ endpoints, namespace: 'attic' });
  await expect(attic.kv.put('lamp', 'old')).rejects.toMatchObject({ details: { reason: 'quota-exceeded' } });
  expect((await readStoreState(attic.etcd)).settings.slowQueryMs).toBe(250);
}

it.each(keptSamples().filter(({ name }) => IN_CAMPAIGN || RELEASED.includes(name)))(
  'the killed cluster $name opens with every row and its history, and keeps them through an upgrade and splits',
  async (sample) => {
    unpack(sample.name, root);
    const opened = await start(sample);
    // The history comes first, because the first round of garbage collection ends it.
    expect(await rowsOf(opened, sample.earlier.readTs)).toEqual(sample.earlier.rows);
    await expectRows(opened, sample);
    await expectQuotas(sample);
    // Nobody has finalized, so the cluster has raised an older store version by itself.
    const { settings } = await readStoreState(opened.etcd);
    expect(settings.storeVersion).toBe(sample.name === FINALIZED ? STORE_VERSION : OLDEST_STORE_VERSION);
    expect(settings.comparesAfterUpgrade).toBe(/^storage-[1-4]\b/.test(sample.name) || undefined);

    // Registrations of the killed processes stay until their leases end.
    await eventually('the upgrade', async () =>
      (await run('upgrade', 'finalize')).output.includes(`store version ${STORE_VERSION}`),
    );
    await opened.transaction((transaction) =>
      Promise.resolve(['~a', '~b'].forEach((key) => transaction.put(key, 'new'))),
    );
    await opened.store.spans.found(collectionPrefix('new'));
    const hashed = Array.from({ length: sample.shards }, (_, shard) => String(shard));
    expect(await run('shards', 'split', '--yes', ...hashed)).toMatchObject({ code: 0 });
    await kill();
    const reopened = await start(sample);
    await expectRows(reopened, sample);
    expect(await Promise.all(['~a', '~b'].map((key) => reopened.kv.get(key)))).toEqual(['new', 'new']);
    await expectShop(sample);
  },
);

const RESTORED_IN_CAMPAIGN = [
  ['storage-6', 'backup'],
  ['storage-7-namespace', 'folders'],
  ['storage-8', 'folders'],
];

it.each([
  ['storage-4', 'backup'],
  ['storage-6', 'folders'],
  ['storage-8-quota', 'folders'],
  ['storage-7-namespace', 'backup'],
  ...(IN_CAMPAIGN ? RESTORED_IN_CAMPAIGN : []),
])('%s is restored from its %s with every key and value, and its keys still expire', async (kept, source) => {
  const sample = keptSamples().find(({ name }) => name === kept) as KeptSample;
  if (source === 'backup') unpack(`${kept}-backup`, root);
  else {
    const lost = mkdtempSync(path.join(root, 'lost-'));
    unpack(kept, lost);
    const folders = ['s1', 's2', 's3'].flatMap((node) => ['--data-dir', path.join(lost, node)]);
    expect(await synod(['backup', 'save', path.join(root, 'backup'), ...folders])).toMatchObject({ code: 0 });
  }
  const opened = await start(sample);
  expect(await run('backup', 'restore', path.join(root, 'backup'))).toMatchObject({ code: 0 });
  // A restore gives every row a new version, and computes its deadline anew.
  const restored = (line: string) => {
    const [key, size, hash, , deadline] = line.split(' ');
    return [key, size, hash, deadline !== '-'];
  };
  expect(unexpired(sample, await rowsOf(opened)).map(restored)).toEqual(unexpired(sample, sample.rows).map(restored));
  await expectShop(sample);
});
