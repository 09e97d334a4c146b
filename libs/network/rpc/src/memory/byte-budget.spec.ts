import { ByteBudget, Hold } from './byte-budget';

/** Sizes in these tests count in units that make ten of them a large message. */
const UNIT = 16 << 10;
const LARGE = 80 * UNIT;

function bench() {
  jest.useFakeTimers({ doNotFake: ['queueMicrotask'] });
  const after = (us: number, run: () => void) => {
    const timer = setTimeout(run, us / 1_000);
    return () => clearTimeout(timer);
  };
  const budget = new ByteBudget(
    2 * LARGE,
    { clock: { monotonicUs: () => Date.now() * 1_000 }, timers: { after } },
    LARGE,
  );
  const resets: string[] = [];
  /** The first letter of the name is the connection. */
  const hold = (name: string, units = 0): Hold => {
    const made = new Hold(budget, { peer: name.charAt(0), reset: () => void resets.push(name) });
    made.overdraw(units * UNIT);
    return made;
  };
  return { budget, hold, resets, pass: (ms: number) => jest.advanceTimersByTimeAsync(ms) };
}

afterEach(() => void jest.useRealTimers());

it('a connection that fills the budget leaves room for the others, up to half as much again', () => {
  const { hold } = bench();
  hold('a1', 80);
  hold('a2', 80);
  expect([hold('a3').hasRoom(LARGE), hold('b1').hasRoom(LARGE)]).toEqual([false, true]);
  hold('b2', 80);
  expect(hold('c1').hasRoom(LARGE)).toBe(false);
});

it('modest messages have room of their own, however much the large ones hold', () => {
  const { hold } = bench();
  for (const name of 'abc') hold(name, 80);
  for (let count = 0; count < 5; count++) {
    expect(hold('a').hasRoom(8 * UNIT)).toBe(true);
    hold('a', 8);
  }
  expect(hold('a').hasRoom(8 * UNIT)).toBe(false);
});

it('one answer that is larger than the budget shuts nobody out, and is never reset', async () => {
  const { hold, resets, pass } = bench();
  hold('a1', 10_000).awaitClient();
  expect(hold('a2', 10).hasRoom(LARGE)).toBe(true);
  await pass(60_000);
  expect(resets).toEqual([]);
  expect(jest.getTimerCount()).toBe(0);
});

it('waiting connections take turns, and a call that has left takes none', async () => {
  const { budget, hold, pass } = bench();
  const [first] = ['x', 'y', 'z'].map((name) => hold(name, 80));
  const served: string[] = [];
  for (const name of ['a1', 'a2', 'a3', 'b1', 'b2']) {
    const waiter = hold(name);
    void waiter.reserve(LARGE).then(() => {
      served.push(name);
      waiter.release();
    });
  }
  const gone = hold('c1');
  const leaving = gone.reserve(LARGE);
  gone.release();
  await leaving;
  expect(served).toEqual([]);
  first?.release();
  await pass(0);
  expect(served).toEqual(['a1', 'b1', 'a2', 'b2', 'a3']);
  expect(budget.load).toEqual({ bytes: 2 * LARGE, waiting: 0 });
});

it('a full budget resets stalled calls until it has room, and spares those that progress or run', async () => {
  const { hold, resets, pass } = bench();
  hold('running', 40);
  const holds = ['reading', 'stalled', 'later'].map((name) => hold(name, 40));
  for (const each of holds) each.awaitClient();
  await pass(4_000);
  holds[0]?.awaitClient();
  expect(resets).toEqual([]);
  await pass(60_000);
  expect(resets).toEqual(['stalled']);
});

it('a client that keeps moving bytes has not stalled, but one that trickles has', async () => {
  const { budget, resets, pass } = bench();
  const calls = ['steady', 'trickling'].map((peer) => ({ peer, movedBytes: 0, reset: () => void resets.push(peer) }));
  for (const hold of calls.map((call) => new Hold(budget, call))) {
    hold.resize(LARGE);
    hold.awaitClient();
  }
  for (let second = 0; second < 20; second++) {
    for (const call of calls) call.movedBytes += call.peer === 'steady' ? 50_000 : 1;
    await pass(1_000);
  }
  expect(resets).toEqual(['trickling']);
});

it('answers that cannot be refused never take over 2.5 times the budget', async () => {
  const { budget, hold, resets, pass } = bench();
  for (const name of 'abcdefg') hold(name, 80).awaitClient();
  await pass(0);
  expect(resets).toEqual(['a', 'b']);
  expect(budget.load.bytes).toBe(5 * LARGE);
});
