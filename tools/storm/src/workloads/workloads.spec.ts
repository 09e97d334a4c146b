import { type Synod, SynodError } from '@synod/sdk';
import { Draws, History } from '@synod/simulation';
import { type Bug, MemorySynod } from '../testing/memory-synod';
import { Bank, openAccounts } from './bank';
import { Jobs } from './jobs';
import { ListAppend } from './list-append';
import { Locks } from './locks';
import { Overwrites } from './overwrites';
import { COORDINATION_STORE, Registers, SHARDED_STORE } from './registers';
import { Tally } from './tally';
import { Watches } from './watches';
import type { Context, Workload } from './workload';

const WORKLOADS = {
  bank: (context) => new Bank(context),
  'list-append': (context) => new ListAppend(context),
  'store-registers': (context) => new Registers(context, SHARDED_STORE),
  'coordination-registers': (context) => new Registers(context, COORDINATION_STORE),
  overwrites: (context) => new Overwrites(context),
  locks: (context) => new Locks(context, async () => undefined),
  watches: (context) => new Watches(context),
  jobs: (context) => new Jobs(context),
} satisfies Record<string, (context: Context) => Workload>;

function contextOf(synod: Synod): Context {
  return { prefix: 'p/', connections: [synod], random: new Draws(1, 'test', ''), tally: new Tally() };
}

function failedChecks(workload: Workload): string[] {
  return Object.entries(workload.check()).flatMap(([name, { verdict }]) => (verdict === 'legal' ? [] : [name]));
}

/** Runs a workload, and returns the checks that fail. The bug is active only during the second half of the steps. */
async function run(name: keyof typeof WORKLOADS, bug?: Bug): Promise<string[]> {
  const memory = new MemorySynod();
  const { synod } = memory;
  const workload: Workload = WORKLOADS[name](contextOf(synod));
  await openAccounts(synod);
  await workload.prepare?.(synod);
  for (const present of [undefined, bug]) {
    memory.bug = present;
    for (let step = 0; step < (name === 'jobs' ? 1 : 30); step++) await workload.step(synod);
  }
  memory.bug = undefined;
  await workload.finish?.(synod);
  return failedChecks(workload);
}

describe('the workloads of a storm', () => {
  it.each(Object.keys(WORKLOADS) as (keyof typeof WORKLOADS)[])('%s accepts a correct cluster', async (name) => {
    expect(await run(name)).toEqual([]);
  });

  it.each([
    ['bank', 'torn transaction', 'bank-total-constant'],
    ['list-append', 'torn transaction', 'strictly-serializable'],
    ['list-append', 'refused write takes effect', 'strictly-serializable'],
    ['store-registers', 'lost write', 'key-value-linearizable'],
    ['store-registers', 'refused write takes effect', 'key-value-linearizable'],
    ['coordination-registers', 'lost write', 'coordination-linearizable'],
    ['overwrites', 'lost write', 'overwrites-linearizable'],
    ['overwrites', 'last byte changes', 'overwrites-linearizable'],
    ['locks', 'tokens fall', 'lock-is-exclusive'],
    ['watches', 'lost write', 'watch-complete'],
    ['watches', 'refused write takes effect', 'watch-complete'],
    ['jobs', 'lost write', 'output-equals-sequential'],
    ['jobs', 'result written twice', 'output-equals-sequential'],
    ['jobs', 'refused write takes effect', 'output-equals-sequential'],
    ['jobs', 'job fails', 'machine-faults-fail-no-job'],
    ['jobs', 'record counted twice', 'counters-are-exact'],
  ] as const)('%s finds the bug "%s"', async (name, bug, check) => {
    expect(await run(name, bug)).toEqual([check]);
  });

  it('locks finds two owners at the same time', async () => {
    const { synod } = new MemorySynod();
    const locks = WORKLOADS.locks(contextOf(synod));
    await Promise.all([locks.step(synod), locks.step(synod)]);
    expect(failedChecks(locks)).toEqual(['lock-is-exclusive']);
  });
});

describe('a tally', () => {
  let nowMs = 0;
  const record = (tally: Tally, tookMs: number, answer: 'wrote' | 'read' | Error) =>
    tally.record(new History<string, object>(() => nowMs), {
      input: '',
      wrote: () => answer === 'wrote',
      run: async () => {
        nowMs += tookMs;
        if (answer instanceof Error) throw answer;
        return {};
      },
    });

  it('counts an outage from one acknowledged write to the next, although reads go on', async () => {
    const tally = new Tally(() => nowMs);
    await record(tally, 1, 'wrote');
    await record(tally, 10, new SynodError('no-space', ''));
    await record(tally, 100, 'read');
    await record(tally, 1_000, new SynodError('outcome-unknown', ''));
    await record(tally, 1, 'wrote');
    expect(tally.answers).toEqual({ yes: 3, no: 1, unknown: 1 });
    expect(tally.outageMs).toBe(1_111);
  });

  it.each([new SynodError('corrupt', ''), new SynodError('permission-denied', ''), new TypeError('a bug')])(
    'passes on an error that no fault explains (%#)',
    async (error) => {
      await expect(record(new Tally(), 1, error)).rejects.toBe(error);
    },
  );
});
