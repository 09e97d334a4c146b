import { isDeepStrictEqual } from 'node:util';
import { Layout, recordOf, RECORDS } from '@synod/records';
import { SynodError } from '@synod/runtime';
import { anyOf, type Collection, gte, not, oneOf, type Snapshot } from '@synod/sdk';
import type { World } from '@synod/simulation';
import { Broken } from '../broken';
import { type Item, ITEMS } from '../collections/items';
import type { Application } from '../sdk/application';
import type { Workload } from '../workload/workload';

const SEATS = 6;
const QUESTIONS: readonly (readonly [condition: unknown, holds: (item: Item) => boolean])[] = [
  [{ group: oneOf([0, 2]), email: not(null) }, ({ group, email }) => (group === 0 || group === 2) && email !== null],
  [
    anyOf({ group: 1 }, { tags: oneOf(['a', 'c']) }),
    ({ group, tags }) => group === 1 || tags.includes('a') || tags.includes('c'),
  ],
  [{ code: gte(60), tags: not('b') }, ({ code, tags }) => code >= 60 && !tags.includes('b')],
];

/**
 * Readers that filter the items while others write them and change their indexes. Further clients each take a seat only if a filter finds
 * none taken. No index has that field, so only the check of the rejected records keeps two of them apart.
 */
export class FilterUsers implements Workload<Application> {
  readonly name = 'filters';
  readonly clients = 4;
  private readonly handles = new Map<Application, Record<'items' | 'seats', Collection>>();

  constructor(
    private readonly world: World,
    private readonly apps: () => readonly Application[],
  ) {}

  async prepare(): Promise<void> {
    for (const app of this.apps()) {
      const seats: Collection = await app.synod.collection('seats', { key: ['id'], indexes: { byRoom: ['room'] } });
      this.handles.set(app, { items: await app.synod.collection(ITEMS), seats });
      await Promise.all(Array.from({ length: SEATS }, (_, id) => seats.put({ id, room: 1, taken: false })));
    }
  }

  async step(app: Application, client: number): Promise<void> {
    const { items, seats } = this.handles.get(app) as Record<'items' | 'seats', Collection>;
    try {
      await (client < 2
        ? app.synod.snapshot((snapshot) => this.compare(app, items, snapshot))
        : takeOrFree(app, seats));
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      if (['corrupt', 'invalid-argument', 'not-found', 'failed-precondition', 'wrong-shard'].includes(error.kind))
        throw new Broken('history', 'query-equals-records', error.message);
    }
  }

  finish(): Promise<void> {
    return Promise.resolve();
  }

  check(): [] {
    return [];
  }

  private async compare({ random, synod }: Application, items: Collection, snapshot: Snapshot): Promise<void> {
    const [condition, holds] = QUESTIONS[random.below(QUESTIONS.length)] as (typeof QUESTIONS)[number];
    const query = items.in(snapshot).find(condition as never, { sort: { id: 'desc' } });
    const [found, count, [totals]] = await Promise.all([
      query.toArray(),
      query.count(),
      query.aggregate({ sum: ['code'] }),
    ]);
    const rows = await synod.stored.snapshot((stored) => stored.entries(new Layout(ITEMS).keyAt(RECORDS)).toArray(), {
      at: snapshot.timestamp,
    });
    const all = rows.map(
      ({ keyBytes, bytes }) => recordOf({ key: Buffer.from(keyBytes), value: Buffer.from(bytes) }) as unknown as Item,
    );
    const expected = all.filter(holds).reverse();
    const sum = expected.reduce((total, { code }) => total + code, 0);
    // The next query then plans by indexes that may be dropped before it runs.
    if (random.below(4) === 0) await items.describe();
    this.world.probes.sometimes('filter-compared');
    if (isDeepStrictEqual([[...found], count, totals?.sum.code], [[...expected], expected.length, sum])) return;
    const text = `at ${snapshot.timestamp}, a filter counted ${count} and found ${found.map(({ id }) => String(id)).join()}`;
    throw new Broken('history', 'query-equals-records', text);
  }
}

function takeOrFree(app: Application, seats: Collection): Promise<unknown> {
  const id = app.random.below(SEATS);
  return app.synod.transaction(async (tx) => {
    const [taken, second] = await seats.in(tx).find({ room: 1, taken: true }).toArray();
    if (second !== undefined) throw new Broken('invariant', 'no-phantoms', 'two seats are taken');
    await app.sleep(1 + app.random.below(100_000));
    return seats.in(tx).update(taken ?? { id }, { taken: taken === undefined });
  });
}
