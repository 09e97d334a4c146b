import { LOGICAL_BITS } from '@synod/metadata';
import { encodeSettings, type Row, type Settings } from '@synod/queues';
import { Backlog } from './backlog';
import { aRow, KEYS, LEASE, nameOf } from './testing/queue-bench';
import type { Budget } from './window';

const HOLDER = { worker: 'w', untilUs: 0 };
const ROOMY: Budget = { itemBytes: 1e6, valueBytes: 1e6, rowsMin: 1 };

/** Backlog at the time 100, with short forms for changes and offers. */
class Queue extends Backlog {
  private changes = 0n;

  constructor(settings: Partial<Settings> = {}, budget = { ...ROOMY }) {
    super(budget);
    this.advance(100);
    this.limit(settings);
  }

  write(key: string, value?: string): void {
    const version = (BigInt(this.nowMs) << LOGICAL_BITS) + ++this.changes;
    this.apply(key.slice(KEYS.prefix.length), value === undefined ? undefined : Buffer.from(value), version);
  }

  limit(settings: Partial<Settings>): void {
    this.write(KEYS.settings, encodeSettings({ paused: false, ...settings }));
  }

  /** @param names one letter for each message */
  put(names: string, fields?: Partial<Row>, dueAtMs = 10): this {
    for (const name of names) this.write(KEYS.dueAt(dueAtMs, name), aRow(name, fields));
    return this;
  }

  offered(count = 99): string {
    return this.offerMessages(HOLDER, count).map(nameOf).join('');
  }

  chores(count = 99): string {
    return this.offerChores(HOLDER, count).map(nameOf).join('');
  }

  at(nowMs: number): this {
    this.advance(nowMs);
    return this;
  }
}

it('messages are offered once, by priority and then by due time, across limit keys', () => {
  const queue = new Queue().put('a', { priority: 1 }, 1).put('b', {}, 3).put('c', { limitKey: 'k' }, 2);
  expect([queue.offered(2), queue.offered(), queue.offered()]).toEqual(['cb', 'a', '']);
});

// Invariant `never-early`.
it('a message is due at its very millisecond, unless it was deleted', () => {
  const queue = new Queue().put('ab', {}, 200);
  queue.write(KEYS.dueAt(200, 'b'));
  expect([queue.wakeAtMs(), queue.at(199).offered(), queue.at(200).offered()]).toEqual([200, '', 'a']);
  expect(queue.wakeAtMs()).toBe(Infinity);
});

it('a row that is read again keeps its offer', () => {
  const queue = new Queue().put('a');
  const { key, version } = queue.offerMessages(HOLDER, 1)[0]!;
  queue.apply(key, Buffer.from(aRow('a')), version);
  expect(queue.offered()).toBe('');
});

// Invariant `offers-count`.
it('offers and leases both count for the concurrency', () => {
  const queue = new Queue({ concurrency: 2 }).put('abcd');
  expect([queue.offered(), queue.put('a', LEASE).offered()]).toEqual(['ab', '']);
  queue.write(KEYS.dueAt(10, 'a'));
  expect(queue.offered()).toBe('c');
});

it('a key at its limit holds up no other key, and messages without a key have no such limit', () => {
  const queue = new Queue({ perKey: { concurrency: 1 } });
  expect(queue.put('ab', { limitKey: 'x' }).put('cd', { limitKey: 'y' }).put('ef').offered()).toBe('acef');
  queue.limit({});
  expect(queue.offered()).toBe('abcdef');
});

it('a higher limit frees a key that has no offers', () => {
  const queue = new Queue({ perKey: { concurrency: 1 } });
  expect(
    queue
      .put('a', { limitKey: 'x', ...LEASE })
      .put('b', { limitKey: 'x' })
      .offered(),
  ).toBe('');
  queue.limit({ perKey: { concurrency: 2 } });
  expect(queue.offered()).toBe('b');
});

const RATE = { rate: { max: 2, perMs: 50 } };

it.each([RATE, { perKey: RATE }])('the limit %j counts offers and recent starts', (settings) => {
  const queue = new Queue(settings).put('abc', { limitKey: 'k' });
  queue.write(KEYS.start('t', 'z'), 'k');
  expect([queue.offered(), queue.wakeAtMs()]).toEqual(['a', 150]);
  expect([queue.at(149).offered(), queue.at(150).offered()]).toEqual(['', 'b']);
});

// Invariant `fenced-offers-end-in-the-store`.
it('a fenced offer ends with a new version of the settings, and not when it is revoked', () => {
  const queue = new Queue({ concurrency: 1 }).put('ab');
  expect([queue.offered(), queue.revoke(() => true), queue.offered()]).toEqual(['a', false, '']);
  queue.limit({ concurrency: 1 });
  expect([queue.offered(), queue.isEnforced]).toEqual(['a', true]);
});

it('a pause is enforced only when the earlier offers have ended', () => {
  const queue = new Queue().put('ab');
  queue.offered(1);
  queue.limit({ paused: true });
  expect([queue.offered(), queue.isEnforced]).toEqual(['', false]);
  expect([queue.revoke(() => true), queue.isEnforced]).toEqual([true, true]);
});

it('a lease ends by its latest version, and is then offered once', () => {
  const queue = new Queue().put('a', LEASE).at(200).put('a', LEASE);
  expect([queue.wakeAtMs(), queue.at(60_199).chores()]).toEqual([60_200, '']);
  expect([queue.at(60_200).chores(), queue.chores()]).toEqual(['a', '']);
  queue.revoke(() => true);
  expect([queue.offered(), queue.chores()]).toEqual(['', 'a']);
});

it('a foreign row needs a worker at once, and a dead letter only after its time to live', () => {
  const queue = new Queue();
  for (const name of 'fg') queue.write(KEYS.dueAt(999, name), 'foreign');
  queue.write(KEYS.deadAt(90, 'd'), aRow('d'));
  expect([queue.chores(1), queue.chores()]).toEqual(['f', 'g']);
  queue.limit({ deadLetterTtlMs: 20 });
  expect([queue.wakeAtMs(), queue.chores(), queue.at(110).chores()]).toEqual([110, '', 'd']);
});

it('the counts include held messages, and take an ended lease as waiting', () => {
  const queue = new Queue().put('ab', {}, 40).put('c', {}, 500).put('d', LEASE);
  queue.write(KEYS.heldAt('g', 1), aRow('e', { dueAtMs: 30 }));
  queue.write(KEYS.heldAt('g', 2), aRow('f', { dueAtMs: 500 }));
  queue.write(KEYS.deadAt(1, 'g'), aRow('g'));
  queue.write(KEYS.data('h'), aRow('h'));
  expect(queue.counts()).toMatchObject({ waiting: 3, delayed: 2, running: 1, dead: 1, lagMs: 70 });
  expect(queue.at(70_000).counts()).toMatchObject({ waiting: 6, delayed: 0, running: 0 });
});

it('a full backlog forgets its last messages, but no offer', () => {
  const queue = new Queue({}, { ...ROOMY, itemBytes: 0 }).put('y');
  expect([queue.offered(), queue.put('cba').offered()]).toEqual(['y', 'a']);
  queue.revoke(() => true);
  expect(queue.offered()).toBe('ay');
  queue.write(KEYS.dueAt(10, 'a'));
  // This message would overtake the forgotten ones.
  expect(queue.put('d').offered()).toBe('');
});

it('a backlog copies only small rows within its budget, and returns all memory', () => {
  const budget = { ...ROOMY, valueBytes: 1 };
  const queue = new Queue({}, budget).put('a', { data: '1'.repeat(6_000) }).put('bc');
  expect(queue.offerMessages(HOLDER, 9).map(({ value }) => value)).toEqual([undefined, aRow('b'), undefined]);
  queue.write(KEYS.dueAt(10, 'b'));
  expect(budget.valueBytes).toBe(1);
  queue.close();
  expect(budget).toEqual({ ...ROOMY, valueBytes: 1 });
});
