import { userRemovalCodec, userRemovalKey } from './user-removal';

it('the removal of a user is stored as in 0.6.0', () => {
  const key = Buffer.from('\0synod/removed-users/49915e0d7d4b402e3017d010bc1c0e83cac6c797d6c16e66340fe3268693a6a1');
  const value = Buffer.from('{"atMs":1799570000000}');
  expect(userRemovalKey('ann')).toEqual(key);
  expect(userRemovalCodec.decode({ key, value })).toEqual({ atMs: 1_799_570_000_000 });
  expect(userRemovalCodec.encode({ atMs: 1_799_570_000_000 })).toEqual(value);
});
