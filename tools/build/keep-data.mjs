#!/usr/bin/env node
// Keeps the data folders that a built checkout writes, as a sample of its format. See apps/storage-shard/testdata/README.md.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { build } from 'esbuild';

import { WORKSPACE } from './build.mjs';

const { values: flags } = parseArgs({
  options: {
    name: { type: 'string' },
    checkout: { type: 'string', default: WORKSPACE },
    port: { type: 'string', default: '25000' },
    restarts: { type: 'string', default: '1' },
    // Seconds to wait halfway through the writes. After 30 s, a cluster has logged its first round of garbage collection.
    pause: { type: 'string', default: '0' },
    backup: { type: 'boolean', default: false },
    split: { type: 'boolean', default: false },
    compress: { type: 'boolean', default: false },
    namespace: { type: 'boolean', default: false },
    search: { type: 'boolean', default: false },
    quota: { type: 'boolean', default: false },
  },
});
const TESTDATA = path.join(WORKSPACE, 'apps/storage-shard/testdata');
const SHARDS = 4;
const NODES = ['s1', 's2', 's3'];
const KEYS = 150;
/** Keys to write after the last restart. More reads would make LevelDB merge all tables into one. */
const LATE_KEYS = 15;
const COLLECTION = '\0synod/c/kept/';
/** Beginnings of the stored keys and collections of the namespace `shop`. */
const SHOP_PREFIXES = ['\0synod/n/shop/', '\0synod/c/@shop:'];
/** Quota of each namespace, in bytes. The namespace `attic` holds more than its quota. */
const QUOTAS = { attic: 1_000, shop: 10_000_000 };
const TEN_YEARS_MS = 10 * 365 * 86_400_000;
const checkout = path.resolve(flags.checkout);
const sample = path.join(TESTDATA, flags.name ?? assert.fail('--name is missing'));
assert(!existsSync(`${sample}.json`), 'a kept sample never changes');
assert(flags.namespace || !(flags.search || flags.quota), '--search and --quota need --namespace');

const folder = mkdtempSync(path.join(tmpdir(), 'synod-kept-'));
/** While this file exists, the creation of a table hangs, as on a slow disk. So no store flushes, however busy the machine is. */
const STALL = path.join(folder, 'stall');
const SLOW_DISK = path.join(folder, 'slow-disk.cjs');
writeFileSync(
  SLOW_DISK,
  `const { existsSync, promises } = require('node:fs');
  const { open } = promises;
  const hangs = (file, flags) => flags !== 'r' && /[.]table$/.test(file) && existsSync(${JSON.stringify(STALL)});
  promises.open = (...args) => (hangs(...args) ? new Promise(() => {}) : open(...args));`,
);
const address = (offset) => `127.0.0.1:${Number(flags.port) + offset}`;
const inCheckout = (...files) => files.map((file) => path.join(checkout, file)).find(existsSync);
const running = new Map();
/** Acknowledged value of each key, which is written in Latin-1. */
const model = new Map();
/** Acknowledged contents of the namespace `shop`. */
const shopModel = { keys: {}, records: [], messages: [] };
/** Connection to that namespace, if the sample has it. */
let shop;
/** The checkout's module `synod`, if the sample has a namespace. */
let sdk;
const bytes = (text) => Buffer.from(text, 'latin1');
const sha256 = (data) => createHash('sha256').update(data).digest('hex');

/** Loads a source file of the checkout, with the checkout's packages. */
async function load(file) {
  const outfile = path.join(folder, `${sha256(file)}.cjs`);
  const tsconfig = inCheckout('tsconfig.base.json', 'tsconfig.json');
  await build({
    entryPoints: [file],
    outfile,
    tsconfig,
    bundle: true,
    platform: 'node',
    target: 'node26',
    packages: 'external',
  });
  return createRequire(outfile)(outfile);
}

/** Returns the checkout's store client, with short calls for raw keys. The checkouts up to 0.5.0 export such a client themselves. */
async function connectToStore(options) {
  const { connect, openClient, SynodClient } = await load(
    inCheckout('libs/sdk/src/index.ts', 'libs/cluster/client/src/index.ts', 'libs/client/src/index.ts'),
  );
  if (SynodClient !== undefined) return connect(options);
  const { rangeOf } = await load(inCheckout('libs/cluster/routing/src/index.ts'));
  const { store, close } = await openClient(options);
  const { direct, router, routing, spans, timestamps, transactions } = store;
  const kv = {
    put: (key, value, ttlMs) => direct.mutate({ kind: 'put', key, value, ttlMs }),
    delete: (key) => direct.mutate({ kind: 'put', key, value: undefined }),
    async *rows({ readTs, prefix }) {
      const hidden = prefix === undefined ? [rangeOf({ prefix: '\0synod/n/' })] : [];
      for await (const { rows } of store.pages(rangeOf({ prefix }), { limit: 1_000, readTs, hidden })) yield* rows;
    },
  };
  const transaction = (work) => transactions.run(work);
  return { kv, transaction, close, direct, router, routing, spans, timestamps, transactions };
}

function start(service, id, port, own) {
  const program = inCheckout(`dist/apps/${service}/main.js`);
  const listen = ['--listen', address(port), '--http-listen', address(port + 1), '--log-level', 'error'];
  const common = ['--node-id', id, '--data-dir', path.join(folder, id), ...listen];
  running.set(id, spawn(process.execPath, ['--require', SLOW_DISK, program, ...common, ...own], { stdio: 'inherit' }));
}

function startStorage() {
  for (const [index, id] of NODES.entries())
    start('storage-shard', id, 10 + 3 * index, ['--consensus', address(0), '--peer-listen', address(12 + 3 * index)]);
}

async function ready(ports) {
  for (const port of ports)
    while (
      !(await fetch(`http://${address(port + 1)}/readyz`).then(
        ({ ok }) => ok,
        () => false,
      ))
    )
      await sleep(100);
}

function stop(ids, signal) {
  const children = ids.map((id) => running.get(id));
  for (const id of ids) running.delete(id);
  return Promise.all(children.map((child) => child.kill(signal) && once(child, 'exit')));
}

/** Overwrites and deletes a part of the keys, with small, empty and large values, and commits a transaction over all shards. */
async function write(client, round, keys = KEYS) {
  const put = (key, value, ttlMs) => client.kv.put(bytes(key), bytes(value), ttlMs).then(() => model.set(key, value));
  const change = (index) => {
    const key = index % 25 === 0 ? `\xff\0binary\0${index}` : `key/${index}`;
    if (round > 0 && (index + round) % 7 === 0) return client.kv.delete(bytes(key)).then(() => model.delete(key));
    if (round > 0 && (index + round) % 3 !== 0) return undefined;
    return put(key, `${round}/${index}`.repeat([1, 1, 0, 4, 300][(index + round) % 5]));
  };
  for (let first = 0; first < keys; first += LATE_KEYS)
    await Promise.all(Array.from({ length: LATE_KEYS }, (_, index) => change(first + index)));
  // Releases without times to live ignore the third argument.
  await put(`expiring/${round}`, 'x', TEN_YEARS_MS);
  const accounts = Array.from({ length: 12 }, (_, index) => `account/${index}`);
  await client.transaction(async (transaction) => accounts.forEach((key) => transaction.put(key, `${round}`)));
  for (const key of accounts) model.set(key, `${round}`);
  if (client.spans !== undefined) await writeOrdered(client, round);
  if (shop !== undefined) await Promise.all([writeShopKeys(round), writeShopRecords(round), enqueueInShop(round)]);
  if (flags.search) await writeShopPosts(round);
}

/** Writes keys with extended mutations. */
async function writeShopKeys(round) {
  const expiresAt = new Date(Date.now() + TEN_YEARS_MS);
  await shop.kv.put(`session/${round}`, 'open', { expiresAt });
  assert.equal(await shop.kv.deleteIfExists(`session/${round - 2}`), round >= 2);
  await shop.kv.incrementEntry('hits', 1, { expiresAt });
  shopModel.keys[`session/${round}`] = 'open';
  delete shopModel.keys[`session/${round - 2}`];
  shopModel.keys.hits = `${round + 1}`;
}

/** Adds a record to a partial index, and changes it by increments and by a chain. The previous round's record leaves the index. */
async function writeShopRecords(round) {
  const byName = { fields: ['name'], unique: true, where: { state: 'open' }, ignoreCase: true };
  const items = await shop.collection('items', { key: ['id'], indexes: { byName } });
  const [sold, id] = [{ id: 2 * round, name: 'Tea', state: 'closed' }, 2 * round + 1];
  if (round > 0) {
    await items.update({ id: id - 2 }, { state: 'closed' });
    shopModel.records[id - 2].state = 'closed';
  }
  // A function that the client has seen before, and that ends with an insert, commits with live checks.
  const tills = ['a', 'b', 'c', 'd'].map((name) => `till/${name}`);
  await shop.transaction(async (tx) => {
    for (const key of tills) tx.increment(key);
    await items.in(tx).insert(sold);
  });
  await shop.transaction((tx) => items.in(tx).insert({ id, name: 'Tea', state: 'open', left: 10, views: 0 }));
  await Promise.all([1, 2].map((count) => items.increment({ id }, { left: -count }, { if: { state: 'open' } })));
  // Concurrent updates of one record form a chain.
  const view = () => items.update({ id }, (item) => ({ ...item, views: item.views + 1 }));
  await Promise.all(Array.from({ length: 4 }, view));
  for (const key of tills) shopModel.keys[key] = `${round + 1}`;
  shopModel.records.push(sold, { id, name: 'Tea', state: 'open', left: 7, views: 4 });
}

/** Adds a record to indexes with words, with directions, and over an array of objects. The previous round's record loses a word. */
async function writeShopPosts(id) {
  const indexes = {
    byText: { words: ['title'] },
    byRank: [sdk.asc('pinned', { nulls: 'last' }), sdk.desc('at')],
    byMember: ['members.user', 'members.role'],
  };
  const posts = await shop.collection('posts', { key: ['id'], indexes });
  shopModel.posts ??= [];
  if (id > 0) shopModel.posts[id - 1] = await posts.update({ id: id - 1 }, { title: 'Grüner Tee' });
  const members = ['admin', 'reader'].map((role, at) => ({ user: `user ${id + at}`, role }));
  shopModel.posts.push(
    await posts.insert({ id, title: 'Frischer grüner Tee 绿茶', pinned: id % 2 || null, at: id, members }),
  );
}

/** Fills the namespace `attic`, and sets the quotas and the threshold of slow queries. */
async function setQuotas() {
  const attic = await sdk.connect({ endpoints: [address(0)], namespace: 'attic' });
  await attic.kv.put('box', 'x'.repeat(2 * QUOTAS.attic)).finally(() => attic.close());
  for (const [name, limit] of Object.entries(QUOTAS)) synod('namespace', 'quota', name, '--size', `${limit / 1_000}kB`);
  synod('settings', '--slow-query', '250ms');
}

async function enqueueInShop(round) {
  await shop.queues.enqueue('orders', { round }, { id: `order-${round}`, group: 'ada' });
  shopModel.messages.push({ round });
}

/** Changes the definition of a collection, and adds an expiring row with one dependent. */
async function writeOrdered({ spans, direct, transactions }, round) {
  const [key, record, entry] = ['', `record/${round}`, `entry/${round}`].map((name) => `${COLLECTION}${name}`);
  await spans.found(bytes(key));
  const values = { [key]: `${round}`, [record]: `\x01\x07entry/${round}`, [entry]: '' };
  const writes = Object.entries(values).map(([name, value]) => ({
    key: bytes(name),
    value: bytes(value),
    ttlMs: name === record ? TEN_YEARS_MS : undefined,
  }));
  const checks = [{ key: bytes(key), version: (await direct.get(bytes(key))).version }];
  const write = { kind: 'conditional', key: bytes(key), checks, writes };
  if (direct.isSpread?.(write)) await transactions.run((tx) => tx.get(write.key).then(() => tx.writeAll(writes)));
  else await direct.mutate(write);
  for (const [name, value] of Object.entries(values)) model.set(name, value);
}

function synod(...args) {
  execFileSync(process.execPath, [inCheckout('dist/apps/cli/main.js'), ...args, '--endpoints', address(0)], {
    stdio: 'inherit',
  });
}

/** Splits the last hashed shard, and the ordered one between the entries and the records. */
async function split({ transactions, routing }) {
  synod('shards', 'split', '--yes', `${SHARDS - 1}`);
  const keys = ['filler/1', 'filler/2'].map((name) => `${COLLECTION}${name}`);
  for (const key of keys) model.set(key, 'x'.repeat(2_000));
  await transactions.run(async (tx) => {
    await tx.get(bytes(COLLECTION));
    for (const key of keys) tx.put(bytes(key), bytes(model.get(key)));
  });
  synod('settings', '--split-size', '3kB');
  while (routing.map.heirsOf(SHARDS).length < 2) await sleep(100);
}

/** Returns one line for each row, after it has compared the rows with the acknowledged writes. */
async function read(client) {
  const readTs = await client.timestamps.next();
  const rows = [];
  const inShop = shop === undefined ? [] : SHOP_PREFIXES;
  for await (const row of client.kv.rows({ readTs })) rows.push(row);
  for (const prefix of client.spans === undefined ? [] : [...inShop, COLLECTION])
    for await (const row of client.kv.rows({ readTs, prefix })) rows.push(row);
  // The model lacks the stored form of the namespace. The tests compare `shopModel` with the answers of the SDK.
  const texts = rows.map(({ key, value }) => [key.toString('latin1'), value.toString('latin1')]);
  assert.deepEqual(new Map(texts.filter(([key]) => !inShop.some((prefix) => key.startsWith(prefix)))), model);
  const line = ({ key, value, version, deadline }) =>
    `${escape(key.toString('latin1'))} ${value.length} ${sha256(value).slice(0, 8)} ${version} ${deadline ?? '-'}`;
  return { readTs: String(readTs), rows: rows.map(line) };
}

/** Prepares a transaction at shards 0 and 1, and never sends phase 2. If `state` is `committed`, its anchor records the commit. */
async function leaveInDoubt(client, state) {
  const beginTs = await client.timestamps.next();
  const { datedTxnId = () => sha256(state).slice(0, 32) } = twoPhaseCommit;
  const txn = { id: datedTxnId(beginTs), anchor: 0 };
  const keys = [0, 1].map((shard) => {
    for (let at = 0; ; at++) if (client.routing.shardOf(bytes(`~${state}/${at}`)) === shard) return `~${state}/${at}`;
  });
  const { router } = client;
  // The checkouts up to 0.3.0 have `request` in place of `send`.
  const ask = (shard, request) => router.send?.({ shard, ...request }) ?? router.request(shard, { shard, ...request });
  const attempt = { txn, attempt: 1, priority: beginTs };
  const work = (shard) => ({
    attempt,
    alone: false,
    reads: [],
    ranges: [],
    writes: [{ key: bytes(keys[shard]), value: bytes(state) }],
  });
  const vote = await ask(1, { kind: 'prepare', ...work(1) });
  assert.equal(vote.kind, 'prepared');
  if (state !== 'committed') return keys;
  let answer;
  if (inCheckout('apps/storage-shard/src/leader', 'apps/storage-shard/src/host/prepares.ts') !== undefined)
    answer = await ask(0, { kind: 'commit-one-phase', afterTs: vote.prepTs, ...work(0) });
  else {
    // Release 0.1 prepares the anchor too.
    const { prepTs: commitTs } = await ask(0, { kind: 'prepare', ...work(0) });
    answer = await ask(0, { kind: 'decide', txn, proposal: { state, attempt: 1, commitTs }, participants: [0, 1] });
  }
  assert.equal(answer.record.state, state);
  return keys;
}

/** Returns the number and the hash of all rows in a copy of a node's store, as the checkout's engine reads them. */
async function storedRows(nodeId) {
  const copy = path.join(folder, 'copy');
  rmSync(copy, { recursive: true, force: true });
  cpSync(path.join(folder, nodeId), copy, { recursive: true, filter: (file) => !file.endsWith('LOCK') });
  const { NodeStorage } = await load(
    inCheckout(
      'apps/storage-shard/src/maintenance/disk/node-storage.ts',
      'apps/storage-shard/src/disk/node-storage.ts',
    ),
  );
  let storage, store;
  if (NodeStorage !== undefined) {
    const log = { debug() {}, info() {}, warn() {}, error() {} };
    storage = await NodeStorage.open({ folder: copy, nodeId, reserveBytes: 0, log });
    store = await storage.openStore((error) => Promise.reject(error));
  } else {
    const { LevelStore } = await load(inCheckout('libs/storage/table-engine/src/index.ts'));
    store = await LevelStore.open({ folder: path.join(copy, 'level') });
  }
  const snapshot = store.snapshot();
  const lines = [];
  for await (const { key, value } of snapshot.range({ start: Buffer.alloc(0), end: Buffer.of(0xff) }))
    lines.push(`${key.toString('hex')} ${value.toString('hex')}`);
  snapshot.release();
  await store.close();
  await storage?.data.release();
  return { nodeId, count: lines.length, sha256: sha256(lines.join('\n')) };
}

/** Lets the checkout's engine compress the store of a stopped node. A node does that only with more data than a sample should have. */
async function compress(nodeId) {
  const { TableStore, sizesWithCache } = await load(inCheckout('libs/storage/table-engine/src/index.ts'));
  const { tablesIn } = await load(inCheckout('apps/storage-shard/src/maintenance/folders.ts'));
  const sizes = { ...sizesWithCache(), largeTables: Number.EPSILON };
  // `mayCompress` is a function, because the engine of release 0.5.0 calls it. The present engine takes it for true.
  const store = await TableStore.open({ ...tablesIn(path.join(folder, nodeId)), sizes, mayCompress: () => true });
  while (store.usage.storedBytes > store.usage.recordBytes / 2) await sleep(100);
  await store.close();
}

function pack(archive, names) {
  execFileSync('tar', ['--exclude=LOCK', '--sort=name', '--sparse', '-czf', archive, '-C', folder, ...names]);
}

symlinkSync(inCheckout('node_modules'), path.join(folder, 'node_modules'));
const twoPhaseCommit = await load(
  inCheckout('libs/algorithms/two-phase-commit/src/index.ts', 'libs/two-phase-commit/src/index.ts'),
);
let client;
try {
  const founders = ['--peer-listen', address(2), '--initial-cluster', `c1=http://${address(2)}`];
  start('consensus', 'c1', 0, [...founders, '--shards', `${SHARDS}`]);
  start('txn-coordinator', 't1', 5, ['--consensus', address(0)]);
  startStorage();
  await ready([10, 13, 16, 5]);
  client = await connectToStore({ endpoints: [address(0)] });
  if (flags.namespace) {
    sdk = await load(inCheckout('libs/sdk/src/sdk.ts', 'libs/cluster/client/src/sdk.ts'));
    shop = await sdk.connect({ endpoints: [address(0)], namespace: 'shop' });
  }
  if (flags.quota) await setQuotas();
  const restarts = Number(flags.restarts);
  let earlier;
  for (let round = 0; round < restarts; round++) {
    await write(client, round);
    if (round === restarts >> 1) await sleep(Number(flags.pause) * 1_000);
    if (round === restarts >> 1 && flags.split) await split(client);
    earlier = await read(client);
    // A restart moves the rows from the engine's journal into a table.
    await stop(NODES, 'SIGTERM');
    if (round === restarts - 1 && flags.compress) for (const nodeId of NODES) await compress(nodeId);
    startStorage();
    await ready([10, 13, 16]);
  }
  await write(client, restarts, LATE_KEYS);
  // The stores flush in the meantime. The writes after this pause are only in the logs.
  await sleep(12_000);
  writeFileSync(STALL, '');
  await write(client, restarts + 1, LATE_KEYS);
  const { rows } = await read(client);
  if (flags.backup) {
    synod('backup', 'save', path.join(folder, 'backup'));
    pack(`${sample}-backup.tar.gz`, ['backup']);
  }
  const inDoubt = {
    committed: await leaveInDoubt(client, 'committed'),
    undecided: await leaveInDoubt(client, 'undecided'),
  };
  await stop([...running.keys()], 'SIGKILL');
  pack(`${sample}.tar.gz`, ['c1', ...NODES]);

  const { format } = JSON.parse(readFileSync(path.join(folder, 's1/VERSION'), 'utf8'));
  const stores = [];
  // The conversion from format 1 changes the rows, so only what clients see can be compared.
  if (format > 1) for (const nodeId of NODES) stores.push(await storedRows(nodeId));
  const commit = execFileSync('git', ['-C', checkout, 'rev-parse', '--short=8', 'HEAD'], { encoding: 'utf8' }).trim();
  const kept = {
    name: flags.name,
    commit,
    format,
    shards: SHARDS,
    stores,
    inDoubt,
    rows,
    earlier,
    shop: shop && shopModel,
    quotas: flags.quota ? QUOTAS : undefined,
  };
  writeFileSync(`${sample}.json`, `${JSON.stringify(kept, null, 2)}\n`);
} finally {
  await client?.close();
  await shop?.close();
  await stop([...running.keys()], 'SIGKILL');
  rmSync(folder, { recursive: true });
}
