import type { Mutation } from '../rows/mutation';
import type { StorageRequest, StorageResponse } from '../storage/storage';
import { checkAnswer } from './declaration';
import { declarationOf } from './tables';

const key = Buffer.from('k');
const scan = { kind: 'scan', shard: 0, start: key, end: key, limit: 1, readTs: 1n } as const;
const packed = { kind: 'packed', rows: key, resume: undefined } as const;
const mutate = (...mutations: Mutation[]) =>
  ({ kind: 'mutate', shard: 0, session: 1n, sequence: 1, wait: false, mutations }) as const;
const check = (request: StorageRequest, answer: StorageResponse) => () =>
  checkAnswer(declarationOf(request), request, answer, 'node:1');

it.each<[string, string, StorageRequest, StorageResponse]>([
  ['of another kind to a read', 'corrupt', scan, { kind: 'released' }],
  ['of another kind to a write', 'outcome-unknown', mutate(), { kind: 'released' }],
  ['with too few values', 'corrupt', { kind: 'read', shard: 0, keys: [key], readTs: 1n }, { kind: 'read', values: [] }],
  ['that is packed unasked', 'corrupt', scan, packed],
])('an answer %s fails with %s', (_, kind, request, answer) => {
  expect(check(request, answer)).toThrow(expect.objectContaining({ kind }) as Error);
});

it('a request for packed rows accepts plain rows too', () => {
  expect(check({ ...scan, packed: true }, packed)).not.toThrow();
  expect(check({ ...scan, packed: true }, { kind: 'scan', rows: [], more: false })).not.toThrow();
});
