import { decodeRow, QueueKeys, type Row } from '../layout';
import { decodePlace, knownPlace } from './places';
import type { Step, Steps } from './steps';
import * as transitions from './transitions';
import { type Failure, type Lease, leaseOf, type Waiting } from './transitions';

const keys = new QueueKeys('q');
const NOW_MS = 50;
const ID = { ttlMs: 1_000, replace: false };
const LATER = { delayMs: 7, runAtMs: 0 };
const DEAD: Failure = { kind: 'dead', error: 'e' };

const aRow = (name: string, fields?: Partial<Row>): Row => ({
  id: name,
  name,
  enqueuedAtMs: 1,
  attempts: 0,
  data: '1',
  ...fields,
});

/** Rows of a queue in a map. */
class Queue {
  readonly rows = new Map<string, Pick<Waiting, 'key' | 'value' | 'version'>>();
  version = 0n;

  constructor(...messages: Row[]) {
    for (const row of messages) this.run(transitions.enqueue(keys, row, 1, row.indexed && ID));
  }

  /** Keys without the prefix and without leading zeros. */
  get names(): string[] {
    return [...this.rows.keys()].sort().map((key) => key.slice(keys.prefix.length).replace(/\/0+/, '/'));
  }

  run<Result>(steps: Steps<Result>): Result {
    let next = steps.next();
    while (next.done !== true) next = steps.next(this.answer(next.value));
    return next.value;
  }

  set(key: string, value: string | Buffer): void {
    this.rows.set(key, { key: Buffer.from(key), value: Buffer.from(value), version: ++this.version });
  }

  first(start = keys.due): Waiting {
    const stored = this.rows.get([...this.rows.keys()].sort().find((key) => key >= start)!)!;
    return { ...stored, row: decodeRow({ value: stored.value.toString() })!, fence: undefined };
  }

  take(token = 't', waiting = this.first()): Lease {
    const held = leaseOf(waiting, token, 9);
    expect(this.run(transitions.lease(keys, waiting, held))).toBe(true);
    return held;
  }

  expectRefusal(steps: Steps<boolean>): void {
    const before = new Map(this.rows);
    expect(this.run(steps)).toBe(false);
    expect(this.rows).toEqual(before);
  }

  private answer(step: Step): unknown {
    if (step.kind === 'read-time') return NOW_MS;
    if (step.kind === 'read') return step.keys.map((key) => this.rows.get(key.toString()));
    if (step.kind === 'read-first') return this.first(step.start);
    const { key, value } = step.write;
    return value === undefined ? this.rows.delete(key.toString()) : this.set(key.toString(), value);
  }
}

it('a lease counts the attempt, and a release restores the row', () => {
  const queue = new Queue(aRow('a'));
  const waiting = queue.first();
  const held = queue.take();
  expect(queue.first().value.toString()).toBe(
    '{"format":1,"id":"a","name":"a","enqueuedAtMs":1,"attempts":1,"lease":{"token":"t","ms":9}}\n1',
  );
  queue.expectRefusal(transitions.lease(keys, waiting, leaseOf(waiting, 'other', 9)));
  queue.run(transitions.release(held, waiting));
  expect(queue.first().value).toEqual(waiting.value);
});

it('a lease under a fence needs the versions of its offer, and records its start', () => {
  const queue = new Queue(aRow('a'));
  queue.set(keys.settings, '');
  const offer = { ...queue.first(), fence: { version: queue.version, rememberMs: 5 } };
  for (const stale of [{ version: 99n }, { fence: { version: 99n, rememberMs: 5 } }])
    queue.expectRefusal(transitions.lease(keys, { ...offer, ...stale }, leaseOf(offer, 't', 9)));
  queue.take('t', offer);
  expect(queue.names).toEqual(['due/1/a', 'settings', 'starts/t/a']);
});

// Invariant `only-the-holder-acknowledges`.
it('an attempt changes nothing after another has taken its message', () => {
  const queue = new Queue(aRow('a'));
  const waiting = queue.first();
  const lost = queue.take();
  queue.run(transitions.release(lost, waiting));
  queue.take('other');
  queue.expectRefusal(transitions.extend(lost));
  queue.expectRefusal(transitions.release(lost, waiting));
  queue.expectRefusal(transitions.acknowledge(keys, lost));
  queue.expectRefusal(transitions.fail(keys, lost, DEAD));
});

it('a lease expires only if its worker has not extended it', () => {
  const queue = new Queue(aRow('a'));
  const held = queue.take();
  const seen = queue.first();
  queue.run(transitions.extend(held));
  queue.expectRefusal(transitions.expire(keys, seen, DEAD));
  queue.expectRefusal(transitions.removeIfUnchanged(keys, seen));
  queue.run(transitions.expire(keys, queue.first(), DEAD));
  expect(queue.first(keys.dead).row).toMatchObject({ lapsed: true, error: 'e' });
});

it('an acknowledgement leaves only the result and the id, which refuses a duplicate', () => {
  const row = aRow('a', { indexed: true, resultTtlMs: 1_000, data: '1'.repeat(5_000) });
  const queue = new Queue(row);
  expect(queue.names).toEqual(['data/a', 'due/1/a', 'ids/{ia}', 'places/{ia}']);
  queue.run(transitions.acknowledge(keys, queue.take(), '7'));
  expect(queue.names).toEqual(['ids/{ia}', 'results/{ia}']);
  queue.expectRefusal(transitions.enqueue(keys, row, 1, ID));
});

it('a message keeps no result after a later one has taken over its id', () => {
  const row = aRow('a', { indexed: true, resultTtlMs: 1_000 });
  const queue = new Queue(row);
  const held = queue.take();
  queue.run(transitions.enqueue(keys, { ...row, name: 'b' }, 2, { ...ID, replace: true }));
  queue.run(transitions.acknowledge(keys, held, '7'));
  expect(queue.names).toEqual(['due/2/b', 'ids/{ia}', 'places/{ia}']);
});

it.each<[Failure, string, Partial<Row>]>([
  [{ kind: 'retried', error: 'e', next: LATER }, keys.dueAt(57, 'a'), { attempts: 1, error: 'e' }],
  [{ kind: 'given-back', next: LATER }, keys.dueAt(57, 'a'), { attempts: 0 }],
  [DEAD, keys.deadAt(NOW_MS, 'a'), { attempts: 1, error: 'e' }],
])('the failure %j moves the message and its place', (failure, key, fields) => {
  const queue = new Queue(aRow('a', { indexed: true }));
  queue.run(transitions.fail(keys, queue.take(), failure));
  expect([...queue.rows.keys()].sort()).toEqual([key, keys.id('a'), keys.place('a')]);
  expect(queue.first(key).row).toEqual({ format: 1, ...aRow('a', { indexed: true, ...fields }) });
  expect(queue.first(keys.places).value.toString()).toContain(key.slice(keys.prefix.length));
});

// Invariant `one-head-per-group`.
it('a dead letter passes its turn, and is revived at the end of its group', () => {
  const queue = new Queue(aRow('a', { group: 'x' }), aRow('b', { group: 'x' }));
  queue.run(transitions.fail(keys, queue.take(), DEAD));
  const { key, row } = queue.first(keys.dead);
  queue.run(transitions.revive(keys, key, row));
  expect(queue.names).toEqual(['due/1/b', 'groups/{gx}', 'held/{gx}/2']);
  queue.run(transitions.acknowledge(keys, queue.take()));
  expect(queue.first().row).toMatchObject({ id: 'a', attempts: 0 });
  queue.run(transitions.acknowledge(keys, queue.take()));
  expect(queue.names).toEqual([]);
});

it('a turn passes over a removed message and a foreign row', () => {
  const queue = new Queue(...['a', 'b', 'c', 'd'].map((name) => aRow(name, { group: 'x' })));
  queue.run(transitions.remove(keys, queue.first(keys.held)));
  queue.set(keys.heldAt('x', 2), 'foreign');
  queue.run(transitions.acknowledge(keys, queue.take()));
  expect(queue.names).toEqual(['dead/50/{gx}/000000000000002', 'due/1/d', 'groups/{gx}']);
});

it('a foreign row becomes a dead letter with the same bytes', () => {
  const queue = new Queue();
  queue.set(keys.dueAt(1, 'x'), Buffer.of(0xff));
  queue.run(transitions.deadLetterForeignRow(keys, queue.first(), 'n'));
  expect([queue.names, queue.first(keys.dead).value]).toEqual([['dead/50/n'], Buffer.of(0xff)]);
});

it('a start in the past overtakes no message', () => {
  expect([1, 99].map((runAtMs) => transitions.dueTime({ delayMs: 0, runAtMs }, NOW_MS))).toEqual([NOW_MS, 99]);
});

it('the place of a sole message is known without a read, until the message moves', () => {
  const queue = new Queue(aRow('a', { indexed: true }));
  const { version } = queue.first();
  expect(knownPlace(keys, queue.first())).toEqual([{ ...queue.rows.get(keys.place('a')), version }]);
  queue.run(transitions.fail(keys, queue.take(), DEAD));
  expect(knownPlace(keys, queue.first(keys.dead))).toEqual([]);
});

it('a message is not sole while an earlier one has its id', () => {
  const row = aRow('a', { indexed: true });
  const queue = new Queue(row);
  queue.run(transitions.fail(keys, queue.take(), DEAD));
  queue.run(transitions.enqueue(keys, { ...row, name: 'b' }, 2, { ...ID, replace: true }));
  expect(knownPlace(keys, queue.first())).toEqual([]);
});

it('the place of an id follows its latest message, and lasts until all its messages are gone', () => {
  const row = aRow('a', { indexed: true });
  const queue = new Queue(row);
  const place = (): unknown => decodePlace(queue.rows.get(keys.place('a'))?.value.toString());
  queue.run(transitions.enqueue(keys, { ...row, name: 'b' }, 2, { ...ID, replace: true }));
  queue.run(transitions.fail(keys, queue.take(), DEAD));
  expect(place()).toMatchObject({ name: 'b', key: 'due/000000000000002/b', older: 1 });
  queue.run(transitions.acknowledge(keys, queue.take()));
  expect(place()).toEqual({ format: 1, older: 1 });
  queue.run(transitions.removeIfUnchanged(keys, queue.first(keys.dead)));
  expect(queue.names).toEqual(['ids/{ia}']);
});
