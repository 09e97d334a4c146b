import { callWithin } from '../call';
import type { Timers } from '../time/clock';
import { type ErrorKind, SynodError } from '../errors';
import { type Effect, Failover } from './failover';
import { SteppedTime } from '../testing/stepped-time';

/** Runs a request against nodes `a` and `b`. Each try takes 10 ms, and fails with the next kind; the last kind repeats. */
async function run(effect: Effect, kinds: readonly (ErrorKind | 'ok')[], timeoutUs = 1_000_000) {
  let nowUs = 0;
  const clock = { monotonicUs: () => nowUs, wallMs: () => 0 };
  const timers: Timers = {
    after(delayUs, due) {
      const immediate = setImmediate(() => {
        nowUs += delayUs;
        due();
      });
      return () => clearImmediate(immediate);
    },
  };
  const random = { below: (bound: number) => bound - 1, bytes: (length: number) => Buffer.alloc(length) };
  const target = { name: 'the service', candidates: () => ['a', 'b'], led: true, leader: undefined };
  const asked: string[] = [];
  const ask = async (address: string, leftUs: number): Promise<string> => {
    const kind = kinds[Math.min(asked.push(address), kinds.length) - 1] ?? 'ok';
    nowUs += Math.min(10_000, leftUs);
    if (leftUs < 10_000) throw new SynodError('outcome-unknown', 'no answer');
    if (kind === 'ok') return kind;
    throw new SynodError(kind, 'no');
  };
  const end = await new Failover({ clock, timers, random })
    .run(target, callWithin(clock, timeoutUs), { effect, tryTimeoutUs: 500_000 }, ask)
    .catch((error: SynodError) => error.kind);
  return { end, asked: asked.join(''), nowUs };
}

it.each<[Effect, (ErrorKind | 'ok')[], string, string]>([
  ['once', ['unavailable', 'not-leader', 'overloaded', 'ok'], 'ok', 'abab'],
  ['once', ['outcome-unknown', 'ok'], 'outcome-unknown', 'a'],
  ['idempotent', ['outcome-unknown', 'ok'], 'ok', 'ab'],
  ['idempotent', ['outcome-unknown', 'permission-denied'], 'outcome-unknown', 'ab'],
  ['read', ['outcome-unknown', 'permission-denied'], 'permission-denied', 'ab'],
])('a request with the effect %s that meets %j ends as %s', async (effect, kinds, end, asked) => {
  expect(await run(effect, kinds)).toMatchObject({ end, asked });
});

it("the error of a request names the leader's failure, and not the redirect of a follower", async () => {
  const time = new SteppedTime();
  const random = { below: (bound: number) => bound - 1, bytes: () => Buffer.alloc(0) };
  const target = { name: 'the service', candidates: () => ['a', 'b'], led: true, leader: 'a' };
  const errors = {
    a: new SynodError('unavailable', 'a lacks a timestamp'),
    b: new SynodError('not-leader', 'a leads', { hint: 'a' }),
  };
  const ended = new Failover({ ...time.ports, random })
    .run(target, callWithin(time, 100_000), { effect: 'read', tryTimeoutUs: 50_000 }, (address) =>
      Promise.reject(errors[address as 'a' | 'b']),
    )
    .catch((error: SynodError) => error.message);
  await time.pass(200_000);
  expect(await ended).toBe('the service did not answer in 100 ms: a lacks a timestamp');
});

it('a write that is always refused ends with a definite no, exactly at any deadline', async () => {
  for (let timeoutUs = 10_000; timeoutUs < 200_000; timeoutUs += 3_000)
    expect(await run('once', ['overloaded'], timeoutUs)).toMatchObject({ end: 'overloaded', nowUs: timeoutUs });
});

it.each<ErrorKind>(['overloaded', 'unavailable'])(
  'the retries of 1,000 calls after %s stay within one budget, and all pass afterwards',
  async (kind) => {
    const time = new SteppedTime();
    let draws = 0;
    const random = { below: (bound: number) => (++draws * 7_919) % bound, bytes: () => Buffer.alloc(0) };
    const failover = new Failover({ ...time.ports, random });
    const target = { name: 'the service', candidates: () => ['a'], led: true, leader: 'a' };
    const refusal = new SynodError(kind, 'no');
    let [refused, answered] = [0, 0];
    const ask = async (): Promise<number> => {
      if (time.nowUs >= 1e6) return answered++;
      refused++;
      throw refusal;
    };
    for (let count = 0; count < 1_000; count++)
      void failover.run(target, callWithin(time, 10e6), { effect: 'read', tryTimeoutUs: 1e6 }, ask);
    await time.pass(2.1e6);
    expect(refused).toBeLessThanOrEqual(1_000 + 256 + 100);
    expect(answered).toBe(1_000);
  },
);

describe('a target without a leader', () => {
  const SECOND_US = 1_000_000;

  function bench(avoids?: (address: string) => boolean) {
    const time = new SteppedTime();
    const random = { below: () => 0, bytes: (length: number) => Buffer.alloc(length) };
    const failover = new Failover({ ...time.ports, random });
    const target = { name: 'the service', candidates: () => ['a', 'b'], led: false, leader: undefined, avoids };
    const answering = (down?: string): Promise<string> =>
      failover.run(target, callWithin(time, SECOND_US), { effect: 'read', tryTimeoutUs: SECOND_US }, (address) =>
        address === down ? Promise.reject(new SynodError('unavailable', 'no')) : Promise.resolve(address),
      );
    return { time, failover, answering };
  }

  it('asks an avoided node only if no other answers', async () => {
    const { answering } = bench((address) => address === 'a');
    expect([await answering(), await answering('b')]).toEqual(['b', 'a']);
  });

  it('passes over an unsteady node, for twice as long after a relapse', async () => {
    const { time, failover, answering } = bench();
    const secondsUntilAsked = async (): Promise<number> => {
      failover.markDown('a');
      failover.markUp('a');
      let seconds = 0;
      for (; (await answering()) === 'b'; seconds++) time.nowUs += SECOND_US;
      return seconds;
    };
    expect([await secondsUntilAsked(), await secondsUntilAsked()]).toEqual([10, 20]);
  });

  it('returns to a node that has fallen silent only after ten minutes, or if the others fail too', async () => {
    const { time, failover, answering } = bench();
    failover.markSilent('a');
    time.nowUs += 599 * SECOND_US;
    expect([await answering(), await answering('b')]).toEqual(['b', 'a']);
    time.nowUs += SECOND_US;
    expect(await answering()).toBe('a');
  });
});
