import { ManualTime } from '@synod/metadata/testing';
import { type Call, callWithin } from '@synod/runtime';
import { BidAdmission, PLACES_MAX } from './bid-admission';

const SECOND_US = 1_000_000;

let time: ManualTime;
let admission: BidAdmission;
/** Bids that have a place, oldest first. */
let placed: { readonly name: string; readonly call: Call }[];

beforeEach(() => {
  time = new ManualTime();
  admission = new BidAdmission({ clock: time, timers: time, closed: new AbortController().signal }, jest.fn());
  placed = [];
  for (let count = 0; count < PLACES_MAX; count++) bid('first', 60);
});

function bid(name: string, seconds: number, signal?: AbortSignal): void {
  const call = callWithin(time, seconds * SECOND_US, signal);
  const entered = admission.enter(call);
  if (entered === undefined) placed.push({ name, call });
  else entered.then(() => placed.push({ name, call }), jest.fn());
}

/** Lets all bids win that get a place. Returns the names of those that had to wait, in the order of their places. */
async function winAll(): Promise<string[]> {
  const winners: string[] = [];
  for (let next = placed.shift(); next !== undefined; next = placed.shift()) {
    winners.push(next.name);
    admission.leave(next.call, 'won');
    await time.advance(1_000);
  }
  return winners.filter((name) => name !== 'first');
}

it('a fixed number of bids take their places at once, and the others one at a time', async () => {
  bid('a', 60);
  bid('b', 60);
  await time.advance(SECOND_US);
  expect(placed).toHaveLength(PLACES_MAX);
  for (const { call } of placed.splice(0)) admission.leave(call, 'won');
  await time.advance(SECOND_US);
  expect(placed.map(({ name }) => name)).toEqual(['a']);
});

it('a new bid does not pass a waiting one when a place is free', async () => {
  bid('a', 60);
  admission.leave(placed.shift()!.call, 'won');
  bid('b', 60);
  expect(await winAll()).toEqual(['a', 'b']);
});

it('after the oldest bid has timed out, one place goes to the bid with the most time left', async () => {
  bid('timed out', 1);
  bid('a', 10);
  bid('b', 20);
  bid('c', 30);
  await time.advance(2 * SECOND_US);
  expect(await winAll()).toEqual(['c', 'a', 'b']);
});

it('an abort, or the timeout of a later bid, keeps the order of the waiting bids', async () => {
  const caller = new AbortController();
  bid('aborted', 10, caller.signal);
  bid('a', 10);
  bid('timed out', 1);
  bid('b', 20);
  caller.abort();
  await time.advance(2 * SECOND_US);
  expect(await winAll()).toEqual(['a', 'b']);
});
