import { callWithin, pause, waitFor } from '../call';
import { SteppedTime } from '../testing/stepped-time';
import { Turnstile } from './turnstile';

/** Offers calls with a limit of 1 s to a server that answers one every 10 ms, in order, whether or not its caller still waits. */
async function answersOf(runningMax: number, arrivals: (tick: number) => number): Promise<number[]> {
  const time = new SteppedTime();
  const turnstile = new Turnstile(time.ports, runningMax);
  const queue: (() => void)[] = [];
  const perSecond = new Array<number>(6).fill(0);
  for (let tick = 0; tick < 599; tick++) {
    for (let count = 0; count < arrivals(tick); count++) {
      const call = callWithin(time, 1_000_000);
      const ask = () => waitFor(time.ports, call, new Promise<void>((answer) => queue.push(answer)), 'the server');
      turnstile.run(call, ask).then(
        () => perSecond[Math.floor(time.nowUs / 1e6)]!++,
        () => undefined,
      );
    }
    queue.shift()?.();
    await time.pass(10_000);
  }
  return perSecond;
}

it.each([8, 200])('at ten times the capacity, calls keep succeeding behind a turnstile of %i', async (runningMax) => {
  expect((await answersOf(runningMax, () => 10)).at(-1)).toBeGreaterThan(90);
});

it('a burst that fits its time limit loses no call', async () => {
  expect((await answersOf(4, (tick) => (tick === 0 ? 80 : 0)))[0]).toBe(80);
});

it('a fixed turnstile keeps its places after calls have missed their deadlines', async () => {
  const time = new SteppedTime();
  const turnstile = new Turnstile(time.ports, { fixed: 8 });
  let running = 0;
  for (let tick = 0; tick < 500; tick++) {
    const call = callWithin(time, 1_000_000);
    const work = async (): Promise<void> => {
      running++;
      await pause(time.ports, call, 600_000);
      running--;
    };
    turnstile.run(call, work).catch(() => undefined);
    await time.pass(10_000);
  }
  expect(running).toBe(8);
});
