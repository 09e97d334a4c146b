import { ManualTime } from '@synod/metadata/testing';
import { BidAdmission } from './bid-admission';

const HOLD_MS = 50;

/** Lock that passes to the next bid in its queue every `HOLD_MS`. */
class Bench {
  readonly time = new ManualTime();
  readonly written: number[] = [];
  readonly winners: number[] = [];
  readonly members: BidAdmission[];
  private readonly queue = new Set<() => void>();
  isHeld = false;
  private count = 0;

  constructor(memberCount = 1) {
    this.members = Array.from({ length: memberCount }, () => new BidAdmission(this.time));
    this.passOn();
  }

  bid(timeoutMs: number, { hasPlace = false } = {}): number {
    const { time, queue } = this;
    const id = this.count++;
    const controller = new AbortController();
    const deadlineMs = time.monotonicUs() / 1_000 + timeoutMs;
    if (timeoutMs < Infinity) time.after(timeoutMs * 1_000, () => controller.abort());
    const bid = {
      peer: 'flood',
      signal: controller.signal,
      get remainingMs(): number {
        return deadlineMs - time.monotonicUs() / 1_000;
      },
    };
    const compete = (): Promise<void> =>
      new Promise((win, lose) => {
        this.written.push(id);
        queue.add(win);
        bid.signal.addEventListener('abort', () => {
          queue.delete(win);
          lose(new Error('too late'));
        });
      });
    (this.members[id % this.members.length] as BidAdmission)
      .run(Buffer.from('lock'), bid, async () => hasPlace, compete)
      .then(
        () => this.winners.push(id),
        () => undefined,
      );
    return id;
  }

  /** Bids ten times as often as the lock passes on. */
  async flood(count: number, timeoutMs: number): Promise<void> {
    for (let sent = 0; sent < count; sent++) {
      this.bid(timeoutMs);
      await this.time.advance(HOLD_MS * 100);
    }
  }

  private passOn(): void {
    const [win] = this.queue;
    if (!this.isHeld && win !== undefined && this.queue.delete(win)) win();
    this.time.after(HOLD_MS * 1_000, () => this.passOn());
  }
}

it('in a flood, the lock stays busy, and nearly all bids that lose have written nothing', async () => {
  const bench = new Bench();
  await bench.flood(1_000, 1_000);
  await bench.time.advance(2_000_000);
  expect(bench.winners.length).toBeGreaterThanOrEqual(100);
  // Of about 900 losers, some enter before the pace is known, and some when no newer bid is left.
  expect(bench.written.length - bench.winners.length).toBeLessThan(20);
});

it('members keep a queue short together, although each has only a few bids', async () => {
  const bench = new Bench(3);
  for (let sent = 0; sent < 300; sent++) {
    bench.bid(8 * HOLD_MS);
    await bench.time.advance(400 * HOLD_MS);
  }
  expect(bench.winners.length).toBeGreaterThan(110);
  expect(bench.written.length).toBeLessThan(150);
});

it('a connection gets fewer leases only while many of its bids are deferred', async () => {
  const bench = new Bench();
  const refusals = (peer: string): number =>
    Array.from({ length: 40 }).filter(() => bench.members[0]?.refusesGrant(peer)).length;
  await bench.flood(100, 1_000);
  expect([refusals('flood'), refusals('other')]).toEqual([8, 0]);
  await bench.time.advance(1_000_000);
  expect(refusals('flood')).toBe(0);
});

it.each([6_000, Infinity])('a crowd whose time limit of %d ms suffices wins in order', async (timeoutMs) => {
  const bench = new Bench();
  await bench.flood(100, timeoutMs);
  await bench.time.advance(6_000_000);
  expect(bench.winners).toEqual(Array.from({ length: 100 }, (_, id) => id));
});

it('a flood defers neither a patient bid nor the repetition of a queued one', async () => {
  const bench = new Bench();
  await bench.flood(100, 1_000);
  const ids = [bench.bid(Infinity), bench.bid(10, { hasPlace: true })];
  await bench.time.settle();
  expect(bench.written.slice(-2)).toEqual(ids);
});

it('one long hold does not cost a later bid its place in the queue', async () => {
  const bench = new Bench();
  bench.isHeld = true;
  for (let count = 0; count < 5; count++) bench.bid(Infinity);
  await bench.time.advance(30_000_000);
  bench.isHeld = false;
  await bench.time.advance(2_000 * HOLD_MS);
  const id = bench.bid(10 * HOLD_MS);
  await bench.time.settle();
  expect(bench.written).toContain(id);
});
