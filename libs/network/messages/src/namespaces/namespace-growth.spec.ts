import { fencedNamespace, grownNamespace } from './namespace-growth';

const value = Buffer.from('v');
const key = (rest: string, namespace = 'shop') => Buffer.from(`\0synod/n/${namespace}/${rest}`);
const row = (rest: string) => key(`synod/queues/mail/${rest}`);
const record = (rest: string) => Buffer.from(`\0synod/c/@shop:orders/${rest}`);
const put = (stored: Buffer) => ({ key: stored, value });
const erase = (stored: Buffer) => ({ key: stored, value: undefined });
const commit = (...writes: { key: Buffer; value: Buffer | undefined }[]) => ({ reads: [], writes });
const after = (version: bigint, stored: Buffer) => ({ reads: [{ key: stored, version }], writes: [put(stored)] });

it.each<[string, Parameters<typeof grownNamespace>[0]]>([
  ['a put', { kind: 'put', ...put(key('a')) }],
  ['an increment', { kind: 'increment', key: key('a'), by: 1 }],
  ['the overwrite of a key', after(5n, key('a'))],
  ['a record', commit(put(record('r1')))],
  ['a put beside a deletion', commit(erase(key('a')), put(key('b')))],
  ['a new message', { kind: 'put', ...put(row('due/1/{a}')) }],
  ['a message that was read as absent', after(0n, row('due/1/{a}'))],
  ['a message set in place of none', { kind: 'compare-and-set', expected: undefined, ...put(row('due/1/{a}')) }],
  ['a new message beside the acknowledgement of another', commit(erase(row('due/1/{a}')), put(row('due/2/{b}')))],
  ['two messages for one', commit(erase(row('due/1/{a}')), put(row('due/2/{a}')), put(row('held/{a}/3')))],
  ['the data of a message', commit(put(row('data/{a}')))],
  ['an unknown row of a queue', commit(put(row('mine')))],
])('%s grows its namespace', (_, change) => {
  expect(grownNamespace(change, new Set(['shop']))).toBe('shop');
  expect(grownNamespace(change, new Set(['sho']))).toBeUndefined();
});

it.each<[string, Parameters<typeof grownNamespace>[0]]>([
  ['a deletion', { kind: 'delete-if-exists', key: key('a') }],
  ['the renewal of a key', { kind: 'renew', key: key('a'), ttlMs: 1_000 }],
  ['a bulk deletion with its progress', commit(erase(record('r1')), put(record('p1')), put(record('')))],
  ['a lease', { kind: 'compare-and-set', expected: value, ...put(row('due/1/{a}')) }],
  ['a lease in a transaction', after(5n, row('due/1/{a}'))],
  ['a retry', commit(erase(row('due/1/{a}')), put(row('due/2/{a}')), put(row('places/{i}')))],
  ['a dead letter', commit(put(row('dead/2/{b}')))],
  ['a result', commit(put(row('results/{i}')))],
  ['a pause', commit(put(row('settings')))],
  ['a key of the default namespace', commit(put(Buffer.from('shop/a')))],
])('%s does not', (_, change) => {
  expect(grownNamespace(change, new Set(['shop']))).toBeUndefined();
});

it('a change of several namespaces names the full one', () => {
  expect(grownNamespace(commit(put(key('a', 'free')), put(key('a'))), new Set(['shop']))).toBe('shop');
});

it.each<[string, Parameters<typeof fencedNamespace>[0], string | undefined]>([
  ['a put', { kind: 'put', ...put(key('a')) }, 'shop'],
  ['an increment', { kind: 'increment', key: key('a'), by: 1 }, 'shop'],
  ['the lease of a message', after(5n, row('due/1/a{t}')), 'shop'],
  ['the first row of a worker', commit(put(row('about'))), 'shop'],
  ['a new collection', after(0n, record('')), 'shop'],
  ['a change of a record', after(5n, record('r1')), 'shop'],
  ['a change of a definition', after(5n, record('')), undefined],
  ['deletions', commit(erase(key('a')), erase(record(''))), undefined],
  ['a deletion if the key exists', { kind: 'delete-if-exists', key: key('a') }, undefined],
  ['a put in another namespace', commit(put(key('a', 'shop2'))), undefined],
])('a fence judges %s', (_, change, refusing) => {
  expect(fencedNamespace(change, new Set(['shop']))).toBe(refusing);
});
