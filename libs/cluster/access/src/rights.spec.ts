import * as fc from 'fast-check';
import { permissionOf, type Right, rightOf, Rights } from './rights';

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');

it.each<Right>([
  { kind: 'jobs' },
  { kind: 'operate' },
  { kind: 'store', prefix: bytes(''), use: 'read' },
  { kind: 'store', prefix: bytes('a/'), use: 'write' },
  { kind: 'store', prefix: bytes('\xff'), use: 'read-write' },
])('the right $kind survives its etcd form', (right) => {
  expect(rightOf(permissionOf(right))).toEqual(right);
});

it.each([
  ['\0', '\0'],
  ['synod:', 'synod;'],
  ['synod:jobs', '\0'],
  ['synod:store/a', ''],
  ['synod:store/a', 'synod:store/aa'],
])('the etcd permission from %j to %j grants no right', (key, end) => {
  expect(rightOf({ permType: 'READWRITE', key: bytes(key), rangeEnd: bytes(end) })).toBeUndefined();
});

it('an allowed scan contains only readable keys', async () => {
  const aKey = fc.array(fc.constantFrom(0, 1, 0xff), { maxLength: 2 }).map((digits) => Buffer.from(digits));
  await fc.assert(
    fc.property(aKey, aKey, aKey, aKey, (prefix, start, end, key) => {
      const rights = new Rights([{ kind: 'store', prefix, use: 'read' }]);
      const contained = key.compare(start) >= 0 && (end.length === 0 || key.compare(end) < 0);
      return !(contained && rights.allowsScan(start, end)) || key.subarray(0, prefix.length).equals(prefix);
    }),
    { numRuns: 3_000 },
  );
});

it.each([
  [[''], ['\0synod/c/']],
  [['app/', '\0synod/c/users/', '\0synod/c/orders/r'], ['\0synod/c/users/']],
])('the prefixes %j open the collections below %j', (prefixes, expected) => {
  const rights = new Rights(prefixes.map((prefix) => ({ kind: 'store', prefix: Buffer.from(prefix), use: 'read' })));
  expect(rights.collectionPrefixes().map(String)).toEqual(expected);
});
