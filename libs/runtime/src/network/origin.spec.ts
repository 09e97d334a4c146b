import { originOfBatch, originOfCall, originOfPart, parseOrigin, verifiedOrigin } from './origin';

const peer = 'p';
const FOR_BOB = 'shop\t"bob"';
const node = (role: string) => ({ peer, node: { role, nodeId: 'n' } });

it.each([
  ['a coordinator', node('txn-coordinator'), 'bob'],
  ['a storage node', node('storage-shard'), 'bob'],
  ['a worker', node('mapreduce-worker'), ''],
  ['a user', { peer, commonName: 'ann', user: 'ann' }, 'ann'],
  ['a user who is not verified yet', { peer, token: 't' }, ''],
  ['a node with the token of a user', { ...node('txn-coordinator'), token: 't', user: 'ann' }, 'ann'],
])('work that %s sends in the name of bob is charged rightly', (_, caller, user) => {
  expect(parseOrigin(verifiedOrigin(caller, FOR_BOB)).user).toBe(user);
});

it('a user cannot hide calls in further lines, or as parts of a query', () => {
  for (const given of [`a\n${FOR_BOB}`, originOfPart('a', 'count')])
    expect(verifiedOrigin({ peer, user: 'ann' }, given)).toBe('\t"ann"');
});

it('any name of a user survives the way through a node', () => {
  const user = '李\t"\n';
  const origin = originOfCall({ peer, user, metadata: () => 'shop' });
  expect(parseOrigin(originOfPart(origin, 'count'))).toEqual({ application: 'shop', user, partOf: 'count' });
});

it('a malformed origin counts as none', () => {
  expect(parseOrigin(`${'x'.repeat(65)}\t{`)).toEqual({ application: '', user: '', partOf: '' });
});

it('a batch has a line for each operation only if their origins differ', () => {
  expect([originOfBatch(['a', 'a']), originOfBatch(['a', undefined, 'b'])]).toEqual(['a', 'a\n\nb']);
});
