import { ownedTxnId, Permit, Rights } from '@synod/access';
import { tenant } from '@synod/access/testing';
import type { Mutation, StorageRequest } from '@synod/messages';
import { authorize } from './dispatch';
import {
  aborted,
  committed,
  decideOf,
  onePhaseOf,
  prepareOf,
  readOf,
  resolveOf,
  scanOf,
  type TxnSketch,
} from '../testing/requests';

const ada = new Permit(tenant('ada'), () => undefined);

const value = Buffer.from('v');
const txnOf = (owner: string) => ({ id: ownedTxnId('1'.repeat(32), owner), anchor: 0 });
const mutate = (...mutations: Mutation[]) =>
  ({ kind: 'mutate', shard: 0, session: 1n, sequence: 1, wait: false, mutations }) as const;
const commit = (sketch: Partial<TxnSketch>, owner = 'ada'): StorageRequest => ({
  ...onePhaseOf(0, { txn: '', ...sketch }),
  attempt: { txn: txnOf(owner), attempt: 1, priority: 1n },
});

function allows(request: StorageRequest, permit = ada): boolean {
  try {
    authorize(request, permit);
    return true;
  } catch (error) {
    expect(error).toMatchObject({ kind: 'permission-denied' });
    return false;
  }
}

function changesOf(key: Buffer, isPrefix: boolean): StorageRequest {
  return {
    kind: 'changes',
    shard: 0,
    otherShards: [],
    keys: { key, isPrefix },
    afterTs: 0n,
    throughTs: 1n,
    keysOnly: true,
  };
}

const OWN = Buffer.from('rw/own');
const [READABLE, WRITABLE, BOTH] = [['r/k', 'rw/k'], ['w/k', 'rw/k'], ['rw/k']];

it.each<[string, string[], (key: Buffer, name: string) => StorageRequest]>([
  ['a check', READABLE, (key) => mutate({ kind: 'conditional', key: OWN, checks: [{ key, version: 0n }], writes: [] })],
  [
    'a conditional write',
    WRITABLE,
    (key) => mutate({ kind: 'conditional', key: OWN, checks: [], writes: [{ key, value }] }),
  ],
  ['found-span', WRITABLE, (key) => ({ kind: 'found-span', shard: 0, key })],
  ['get', READABLE, (key) => ({ kind: 'get', shard: 0, keys: [OWN, key], wait: false })],
  ['recent get', READABLE, (key) => ({ kind: 'get-recent', shard: 0, keys: [OWN, key], maxAgeUs: 1 })],
  ['read of the past', READABLE, (_, name) => readOf(0, [name], 1n)],
  ['scan', READABLE, (_, name) => scanOf(0, name, `${name}z`, 1n)],
  ['survey', READABLE, (_, name) => ({ ...scanOf(0, name, `${name}z`, 1n), kind: 'survey', pieceBytes: 1 })],
  [
    'list',
    READABLE,
    (_, name) => ({ ...scanOf(0, name, `${name}z`, 1n), kind: 'list', otherShards: [], reverse: true, keysOnly: true }),
  ],
  [
    'committed increment',
    BOTH,
    (key) => ({ ...commit({}), writes: [{ key, value: undefined, by: 1 }] }) as StorageRequest,
  ],
  ['drop', BOTH, (start, name) => ({ kind: 'drop-range', shard: 0, start, end: Buffer.from(`${name}z`), upTo: 1n })],
  ['watch of a key', READABLE, (key) => changesOf(key, false)],
  ['watch of a prefix', READABLE, (key) => changesOf(key, true)],
  ['put', WRITABLE, (key) => mutate({ kind: 'put', key: OWN, value }, { kind: 'put', key, value })],
  ['compare-and-set', BOTH, (key) => mutate({ kind: 'compare-and-set', key, expected: value, value })],
  ['delete-if-exists', BOTH, (key) => mutate({ kind: 'delete-if-exists', key })],
  ['increment', BOTH, (key) => mutate({ kind: 'increment', key, by: 0 })],
  ['append', BOTH, (key) => mutate({ kind: 'append', key, value })],
  ['committed read', READABLE, (_, name) => commit({ reads: { [name]: 0n } })],
  ['committed write', WRITABLE, (_, name) => commit({ writes: { [name]: 'v' } })],
  [
    'committed range',
    READABLE,
    (start, name) => commit({ ranges: [{ start, end: Buffer.from(`${name}z`), readTs: 1n }] }),
  ],
])('a user may send a %s only for %j', (_kind, allowed, requestOf) => {
  const names = ['r/k', 'w/k', 'rw/k', 'rw', 'other'];
  expect(names.filter((name) => allows(requestOf(Buffer.from(name), name)))).toEqual(allowed);
});

it('a scan may end at the end of the prefix, but not beyond', () => {
  expect(['r0', 'r0\0', 'rw/z', ''].filter((end) => allows(scanOf(0, 'r/', end, 1n)))).toEqual(['r0']);
});

it('only its owner commits or aborts a transaction', () => {
  expect(['ada', 'bob'].filter((owner) => allows(commit({}, owner)))).toEqual(['ada']);
  expect(['ada', 'bob'].filter((owner) => allows(decideOf(txnOf(owner), aborted())))).toEqual(['ada']);
});

it('a user who may only read stores no decision record', () => {
  const rights = new Rights([{ kind: 'store', prefix: Buffer.alloc(0), use: 'read' }]);
  expect(allows(commit({}), new Permit({ ...tenant('ada'), rights }, () => undefined))).toBe(false);
});

it('not even root prepares or resolves', () => {
  const root = new Permit({ kind: 'user', name: 'root', rights: Rights.ALL }, () => undefined);
  expect(allows(prepareOf(0, { txn: 't' }), root)).toBe(false);
  expect(allows(resolveOf(0, txnOf('root'), committed(9n)), root)).toBe(false);
});

it('a job may use its own rows, but its owner and other jobs may not', () => {
  const own = '\0synod/jobs/{a}/';
  const permitOf = (job: string | undefined) => new Permit({ ...tenant('ada'), job }, () => undefined);
  for (const request of [
    readOf(0, [own], 1n),
    scanOf(0, own, `${own}z`, 1n),
    commit({ writes: { [`${own}m00001`]: 'v' } }),
  ])
    expect(['a', 'ab', undefined].filter((job) => allows(request, permitOf(job)))).toStrictEqual(['a']);
  expect(allows(scanOf(0, own, '', 1n), permitOf('a'))).toBe(false);
});

it('the right to write all keys does not cover the rows of another job', () => {
  const row = '\0synod/jobs/{a}/m00001';
  const permitOf = (job: string | undefined) =>
    new Permit({ kind: 'user', name: 'root', rights: Rights.ALL, job }, () => undefined);
  for (const request of [
    commit({ writes: { [row]: 'v' } }, 'root'),
    mutate({ kind: 'put', key: Buffer.from(row), value: undefined }),
  ])
    expect(['a', 'ab', undefined].filter((job) => allows(request, permitOf(job)))).toStrictEqual(['a']);
  expect(allows(readOf(0, [row], 1n), permitOf(undefined))).toBe(true);
});

it('a user claims only keys and ranges that the user may write', () => {
  const claimOf = (key: string, end?: string) => ({
    key: Buffer.from(key),
    end: end === undefined ? end : Buffer.from(end),
    shared: false,
  });
  const allowed = [claimOf('w/k'), claimOf('rw/{t}', 'rw/{t~')];
  const claims = [...allowed, claimOf('r/k'), claimOf('r/{t}', 'r/{t~'), claimOf('rw/{t}', 'z')];
  const request = { kind: 'claim', shard: 0, priority: 1n, attempt: 1, claims, leaseMs: 1, wait: false } as const;
  expect(authorize(request, ada)).toEqual({ ...request, owner: 'ada', claims: allowed });
});

it('the increment of a record needs the rights to read and write its whole collection', () => {
  const [whole, records] = [Buffer.from('\0synod/c/stock/'), Buffer.from('\0synod/c/stock/r')];
  const increments = [{ key: Buffer.concat([records, value]), definitionVersion: 1n, amounts: '', condition: '' }];
  const request = { kind: 'increment', shard: 0, session: 1n, sequence: 1, wait: false, increments } as const;
  const permitOf = (use: 'read' | 'write' | 'read-write'): Permit => {
    const rights = new Rights([
      { kind: 'store', prefix: records, use: 'read-write' },
      { kind: 'store', prefix: whole, use },
    ]);
    return new Permit({ kind: 'user', name: 'ada', rights }, () => undefined);
  };
  expect([ada, permitOf('read'), permitOf('write')].filter((permit) => allows(request, permit))).toEqual([]);
  expect(authorize(request, permitOf('read-write'))).toHaveProperty('owner', expect.any(BigInt));
});
