import { ManualTime } from '@synod/metadata/testing';
import { type Caller, SynodError } from '@synod/runtime';
import { SecureGuard } from './guard';
import { Permit } from './permit';
import type { Audience, User } from './principal';
import { Rights } from './rights';
import { tenant } from './testing';
import type { Credential } from './user-cache';

const ADA = { peer: 'a:1', token: 'secret' };

function bench() {
  const time = new ManualTime();
  const resolve = jest.fn<Promise<User | undefined>, [Credential]>().mockResolvedValue(tenant('ada'));
  const refused = jest.fn();
  const guard = new SecureGuard({ clock: time, timers: time, resolve, refused });
  const ask = async (caller: Caller | undefined, audience: Audience = 'user'): Promise<string> => {
    try {
      await guard.admit(caller, 'Get', [audience]);
      return 'admitted';
    } catch (error) {
      return (error as SynodError).kind;
    }
  };
  /** Sends `count` requests as the user Ada, two per second, and returns the answers. */
  const keepAsking = async (count: number): Promise<string[]> => {
    const answers = [];
    while (answers.length < count) answers.push(await time.advance(500_000).then(() => ask(ADA)));
    return answers;
  };
  return { time, resolve, refused, guard, ask, keepAsking };
}

it('a stranger and an oversized token are refused and reported without a lookup', async () => {
  const { ask, resolve, refused } = bench();
  for (const caller of [undefined, { peer: 'a:1' }, { ...ADA, token: 'x'.repeat(5_000) }])
    expect(await ask(caller)).toBe('unauthenticated');
  expect(resolve).not.toHaveBeenCalled();
  expect(refused).toHaveBeenCalledTimes(3);
});

it('a node counts only as its own role, and root never counts as a node', async () => {
  const { ask, resolve } = bench();
  const worker = { peer: 'a:1', node: { role: 'mapreduce-worker', nodeId: 'root' } };
  expect(await ask(worker, 'mapreduce-worker')).toBe('admitted');
  for (const audience of ['storage-shard', 'user', 'store-user', 'operator', 'job'] as const)
    expect(await ask(worker, audience)).toBe('permission-denied');
  resolve.mockResolvedValue({ kind: 'user', name: 'storage-shard', rights: Rights.ALL });
  expect(await ask({ peer: 'a:1', commonName: 'storage-shard' }, 'storage-shard')).toBe('permission-denied');
});

it('a job uses the store, but neither submits nor operates', async () => {
  const { ask, resolve } = bench();
  resolve.mockResolvedValue({ kind: 'user', name: 'root', rights: Rights.ALL, job: 'j' });
  expect(await ask(ADA, 'store-user')).toBe('admitted');
  for (const audience of ['submitter', 'operator'] as const) expect(await ask(ADA, audience)).toBe('permission-denied');
});

it('the name of a cached certificate is not a token', async () => {
  const { ask, resolve } = bench();
  await ask({ peer: 'a:1', commonName: 'ada' });
  resolve.mockResolvedValue(undefined);
  for (const token of ['ada', 'user ada']) expect(await ask({ peer: 'a:1', token })).toBe('unauthenticated');
});

it('a busy user costs one lookup a second and never waits', async () => {
  const { ask, guard, resolve, time } = bench();
  await Promise.all([ask(ADA), ask(ADA)]);
  for (let step = 0; step < 30; step++) {
    await time.advance(100_000);
    expect(guard.admit(ADA, 'Get', ['user'])).toBeInstanceOf(Permit);
  }
  expect(resolve).toHaveBeenCalledTimes(4);
});

it('a busy user who is removed is refused after the next renewal', async () => {
  const { ask, keepAsking, resolve } = bench();
  await ask(ADA);
  resolve.mockResolvedValue(undefined);
  expect(await keepAsking(3)).toEqual(['admitted', 'admitted', 'unauthenticated']);
});

it('rights outlast an outage of 10 s, and no longer', async () => {
  const { ask, keepAsking, resolve } = bench();
  await ask(ADA);
  resolve.mockRejectedValue(new SynodError('outcome-unknown', 'lost'));
  expect(await keepAsking(21)).toEqual([...Array<string>(20).fill('admitted'), 'unavailable']);
});

// Invariant `rights-are-recent`.
it('a busy user is refused during a long outage, and admitted again after it', async () => {
  const { ask, keepAsking, resolve } = bench();
  await ask(ADA);
  resolve.mockRejectedValue(new SynodError('outcome-unknown', 'lost'));
  expect((await keepAsking(30)).at(-1)).toBe('unavailable');
  resolve.mockResolvedValue(tenant('ada'));
  expect(await ask(ADA)).toBe('admitted');
});

it('an answer that took longer than 10 s admits nobody', async () => {
  const { ask, resolve, time } = bench();
  resolve.mockImplementation(() => time.advance(10_000_001).then(() => tenant('ada')));
  expect(await ask(ADA)).toBe('unavailable');
});

it('a host that guesses tokens causes few lookups and does not lock out other hosts', async () => {
  const { ask, resolve } = bench();
  resolve.mockResolvedValue(undefined);
  const guesses = Array.from({ length: 300 }, (_, index) => ask({ peer: `evil:${index}`, token: `${index}` }));
  expect(resolve).toHaveBeenCalledTimes(32);
  resolve.mockResolvedValue(tenant('ada'));
  expect(await ask(ADA)).toBe('admitted');
  expect(new Set(await Promise.all(guesses))).toEqual(new Set(['unauthenticated', 'overloaded']));
});
