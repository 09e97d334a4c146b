import { once } from 'node:events';
import { readBackups, recordBackup } from '@synod/metadata';
import { ManualTime, MemoryCoordination } from '@synod/metadata/testing';
import { SynodError } from '@synod/runtime';
import { Heartbeat } from './heartbeat';
import type { Report } from './record';

const SECOND_US = 1_000_000;
const OUTAGE = new SynodError('unavailable', 'cut off');

let time: ManualTime;
let coordination: MemoryCoordination;
beforeEach(() => void ([time, coordination] = [new ManualTime(), new MemoryCoordination()]));

class Follower {
  follows = false;
  failure: Error | undefined;
  sentCount = 0;
  readonly warnings: string[] = [];
  readonly stop = new AbortController();
  readonly heartbeat: Heartbeat;
  readonly ended: Promise<void>;

  constructor(id?: string, follow = (signal: AbortSignal): Promise<unknown> => once(signal, 'abort')) {
    const send = async (report: Report): Promise<bigint> => {
      this.sentCount++;
      if (this.failure !== undefined) throw this.failure;
      return recordBackup(coordination, { ...report, place: '/vault', host: 'm' });
    };
    const warn = (_name: string, line: string): void => void this.warnings.push(line);
    this.heartbeat = new Heartbeat({ clock: time, timers: time, send, warn, print: () => undefined }, id);
    this.ended = this.heartbeat.run(this.stop.signal, async (signal) => {
      this.follows = true;
      await follow(signal);
      this.follows = false;
    });
  }
}

/** Returns two followers, of which the first has the turn. */
async function aPair(): Promise<[Follower, Follower]> {
  const first = new Follower('a');
  await time.advance(SECOND_US);
  const second = new Follower('b');
  await time.advance(300 * SECOND_US);
  expect([first.follows, second.follows]).toEqual([true, false]);
  return [first, second];
}

it('a follower reports its first moment at once, then six a minute, and the last when it stops', async () => {
  const follower = new Follower();
  await time.settle();
  for (let momentMs = 1; momentMs <= 65; momentMs++) {
    follower.heartbeat.reached(momentMs);
    await time.advance(SECOND_US);
  }
  expect(follower.sentCount).toBe(7);
  follower.stop.abort();
  await follower.ended;
  expect(await readBackups(coordination)).toMatchObject([{ momentMs: 65 }]);
});

it.each([
  ['permission-denied', '--operate'],
  ['unimplemented', 'no such call'],
] as const)('a follower goes on after %s, warns once, and reports when it can', async (kind, advice) => {
  const follower = new Follower();
  follower.failure = new SynodError(kind, 'no such call');
  follower.heartbeat.reached(7);
  await time.advance(60 * SECOND_US);
  expect(follower).toMatchObject({ follows: true, warnings: [expect.stringContaining(advice)] });
  follower.failure = undefined;
  await time.advance(10 * SECOND_US);
  expect(await readBackups(coordination)).toMatchObject([{ momentMs: 7 }]);
});

it('a follower that may not ask for its turn fails', async () => {
  const [, second] = await aPair();
  second.failure = new SynodError('permission-denied', 'no');
  await Promise.all([expect(second.ended).rejects.toThrow('--operate'), time.advance(10 * SECOND_US)]);
});

it('a follower that stops hands over its turn within 10 s', async () => {
  const [first, second] = await aPair();
  first.stop.abort();
  await time.advance(10 * SECOND_US);
  expect([first.follows, second.follows]).toEqual([false, true]);
});

it('a silent follower loses its turn, stands by when it returns, and can follow again', async () => {
  const [first, second] = await aPair();
  first.failure = OUTAGE;
  await time.advance(25 * SECOND_US);
  expect(second.follows).toBe(false);
  await time.advance(5 * SECOND_US);
  expect(second.follows).toBe(true);
  first.failure = undefined;
  await time.advance(10 * SECOND_US);
  expect([first.follows, second.follows]).toEqual([false, true]);
  second.stop.abort();
  await time.advance(10 * SECOND_US);
  expect(first.follows).toBe(true);
});

it('an outage of the cluster does not move the turn', async () => {
  const [first, second] = await aPair();
  first.failure = second.failure = OUTAGE;
  await time.advance(300 * SECOND_US);
  second.failure = undefined;
  await time.advance(15 * SECOND_US);
  first.failure = undefined;
  await time.advance(60 * SECOND_US);
  expect([first.follows, second.follows]).toEqual([true, false]);
});

it('a wrong place leaves a record only if the follower takes turns, and then frees the turn', async () => {
  const fail = (): Promise<never> => Promise.reject(new Error('other files'));
  await expect(new Follower(undefined, fail).ended).rejects.toThrow('other files');
  expect(await readBackups(coordination)).toEqual([]);
  for (const id of ['a', 'b']) await expect(new Follower(id, fail).ended).rejects.toThrow('other files');
  expect(await readBackups(coordination)).toMatchObject([{ momentMs: undefined }]);
});

it('a follower that ends by itself fails', async () => {
  await expect(new Follower(undefined, () => Promise.resolve()).ended).rejects.toThrow('without being stopped');
});
