import { ManualTime } from '@synod/metadata/testing';
import { SynodError } from '@synod/runtime';
import { Attesters } from './attesters';

const VOTERS = ['a', 'b', 'c'];

it('an attester in the own zone comes before one that is awake anyway', () => {
  const near = (zone: string) =>
    new Attesters(
      new ManualTime(),
      (voter) => voter === zone,
      async () => undefined,
    );
  expect(near('a').choose(VOTERS, 'a', new Set('c'))).toBe('c');
  expect(near('c').choose(VOTERS, 'a', new Set('b'))).toBe('c');
});

it('no read waits for a failed attester until it has answered a probe', async () => {
  const time = new ManualTime();
  let isUp = false;
  const attesters = new Attesters(
    time,
    () => false,
    async () => {
      if (!isUp) throw new SynodError('unavailable', 'down');
    },
  );
  attesters.failed('b');
  const chosen = [];
  for (let second = 0; second < 4; second++) {
    isUp = second >= 2;
    chosen.push(attesters.choose(VOTERS, 'a'));
    await time.advance(1_100_000);
  }
  expect(chosen).toEqual(['c', 'c', 'c', 'b']);
});

it.each([
  ['one slow attester is avoided', ['b'], 'c', 100_000],
  ['attesters that are all slow get more time', ['b', 'c'], 'b', 400_000],
])('%s', async (_, slow, chosen, limitUs) => {
  const time = new ManualTime();
  const attesters = new Attesters(
    time,
    () => false,
    () => new Promise<void>((resolve) => time.after(150_000, resolve)),
  );
  for (const address of slow) attesters.failed(address);
  for (let step = 0; step < 50; step++) {
    attesters.choose(VOTERS, 'a');
    await time.advance(100_000);
  }
  expect([attesters.choose(VOTERS, 'a'), attesters.timeoutUs]).toEqual([chosen, limitUs]);
  await time.advance(30_000_000);
  expect(attesters.timeoutUs).toBe(100_000);
});

it.each([
  [200, 100_000],
  [120_000, 360_000],
  [9_000_000, 1_000_000],
])('at a round trip of %d µs an attester has %d µs', (us, limitUs) => {
  const attesters = new Attesters(
    new ManualTime(),
    () => false,
    async () => undefined,
  );
  attesters.roundTrip.record(0, us);
  expect(attesters.timeoutUs).toBe(limitUs);
});
