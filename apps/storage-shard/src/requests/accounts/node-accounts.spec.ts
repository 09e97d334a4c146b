import { type Grouping, topRows } from '@synod/accounts';
import type { StorageRequest, StorageResponse } from '@synod/messages';
import { silentLog, URGENT } from '@synod/runtime';
import { NodeAccounts } from './node-accounts';

const b = (text: string) => Buffer.from(text);
const [ANN, BOB] = ['shop\t"ann"', 'mail\t"bob"'];
const ORDER = b('\0synod/c/@eu:orders/r1');
const get = (...keys: string[]) => ({ kind: 'get', keys: keys.map(b) });
const failure = (kind: string) => ({ kind: 'error', error: { kind } });
const vote = (attempt: number, ...keys: Buffer[]) => ({
  kind: 'prepare',
  attempt: { attempt },
  writes: keys.map((key) => ({ key, value: b('secret') })),
});

function aNode() {
  const info = jest.fn();
  const accounts = new NodeAccounts({ clock: { monotonicUs: () => 0, wallMs: () => 0 }, log: { ...silentLog, info } });
  return {
    info,
    accounts,
    serve(request: object, answer: object, origin = ANN, answeredUs = 1_000) {
      const served = { origin, peer: 'peer', arrivedUs: 0, answeredUs, slicedUs: 0, work: URGENT };
      accounts.record(request as StorageRequest, answer as StorageResponse, served);
    },
    rows: (...by: Grouping[]) => topRows(accounts.report('minute').accounts, { by, sort: 'calls' }),
  };
}

it('each operation of a mixed batch is charged to its own caller and prefix', () => {
  const { serve, rows } = aNode();
  const values = [{ value: b('v') }, { value: b('v') }, { value: undefined }];
  serve(get('cart/1', 'card/2', 'cart/3'), { kind: 'got', values }, [ANN, BOB, ANN].join('\n'));
  expect(rows('user', 'application', 'shape')).toMatchObject([
    {
      user: 'ann',
      application: 'shop',
      name: 'cart/',
      shape: 'get',
      calls: 2,
      rowsExamined: 2,
      rowsReturned: 1,
      timeMs: 2,
    },
    { user: 'bob', application: 'mail', name: 'card/', calls: 1 },
  ]);
});

it('a refusal and a failure count, and a redirect does not', () => {
  const { serve, rows } = aNode();
  for (const kind of ['overloaded', 'no-space', 'permission-denied', 'not-leader', 'wrong-shard', 'expired'])
    serve(get('a/1'), failure(kind));
  expect(rows('user')).toMatchObject([{ calls: 4, refusals: 3, failures: 1, rowsExamined: 0 }]);
});

it('a changed row is a conflict, and a taken key is none', () => {
  const { serve, rows } = aNode();
  const write = (version: bigint) => ({
    kind: 'conditional',
    key: ORDER,
    checks: [{ version }],
    writes: [{ key: ORDER }],
  });
  const results = ['mismatch', 'mismatch', 'written'].map((outcome) => ({ outcome, number: 0 }));
  serve({ kind: 'mutate', mutations: [0n, 5n, 5n].map(write) }, { kind: 'mutated', results });
  expect(rows('collection')).toMatchObject([
    { namespace: 'eu', name: 'orders', calls: 3, conflicts: 1, writtenBytes: ORDER.length },
  ]);
});

it('a commit is one call for each subject, and its conflict belongs to the key that caused it', () => {
  const { serve, rows } = aNode();
  const request = vote(1, b('log/1'), ORDER, b('log/2'));
  serve(request, { kind: 'prepared' });
  serve(request, { kind: 'conflict', key: ORDER });
  expect(rows('data')).toMatchObject([
    { name: 'orders', calls: 2, conflicts: 1 },
    { name: 'log/', calls: 1, conflicts: 0, writtenBytes: 22 },
  ]);
});

it.each([
  ['a first attempt that waits', 1, undefined, ORDER, 1],
  ['a first attempt that need not wait', 1, undefined, undefined, 0],
  ['a later attempt, whose conflict is counted already', 2, undefined, ORDER, 0],
  ['a later attempt that has yielded', 2, true, undefined, 1],
])('the claim of %s counts its conflicts', (_, attempt, yielded, contended, conflicts) => {
  const { serve, rows } = aNode();
  serve({ kind: 'claim', attempt, claims: [{ key: ORDER, yielded }] }, { kind: 'claimed', contended });
  expect(rows('shape')).toMatchObject([{ shape: 'lock', conflicts }]);
});

it('the log names the collection of frequent conflicts, and the prefix of one stubborn transaction', () => {
  const { serve, info } = aNode();
  for (let count = 0; count < 9; count++) serve(vote(1, ORDER), { kind: 'conflict' });
  expect(info).not.toHaveBeenCalled();
  serve(vote(1, ORDER), { kind: 'conflict' });
  serve(vote(5, b('seat:7')), { kind: 'conflict' });
  const caller = { user: 'ann', application: 'shop', client: 'peer' };
  expect(info.mock.calls).toEqual([
    ['repeated conflicts', { ...caller, namespace: 'eu', collection: 'orders' }],
    ['repeated conflicts', { ...caller, prefix: 'seat:' }],
  ]);
});

it('the setting decides which lists are slow, and a user sees only their own', () => {
  const { serve, accounts } = aNode();
  const list = (origin: string) =>
    serve({ kind: 'list', start: b('cart/secret') }, { kind: 'listed', rows: [{}] }, origin, 50_000);
  list(ANN);
  accounts.configure({ replicas: 3, slowQueryMs: 50 });
  list(BOB);
  expect(accounts.report('minute').slowQueries).toMatchObject([
    { labels: { user: 'bob', name: 'cart/' }, durationMs: 50 },
  ]);
  expect(JSON.stringify(accounts.report('hour', 'ann'))).not.toMatch(/bob|secret/);
});

it('a read for the query of another node adds only processor time to that query', () => {
  const { serve, rows } = aNode();
  serve({ kind: 'read', keys: [ORDER] }, { kind: 'read', values: [{}] }, `${ANN}\tcount using key`);
  expect(rows('user', 'shape')).toMatchObject([{ user: 'ann', shape: 'count using key', calls: 0, cpuShare: 1 }]);
});

it('keys that begin with an id fold into the others of their namespace, and hide no collection', () => {
  const { serve, rows } = aNode();
  for (let id = 0; id < 5_000; id++) serve(get(`\0synod/n/eu/${id}/cart`), { kind: 'got', values: [{}] });
  serve(get(ORDER.toString()), { kind: 'got', values: [{}] });
  expect(rows('user', 'prefix')[0]).toMatchObject({ user: 'ann', namespace: 'eu', name: null, calls: 4_800 });
  expect(rows('collection')).toMatchObject([{ name: 'orders' }]);
});
