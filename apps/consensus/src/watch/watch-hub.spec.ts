import { ManualTime } from '@synod/metadata/testing';
import * as fc from 'fast-check';
import { Scheduler, silentLog } from '@synod/runtime';
import { StateBench, put, remove, txn } from '../testing/state-bench';
import { spanOf, type Span } from '../state/span';
import { byRevision, WatchHub, type Watch, type WatchedEvent, type WatchRequest } from './watch-hub';

const EVERYTHING: Span = spanOf(Buffer.from([0]), Buffer.from([0]));

function lineOf(revision: bigint, events: readonly Pick<WatchedEvent, 'type' | 'entry'>[]): string {
  return `${revision}: ${events.map(({ type, entry }) => `${type} ${entry.key.toString()}`).join(', ')}`;
}

/** Fake watch client that records every event. It pauses after a set number of deliveries until the test calls `resume`. */
class Client {
  readonly lines: string[] = [];
  readonly events: WatchedEvent[] = [];
  /** Number of events in each batch that the client received. */
  readonly sizes: number[] = [];
  caughtUp = 0;
  watch!: Watch;

  constructor(
    bench: Bench,
    request: Partial<WatchRequest> = {},
    private room = Infinity,
  ) {
    const whole = { span: EVERYTHING, startRevision: 0n, withoutPuts: false, withoutDeletes: false, previous: false };
    this.watch = bench.hub.watch(
      { ...whole, ...request },
      {
        deliver: (events, through) => {
          this.events.push(...events);
          this.sizes.push(events.length);
          this.lines.push(...byRevision(events).map(({ revision, events }) => lineOf(revision, events)));
          expect(through).toBeGreaterThanOrEqual(events.at(-1)?.entry.modRevision ?? Infinity);
          return --this.room > 0;
        },
        compacted: (revision) => this.lines.push(`compacted ${revision}`),
        caughtUp: () => this.caughtUp++,
      },
    );
  }

  resume(room: number): void {
    this.room = room;
    this.watch.resume();
  }
}

class Bench extends StateBench {
  readonly time = new ManualTime();
  readonly failed = jest.fn();
  readonly hub = new WatchHub(
    this.machine.keySpace,
    this.store,
    new Scheduler({ clock: this.time, timers: this.time, log: silentLog }),
    this.failed,
  );
  private published = 0;
  private away = false;

  /**
   * Simulates a snapshot that replaces the state.
   * @param work function that changes the state
   */
  snapshot(work: () => void): void {
    this.away = true;
    work();
    this.away = false;
    this.hub.reloaded();
  }

  override apply(command: Parameters<StateBench['apply']>[0]): ReturnType<StateBench['apply']> {
    const result = super.apply(command);
    if (!this.away) this.hub.applied({ changes: this.changes.slice(this.published) });
    this.published = this.changes.length;
    return result;
  }
}

it('a watch without a start revision gets new events, all changes of a revision together', () => {
  const bench = new Bench();
  bench.put('a', 'before');
  const client = new Client(bench);
  bench.put('a', '1');
  bench.apply(txn([], [put('b', '1'), remove('a')]));
  expect(client.lines).toEqual(['3: put a', '4: put b, delete a']);
});

it('a watch from a past revision gets the history first, and no event is lost meanwhile', async () => {
  const bench = new Bench();
  bench.put('a', '1');
  bench.put('a', '2');
  const client = new Client(bench, { startRevision: 3n });
  expect(client.watch.caughtUp).toBe(false);
  bench.put('a', '3');
  expect(client.lines).toEqual([]);
  await bench.time.settle();
  bench.put('a', '4');
  expect(client.lines).toEqual(['3: put a', '4: put a', '5: put a']);
  expect([client.watch.caughtUp, client.caughtUp]).toEqual([true, 1]);
});

// etcd#20221: a watch that started at a future revision got events of earlier revisions.
it('a watch from a future revision gets no earlier events', () => {
  const bench = new Bench();
  const client = new Client(bench, { startRevision: 4n });
  for (const value of ['1', '2', '3']) bench.put('a', value);
  expect(client.lines).toEqual(['4: put a']);
});

it('a watch gets only the keys and the kinds of change that it asks for', async () => {
  const bench = new Bench();
  const span = spanOf(Buffer.from('b'), Buffer.from('d'));
  const clients = [
    new Client(bench, { span }),
    new Client(bench, { withoutPuts: true }),
    new Client(bench, { withoutDeletes: true }),
    new Client(bench, { span, startRevision: 1n, withoutDeletes: true }),
  ];
  for (const key of ['a', 'b', 'd']) bench.put(key, '1');
  bench.remove('b');
  await bench.time.settle();
  expect(clients.map(({ lines }) => lines)).toEqual([
    ['3: put b', '5: delete b'],
    ['5: delete b'],
    ['2: put a', '3: put b', '4: put d'],
    ['3: put b'],
  ]);
});

it('a watch gets the previous value with each event, if it asks for it and the value is not compacted', async () => {
  const bench = new Bench();
  const live = new Client(bench, { previous: true });
  bench.put('a', '1');
  bench.put('a', '2');
  bench.remove('a');
  bench.put('a', '3');
  const replaced = (client: Client): unknown[] => client.events.map(({ previous }) => previous?.value.toString());
  expect(replaced(live)).toEqual([undefined, '1', '2', undefined]);
  const late = new Client(bench, { previous: true, startRevision: 2n });
  await bench.time.settle();
  expect(replaced(late)).toEqual(replaced(live));
  bench.apply({ kind: 'compact', revision: 3n });
  bench.apply({ kind: 'compact-step', events: 100 });
  const afterCompaction = new Client(bench, { previous: true, startRevision: 3n });
  await bench.time.settle();
  expect(replaced(afterCompaction)).toEqual([undefined, '2', undefined]);
});

// etcd#17529: events were lost when a client was slow.
it('the hub stores nothing for a client without room, and continues from the history when there is room', async () => {
  const bench = new Bench();
  const slow = new Client(bench, {}, 1);
  const quick = new Client(bench);
  for (const value of ['1', '2', '3', '4']) bench.put('a', value);
  expect(slow.lines).toEqual(['2: put a']);
  expect(slow.watch.caughtUp).toBe(false);
  slow.resume(1);
  await bench.time.settle();
  bench.put('a', '5');
  expect(slow.sizes).toEqual([1, 3]);
  slow.resume(Infinity);
  await bench.time.settle();
  expect(slow.lines).toEqual(quick.lines);
});

it('a raised revision ends the watches of earlier ones, open or new, and never lowers the revision', async () => {
  const bench = new Bench();
  const resumed = new Client(bench, { startRevision: 500n });
  bench.apply({ kind: 'raise-revision', revision: 1_000n });
  bench.apply({ kind: 'raise-revision', revision: 900n });
  const [late, fresh] = [new Client(bench, { startRevision: 500n }), new Client(bench)];
  bench.put('a', '1');
  await bench.time.settle();
  expect([resumed.lines, late.lines, fresh.lines]).toEqual([['compacted 1000'], ['compacted 1000'], ['1001: put a']]);
});

it('a watch ends, with a reason, if its history is compacted', async () => {
  const bench = new Bench();
  for (const value of ['1', '2', '3', '4']) bench.put('a', value);
  bench.apply({ kind: 'compact', revision: 4n });
  const client = new Client(bench, { startRevision: 3n });
  const atCompacted = new Client(bench, { startRevision: 4n });
  await bench.time.settle();
  bench.put('a', '5');
  expect(client.lines).toEqual(['compacted 4']);
  expect(atCompacted.lines).toEqual(['4: put a', '5: put a', '6: put a']);
});

it('the hub reads a long history in limited steps, and a watch that is far behind delays no other', async () => {
  const bench = new Bench();
  for (let index = 0; index < 2_500; index++) bench.put('a', String(index));
  const clients = [new Client(bench, { startRevision: 2n }), new Client(bench, { startRevision: 2_000n })];
  const cancelled = new Client(bench, { startRevision: 2n });
  cancelled.watch.cancel();
  await bench.time.settle();
  expect(clients.map(({ sizes }) => sizes)).toEqual([[1_000, 1_000, 500], [502]]);
  expect(cancelled.lines).toEqual([]);
  expect(bench.hub.size).toBe(2);
});

it('a crowd of equal watches gets a burst in shared batches, and is live again afterwards', async () => {
  const bench = new Bench();
  const batches = new Set<readonly WatchedEvent[]>();
  const request = { span: EVERYTHING, startRevision: 0n, withoutPuts: false, withoutDeletes: false, previous: false };
  const received = Array.from({ length: 1_000 }, () => {
    const revisions: bigint[] = [];
    const deliver = (events: readonly WatchedEvent[]): boolean => {
      batches.add(events);
      revisions.push(...events.map(({ entry }) => entry.modRevision));
      return true;
    };
    bench.hub.watch(request, { deliver, compacted: () => undefined });
    return revisions;
  });
  for (const value of ['1', '2', '3']) bench.put('a', value);
  expect(bench.hub.behindCount).toBe(740);
  await bench.time.settle();
  expect(new Set(received.map((revisions) => revisions.join()))).toEqual(new Set(['2,3,4']));
  expect([batches.size, bench.hub.behindCount]).toEqual([4, 0]);
});

it('a delivery of old events contains whole revisions, and ends early if the events are large', async () => {
  const bench = new Bench();
  const value = 'x'.repeat(100_000);
  for (let index = 0; index < 4; index++) {
    bench.apply(txn([], [put('a', value), put('b', value)]));
  }
  const client = new Client(bench, { startRevision: 1n });
  await bench.time.settle();
  expect(client.sizes).toEqual([4, 4]);
});

describe('when a snapshot replaces the state', () => {
  it("a watch gets the events that it missed from the snapshot's history, and then new events", async () => {
    const bench = new Bench();
    bench.put('a', '1');
    const client = new Client(bench);
    const future = new Client(bench, { startRevision: 6n });
    bench.put('a', '2');
    bench.snapshot(() => {
      bench.put('a', '3');
      bench.put('b', '4');
    });
    expect([client.watch.caughtUp, bench.hub.revision]).toEqual([false, 5n]);
    await bench.time.settle();
    bench.put('c', '5');
    expect(client.lines).toEqual(['3: put a', '4: put a', '5: put b', '6: put c']);
    expect(future.lines).toEqual(['6: put c']);
  });

  it('a watch ends if the missed history is compacted', async () => {
    const bench = new Bench();
    bench.put('a', '1');
    const client = new Client(bench);
    bench.snapshot(() => {
      for (const value of ['2', '3', '4']) bench.put('a', value);
      bench.apply({ kind: 'compact', revision: 5n });
    });
    await bench.time.settle();
    expect(client.lines).toEqual(['compacted 5']);
  });
});

// etcd#18089: a watch that started at the revision of a deletion missed the deletion if a compaction had the same revision.
it('a watch from the compacted revision gets the deletion at that revision', async () => {
  const bench = new Bench();
  bench.put('a', '1');
  bench.remove('a');
  bench.apply({ kind: 'compact', revision: 3n });
  bench.apply({ kind: 'compact-step', events: 100 });
  const client = new Client(bench, { startRevision: 3n });
  await bench.time.settle();
  bench.put('a', '2');
  expect(client.lines).toEqual(['3: delete a', '4: put a']);
});

const KEY = fc.constantFrom('a', 'b', 'c');
const STEP = fc.oneof(
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('put' as const), key: KEY }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('remove' as const), key: KEY }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('txn' as const), key: KEY, other: KEY }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('watch' as const), back: fc.nat(6), room: fc.nat(3) }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('resume' as const), which: fc.nat(9), room: fc.nat(3) }) },
  { weight: 2, arbitrary: fc.constant({ kind: 'turn' as const }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('compact' as const), back: fc.nat(4) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('step' as const), events: fc.integer({ min: 1, max: 4 }) }) },
);

// etcd#17247: a watch that was behind got the events of a transaction twice.
it('each event arrives once and in order, during writes and compactions, whatever the speed of the client', async () => {
  await fc.assert(
    fc.property(fc.array(STEP, { maxLength: 50 }), async (steps) => {
      const bench = new Bench();
      const clients: { readonly client: Client; readonly from: bigint }[] = [];
      for (const step of steps) {
        const now = bench.hub.revision;
        if (step.kind === 'put') bench.put(step.key, 'x');
        else if (step.kind === 'remove') bench.remove(step.key);
        else if (step.kind === 'txn') {
          if (step.key !== step.other) bench.apply(txn([], [put(step.key, 'x'), remove(step.other)]));
        } else if (step.kind === 'watch') {
          const from = now > BigInt(step.back) ? now - BigInt(step.back) + 1n : 1n;
          clients.push({ client: new Client(bench, { startRevision: from }, step.room + 1), from });
        } else if (step.kind === 'resume') clients[step.which]?.client.resume(step.room + 1);
        else if (step.kind === 'turn') await bench.time.settle();
        else if (step.kind === 'compact') bench.apply({ kind: 'compact', revision: now - BigInt(step.back) });
        else bench.apply({ kind: 'compact-step', events: step.events });
      }
      for (const { client } of clients) client.resume(Infinity);
      await bench.time.settle();
      for (const { client, from } of clients) {
        const whole = bench.changes
          .filter(({ revision }) => revision >= from)
          .map(({ revision, events }) => lineOf(revision, events));
        const compacted = client.lines.at(-1)?.startsWith('compacted') ?? false;
        const delivered = compacted ? client.lines.slice(0, -1) : client.lines;
        // If the watch ended because its next events were compacted, the client has all earlier revisions without a gap. Otherwise the
        // client has all revisions.
        expect(delivered).toEqual(compacted ? whole.slice(0, delivered.length) : whole);
      }
    }),
    { numRuns: 80 },
  );
});

it('a history that cannot be read is reported to the member', async () => {
  const bench = new Bench();
  bench.put('a', '1');
  const damage = new Error('a block is damaged');
  jest.spyOn(bench.store, 'range').mockImplementation(() => {
    throw damage;
  });
  new Client(bench, { startRevision: 1n });
  await bench.time.advance(1_000);
  expect(bench.failed).toHaveBeenCalledWith(damage);
});
