import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Rights, type User } from '@synod/access';
import { guardOf, tenant } from '@synod/access/testing';
import { Account, USAGE_SHARDS_MAX } from '@synod/accounts';
import { collectionPrefix, rangesOfNamespace, type storageV1 } from '@synod/messages';
import { addReferences, encodeDefinition, withDeclaration } from '@synod/records';
import type { CallContext } from '@synod/rpc';
import { openDisk, systemTimers } from '@synod/runtime';
import { TableStore } from '@synod/table-engine';
import { RowKeys, ShardMemory, ShardRowsReader } from '../../state/rows/shard-rows';
import { Ownership } from '../../state/splits/ownership';
import { accountsService } from './accounts-service';

const readerOf = (name: string, prefixes: readonly Buffer[]): User => ({
  kind: 'user',
  name,
  rights: new Rights(prefixes.map((prefix) => ({ kind: 'store', prefix, use: 'read' }))),
});
const SHOP = rangesOfNamespace('shop').map(({ start }) => start);
const USERS: readonly User[] = [
  {
    kind: 'user',
    name: 'operator',
    rights: new Rights([{ kind: 'operate' }, { kind: 'store', prefix: Buffer.alloc(0), use: 'read' }]),
  },
  {
    kind: 'user',
    name: 'blind',
    rights: new Rights([{ kind: 'operate' }, { kind: 'store', prefix: Buffer.from('r/'), use: 'read' }]),
  },
  tenant('tenant'),
  readerOf('shop', SHOP),
  readerOf('part of shop', SHOP.slice(0, 1)),
];

let root: string;
let store: TableStore;
let service: Required<ReturnType<typeof accountsService>>;
/** Replicas of the node. It has only shard 0. */
let hosts: Map<number, object>;
let pause: () => Promise<void> | undefined;
const report = jest.fn(() => ({ accounts: [] as Account[], slowQueries: [], coveredMs: 0, ownOnly: false }));

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'synod-accounts-'));
  store = await TableStore.open({ disk: openDisk(root), timers: systemTimers, folder: 't' });
  const keys = new RowKeys(Buffer.from('s'));
  for (const key of ['r/1', 'w/1', '\0synod/n/shop/carts/1', '\0synod/n/blog/posts/1'])
    store.transaction((tx) => keys.versions.put(tx, Buffer.from(key), 1n, Buffer.from('value')));
  await store.flush();
  const stateMachine = { ownership: new Ownership(), rows: new ShardRowsReader(store, keys, new ShardMemory()) };
  hosts = new Map([[0, { stateMachine }]]);
  pause = () => undefined;
  const indexes = ['@shop:orders', '@blog:posts'].map((collection) => ({ collection, id: 1, name: 'byTime' }));
  const node = {
    accounts: { report, usedIndexes: { isIncomplete: false, sinceUs: 0, list: () => indexes } },
    quotas: { all: () => [{ namespace: 'shop' }, { namespace: 'blog' }] },
    replicas: { hosts },
    withdrawal: {},
    options: { ports: { clock: { monotonicUs: () => 0 }, scheduler: { pause: () => pause() } } },
  };
  service = accountsService(node as never, guardOf(...USERS)) as typeof service;
});

afterEach(async () => {
  await store.close();
  rmSync(root, { recursive: true });
});

const as = (user: string): CallContext =>
  ({ token: user, metadata: () => undefined, signal: new AbortController().signal }) as unknown as CallContext;

const usage = async (user: string, namespace = '', shards = [0]): Promise<storageV1.GetUsageResponse> =>
  service.GetUsage({ shards, namespace }, as(user));

it('only an operator gets the accounts of other users', async () => {
  await service.GetAccounts({ hour: true }, as('operator'));
  await service.GetAccounts({ hour: false }, as('tenant'));
  expect(report.mock.calls).toEqual([
    ['hour', undefined],
    ['minute', 'tenant'],
  ]);
});

it.each([
  ['operator', '', ['carts/', 'posts/', 'r/', 'w/']],
  ['operator', 'blog', ['posts/']],
  ['tenant', '', ['r/']],
  ['shop', '', ['carts/']],
  ['shop', 'blog', []],
])('the user %s, who asks for the namespace "%s", gets the sizes of %j', async (user, namespace, names) => {
  const { lines = [], ownOnly } = await usage(user, namespace);
  expect([lines.map(({ name }) => name).sort(), ownOnly]).toEqual([names, user !== 'operator']);
});

it('an operator sees the first part of keys only with the right to read them', async () => {
  const labels = { user: 'tenant', application: '', namespace: '', kind: 'keys', shape: 'get' } as const;
  const accounts = ['r/', 'secret/'].map((name) => new Account({ ...labels, name }));
  report.mockReturnValueOnce({ accounts, slowQueries: [], coveredMs: 0, ownOnly: false });
  const answer = await service.GetAccounts({ hour: false }, as('blind'));
  expect(answer.accounts?.map((account) => account.labels?.name)).toEqual(['r/', undefined]);
  const { lines = [] } = await usage('blind');
  expect(lines.flatMap(({ name }) => name ?? [])).toEqual(['r/']);
  expect(lines.reduce((sum, { rows }) => sum + Number(rows), 0)).toBe(4);
});

it('a quota shows only to those who may read all of its namespace', async () => {
  const seen = async (user: string) =>
    (await service.GetQuotas({}, as(user))).quotas?.map(({ namespace }) => namespace);
  expect(await Promise.all(['operator', 'shop', 'part of shop'].map(seen))).toEqual([['shop', 'blog'], ['shop'], []]);
});

it('a used index shows only to those who may read its collection', async () => {
  expect((await service.GetUsedIndexes({}, as('shop'))).indexes).toEqual([
    { namespace: 'shop', collection: 'orders', id: 1, name: 'byTime' },
  ]);
});

it('an index that lists the children of a reference cannot count as unused', async () => {
  const indexes = ['a', 'b'].map((field) => ({ name: `by-${field}`, fields: [field], unique: false }));
  const references = ['a', 'c'].map(
    (name) => ({ name, collection: 'c', on: { id: name }, onDelete: 'restrict' }) as const,
  );
  const declared = { key: ['id'], indexes, references };
  const all = new Map([['c', withDeclaration('c', undefined, declared)]]);
  addReferences(all, 'c', declared, 'new');
  const { versions } = new RowKeys(Buffer.from('s'));
  store.transaction((tx) => versions.put(tx, collectionPrefix('c'), 1n, encodeDefinition(all.get('c')!)));
  await store.flush();
  expect((await usage('operator')).indexes).toMatchObject([{ name: 'by-b' }]);
});

it('a shard does not count as measured if the node lacks it, or loses it meanwhile', async () => {
  expect((await usage('operator', '', [0, 1])).shards).toEqual([0]);
  pause = () => void hosts.delete(0);
  expect(await usage('operator')).toMatchObject({ shards: [], lines: [] });
});

it('a request for too many shards is refused', async () => {
  const shards = Array.from({ length: USAGE_SHARDS_MAX + 1 }, (_, shard) => shard);
  await expect(usage('operator', '', shards)).rejects.toMatchObject({ kind: 'invalid-argument' });
});

it('the ninth waiting request for sizes of one user is refused, and another user is still served', async () => {
  let resume = (): void => undefined;
  const resumed = new Promise<void>((resolve) => (resume = resolve));
  pause = () => resumed;
  const waiting = Array.from({ length: 8 }, () => usage('tenant'));
  await expect(usage('tenant')).rejects.toMatchObject({ kind: 'overloaded' });
  waiting.push(usage('shop'));
  resume();
  expect((await Promise.all(waiting)).map(({ shards }) => shards)).toEqual(waiting.map(() => [0]));
  expect((await usage('tenant')).shards).toEqual([0]);
});
