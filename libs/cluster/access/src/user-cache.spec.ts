import type { User } from './principal';
import { UserCache } from './user-cache';

it.each([
  [10, 2_500, false],
  [800, 2_500, true],
  [5_000, 5_001, false],
])('a lookup that took %i ms serves a caller who returns %i ms later: %s', async (lookupMs, laterMs, serves) => {
  let nowUs = 0;
  const cache = new UserCache({ monotonicUs: () => nowUs, wallMs: () => 0 }, async () => {
    nowUs += lookupMs * 1_000;
    return {} as User;
  });
  await cache.lookUp({ token: 't' }, 'client:1');
  nowUs += laterMs * 1_000;
  expect(cache.peek({ token: 't' }) !== undefined).toBe(serves);
});
