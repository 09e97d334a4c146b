import * as fc from 'fast-check';
import { StateBench, get, put, remove, txn, under } from '../testing/state-bench';
import { compactionPending } from './compaction';

/**
 * Runs `compact-step` commands until a compaction is finished.
 * @returns the number of commands
 */
function finish(bench: StateBench, events = 3): number {
  for (let steps = 1; ; steps++) {
    const result = bench.apply({ kind: 'compact-step', events });
    if (result.kind === 'compact-step' && result.finished) return steps;
  }
}

function versionCount(bench: StateBench): number {
  return [...bench.machine.keySpace.versionsFrom(bench.store, { revision: 0n, sub: 0 })].length;
}

describe('a compaction', () => {
  it('makes only the states before its revision unreadable', () => {
    const bench = new StateBench();
    for (const value of ['1', '2', '3']) bench.put('a', value);
    expect(bench.apply({ kind: 'compact', revision: 3n })).toEqual({ kind: 'compacted', revision: 4n });
    const look = (): unknown[] => [2n, 3n, 4n].map((revision) => bench.list('', { revision }));
    const expected = [['compacted'], ['a=2'], ['a=3']];
    expect(look()).toEqual(expected);
    finish(bench);
    expect(look()).toEqual(expected);
    expect(versionCount(bench)).toBe(2);
  });

  it('is rejected at or below an earlier compaction, and above the present revision', () => {
    const bench = new StateBench();
    bench.put('a', '1');
    expect(bench.apply({ kind: 'compact', revision: 3n })).toMatchObject({ kind: 'refused', error: 'future-revision' });
    expect(bench.apply({ kind: 'compact', revision: 2n })).toMatchObject({ kind: 'compacted' });
    expect(bench.apply({ kind: 'compact', revision: 2n })).toMatchObject({ kind: 'refused', error: 'compacted' });
    expect(bench.apply({ kind: 'compact', revision: -5n })).toMatchObject({ error: 'compacted' });
  });

  // Bug etcd#19179: a watch that started at the compacted revision missed the deletions of this revision.
  it('keeps the deletions at its revision for watches that start there, until the next compaction', () => {
    const bench = new StateBench();
    bench.put('a', '1');
    bench.remove('a');
    bench.apply({ kind: 'compact', revision: 3n });
    finish(bench);
    const versions = [...bench.machine.keySpace.versionsFrom(bench.store, { revision: 3n, sub: 0 })];
    expect(versions).toMatchObject([{ key: Buffer.from('a'), version: 0n }]);
    bench.put('b', '1');
    bench.apply({ kind: 'compact', revision: 4n });
    finish(bench);
    expect(versionCount(bench)).toBe(1);
    expect(bench.machine.keySpace.latest(bench.store, Buffer.from('a'))).toBeUndefined();
  });

  it('removes records in steps of bounded size', () => {
    const bench = new StateBench();
    for (let index = 0; index < 10; index++) bench.put('a', String(index));
    bench.apply({ kind: 'compact', revision: 11n });
    expect(compactionPending(bench.machine.keySpace, bench.store)).toBe(true);
    expect(finish(bench, 4)).toBe(3);
    expect(compactionPending(bench.machine.keySpace, bench.store)).toBe(false);
    expect(versionCount(bench)).toBe(1);
  });
});

/** Reference model of the store. Keeps a full copy of the state at every revision. */
class Model {
  readonly states: ReadonlyMap<string, string>[] = [new Map(), new Map()];
  compacted = -1n;

  change(edit: (state: Map<string, string>) => void): void {
    const next = new Map(this.states.at(-1));
    edit(next);
    this.states.push(next);
  }

  at(revision: bigint): string[] {
    if (revision < this.compacted) return ['compacted'];
    return [...(this.states[Number(revision)] ?? [])].map(([key, value]) => `${key}=${value}`).sort();
  }

  has(key: string): boolean {
    return this.states.at(-1)?.has(key) ?? false;
  }
}

const KEY = fc.constantFrom('a', 'b', 'c', 'd');
const STEP = fc.oneof(
  { weight: 5, arbitrary: fc.record({ kind: fc.constant('put' as const), key: KEY }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('remove' as const), key: KEY }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('txn' as const), key: KEY, other: KEY }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('compact' as const), back: fc.nat(5) }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('step' as const), events: fc.integer({ min: 1, max: 4 }) }) },
);

it('a compacted store returns the same readable states as a model that keeps all states', async () => {
  await fc.assert(
    fc.property(fc.array(STEP, { maxLength: 60 }), (steps) => {
      const bench = new StateBench();
      const model = new Model();
      let writes = 0;
      for (const step of steps) {
        const value = String(writes++);
        if (step.kind === 'put') {
          bench.put(step.key, value);
          model.change((state) => state.set(step.key, value));
        } else if (step.kind === 'remove') {
          bench.remove(step.key);
          if (model.has(step.key)) model.change((state) => state.delete(step.key));
        } else if (step.kind === 'txn' && step.key !== step.other) {
          bench.apply(txn([], [put(step.key, value), remove(step.other)]));
          model.change((state) => state.set(step.key, value).delete(step.other));
        } else if (step.kind === 'compact') {
          const revision = BigInt(Math.max(0, model.states.length - 1 - step.back));
          if (bench.apply({ kind: 'compact', revision }).kind === 'compacted') model.compacted = revision;
        } else if (step.kind === 'step') {
          bench.apply({ kind: 'compact-step', events: step.events });
        }
        for (let revision = 1; revision < model.states.length; revision++) {
          expect(bench.list('', { revision: BigInt(revision) })).toEqual(model.at(BigInt(revision)));
        }
      }
    }),
    { numRuns: 60 },
  );
});

it('a compaction keeps every event from its revision on', async () => {
  await fc.assert(
    fc.property(fc.array(STEP, { maxLength: 40 }), fc.nat(3), (steps, back) => {
      const bench = new StateBench();
      for (const step of steps) {
        if (step.kind === 'put') bench.put(step.key, 'x');
        if (step.kind === 'remove') bench.remove(step.key);
      }
      const now = bench.range(under(''));
      if (now.kind === 'refused') throw new Error(now.error);
      const revision = BigInt(Math.max(0, Number(now.revision) - back));
      bench.apply({ kind: 'compact', revision });
      finish(bench);
      const kept = [...bench.machine.keySpace.versionsFrom(bench.store, { revision, sub: 0 })].map(
        ({ place }) => place,
      );
      const made = bench.changes.filter((change) => change.revision >= revision).map((change) => change.revision);
      expect(kept.map((place) => place.revision)).toEqual(made);
    }),
    { numRuns: 60 },
  );
});

it('a compaction removes all versions of a deleted key', () => {
  const bench = new StateBench();
  bench.put('a', '1');
  bench.put('a', '2');
  bench.remove('a');
  bench.put('b', '1');
  bench.apply({ kind: 'compact', revision: 5n });
  finish(bench);
  expect(bench.range(get('a'))).toMatchObject({ count: 0n });
  expect(versionCount(bench)).toBe(1);
});
