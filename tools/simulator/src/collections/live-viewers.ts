import { isDeepStrictEqual } from 'node:util';
import { SynodError } from '@synod/runtime';
import { anyOf, between, type CallOptions, type Collection, gte, not, oneOf, type RecordPage } from '@synod/sdk';
import type { World } from '@synod/simulation';
import { Broken } from '../broken';
import type { Application } from '../sdk/application';
import type { Workload } from '../workload/workload';
import { type Item, ITEMS, OLD_RELEASE } from './items';
import type { Replay } from './replay';

type Items = Collection<Item, typeof OLD_RELEASE.key, typeof OLD_RELEASE.indexes>;

/** Live query, and its twin on an array. */
interface View {
  readonly name: string;
  open(items: Items, options: CallOptions): AsyncIterable<number | RecordPage<object>>;
  expected(items: readonly Item[]): unknown;
}

/** Values that one loop has yielded between two timestamps. */
interface Visit {
  readonly view: View;
  readonly fromTs: bigint;
  readonly toTs?: bigint;
  readonly values: unknown[];
}

const LIMIT = 3;
const COUNT_LIMIT = 6;

const VIEWS: readonly View[] = [
  {
    name: 'the highest codes with a mail address',
    open: (items, options) =>
      items
        .find({ group: oneOf([0, 1]), email: not(null) }, { sort: { code: 'desc' } })
        .live({ ...options, limit: LIMIT }),
    expected: (items) =>
      pageOf(
        items
          .filter(({ group, email }) => [0, 1].includes(group) && email !== null)
          .sort((a, b) => b.code - a.code || b.id - a.id),
      ),
  },
  {
    name: 'the last ids of a union',
    open: (items, options) =>
      items
        .find(anyOf({ tags: 'a', group: 2 }, { code: between(20, 40) }), { sort: { id: 'asc' }, select: ['id'] })
        .live({ ...options, limit: LIMIT, reverse: true }),
    expected: (items) =>
      pageOf(
        items
          .filter(({ tags, group, code }) => (tags.includes('a') && group === 2) || (code >= 20 && code <= 40))
          .map(({ id }) => ({ id }))
          .sort((a, b) => b.id - a.id),
      ),
  },
  {
    name: 'the count of late tags',
    open: (items, options) => items.find({ tags: gte('c') }).liveCount(options),
    expected: (items) => items.filter(({ tags }) => tags.some((tag) => tag >= 'c')).length,
  },
  {
    name: 'the limited count of a group',
    open: (items, options) =>
      items.find({ group: 1 }, { index: 'byGroup' }).liveCount({ ...options, limit: COUNT_LIMIT }),
    expected: (items) => Math.min(COUNT_LIMIT, items.filter(({ group }) => group === 1).length),
  },
];

/** Follows pages and counts of the items. Short visits join the lasting loops of their process, and so sample the shared results. */
export class LiveViewers implements Workload<Application> {
  readonly name = 'live';
  readonly clients = 3;
  private readonly handles = new Map<Application, Items>();
  private readonly lasting: Visit[] = [];
  private readonly visits: Visit[] = [];

  constructor(
    private readonly world: World,
    private readonly apps: () => readonly Application[],
    private readonly replay: Replay,
  ) {}

  /** Whether all lasting loops show the latest state of the replay. */
  get hasCaughtUp(): boolean {
    const items = this.replay.statesBetween(0n).at(-1) ?? [];
    return this.lasting.every(({ view, values }) => isDeepStrictEqual(values.at(-1), view.expected(items)));
  }

  async prepare(): Promise<void> {
    for (const app of this.apps()) this.handles.set(app, await app.synod.collection(ITEMS, OLD_RELEASE));
    // The first process has no lasting loop, so its visits begin their queries under faults.
    for (const app of this.apps().slice(1)) await Promise.all(VIEWS.map((view) => this.follow(app, view)));
  }

  async step(app: Application): Promise<void> {
    const view = VIEWS[app.random.below(VIEWS.length)] as View;
    const options = app.random.below(4) === 0 ? { timeoutMs: 1 + app.random.below(50) } : {};
    try {
      const fromTs = await presentOf(app);
      for await (const value of view.open(this.handles.get(app) as Items, options)) {
        this.visits.push({ view, fromTs, values: [shown(value)], toTs: await presentOf(app) });
        break;
      }
    } catch (error) {
      if (!(error instanceof SynodError) || (error.kind !== 'unavailable' && error.kind !== 'overloaded')) throw error;
    }
  }

  check(): [] {
    for (const { view, fromTs, toTs, values } of [...this.visits, ...this.lasting]) {
      const results = this.replay.statesBetween(fromTs, toTs).map((items) => view.expected(items));
      let state = 0;
      for (const value of values) {
        while (state < results.length && !isDeepStrictEqual(results[state], value)) state++;
        if (state < results.length) continue;
        const text = `a loop over ${view.name} began at ${fromTs}, and yielded ${JSON.stringify(value)}`;
        throw new Broken('history', 'live-results-are-snapshots', text);
      }
    }
    return [];
  }

  /** Starts a loop that is sometimes slow, and waits for its first value. */
  private async follow(app: Application, view: View): Promise<void> {
    const visit: Visit = { view, fromTs: await presentOf(app), values: [] };
    this.lasting.push(visit);
    const run = async (started: () => void): Promise<void> => {
      for await (const value of view.open(this.handles.get(app) as Items, {})) {
        visit.values.push(shown(value));
        started();
        if (app.random.below(8) === 0) await app.sleep(1 + app.random.below(500_000));
      }
    };
    await new Promise<void>((resolve) => void run(resolve).catch((error: unknown) => this.world.fail(error)));
  }
}

function presentOf({ synod }: Application): Promise<bigint> {
  return synod.snapshot(({ timestamp }) => Promise.resolve(timestamp));
}

function pageOf(records: readonly object[]): unknown {
  return { records: records.slice(0, LIMIT), hasMore: records.length > LIMIT };
}

function shown(value: number | RecordPage<object>): unknown {
  return typeof value === 'number' ? value : { records: value.records, hasMore: value.cursor !== undefined };
}
