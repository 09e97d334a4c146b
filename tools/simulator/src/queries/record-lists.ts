import { type Random, SynodError, type Timers } from '@synod/runtime';
import type { Client, Collection } from '@synod/sdk';
import { checkListAppend, History, type ListStep, type Verdict } from '@synod/simulation';
import { Broken } from '../broken';
import { recordFailure, type Workload, type WorkloadContext } from '../workload/workload';

/** Number of records. With short pages, a query of all takes two steps. */
const RECORDS = 8;
const DECLARATION = {
  key: ['id'],
  indexes: { byShelf: ['shelf'], byName: { fields: ['name'], unique: true } },
} as const;
/** Key of `kv` with one more list. It lies on another shard. */
const JOURNAL = 'journal';
const SLOW_READ_US = 30_000;

interface List {
  readonly id: number;
  readonly name: string;
  readonly shelf: number;
  readonly list: number[];
}
type Lists = Collection<List, typeof DECLARATION.key, typeof DECLARATION.indexes>;
type Append = ListStep & { readonly f: 'append' };

interface Host {
  readonly random: Random;
  readonly timers: Timers;
}

/**
 * Appends to lists in records, and reads them by queries whose snapshot the leader chooses. Transactions and slow snapshots tie these to a
 * list on another shard. The whole history must be strictly serializable (invariant `chosen-snapshots-see-earlier-writes`).
 */
export class RecordLists<H extends Host> implements Workload<H> {
  readonly name = 'record lists';
  readonly clients = 4;
  private readonly history: History<readonly ListStep[], readonly ListStep[]>;
  private readonly handles = new Map<Client, Lists>();
  private operations = 0;
  private appends = 0;

  constructor(
    private readonly context: WorkloadContext,
    private readonly clientOf: (host: H) => Client,
  ) {
    this.history = new History(() => context.world.now);
  }

  async prepare(host: H): Promise<void> {
    const lists = await this.listsOf(host);
    await Promise.all(
      Array.from({ length: RECORDS }, (_, id) => lists.put({ id, name: `list ${id}`, shelf: 0, list: [] })),
    );
  }

  async step(host: H, client: number): Promise<void> {
    const id = host.random.below(RECORDS);
    // A query right after an acknowledged commit meets its intents.
    if (client < 2) await this.write(host, id);
    else if (host.random.below(4) === 0) await this.readSlowly(host, id);
    await this.query(host, id);
  }

  finish(host: H): Promise<void> {
    return this.record(host, [], async (lists) => (await lists.find({}).toArray()).map(readOf));
  }

  check(): { name: string; verdict: Verdict }[] {
    return [{ name: 'queries-are-strictly-serializable', verdict: checkListAppend(this.history.operations()) }];
  }

  private write(host: H, id: number): Promise<void> {
    const value = ++this.appends;
    const appendTo = (key: number | string): Append => ({ f: 'append', key: String(key), value });
    // The record also moves in the index.
    const change = (record: List): List => ({ ...record, shelf: value % 3, list: [...record.list, value] });
    if (host.random.below(2) === 0)
      return this.record(host, [appendTo(id)], (lists) => lists.update({ id }, change).then(() => []));
    const ids = [id, (id + 1) % RECORDS];
    return this.record(host, [...ids, JOURNAL].map(appendTo), (lists) =>
      this.clientOf(host).transaction(async (tx) => {
        const [journal] = await Promise.all([
          tx.get(JOURNAL),
          ...ids.map((each) => lists.in(tx).update({ id: each }, change)),
        ]);
        // The shard of the counter becomes the anchor, so the records get intents.
        tx.increment('appends');
        tx.put(JOURNAL, `${journal ?? ''} ${value}`);
        return [];
      }),
    );
  }

  private query(host: H, id: number): Promise<void> {
    const way = host.random.below(4);
    return this.record(host, [], async (lists) => {
      if (way === 0) return [readOf((await lists.findOne({ name: `list ${id}` })) as List)];
      const query = lists.find({}, { index: way === 1 ? 'key' : 'byShelf' });
      const found = way === 2 ? (await query.page()).records : await query.toArray();
      if (found.length === RECORDS) return found.map(readOf);
      throw new Broken('history', 'query-equals-records', `a query has found ${found.length} of ${RECORDS} lists`);
    });
  }

  private readSlowly(host: H, id: number): Promise<void> {
    return this.record(host, [], (lists) =>
      this.clientOf(host).snapshot(async (snapshot): Promise<ListStep[]> => {
        const list = ((await snapshot.get(JOURNAL)) ?? '').split(' ').slice(1).map(Number);
        await new Promise<void>((resolve) => void host.timers.after(host.random.below(SLOW_READ_US), resolve));
        return [{ f: 'read', key: JOURNAL, list }, readOf((await lists.in(snapshot).get({ id })) as List)];
      }),
    );
  }

  /** @param run returns the operation's reads */
  private async record(host: H, appends: Append[], run: (lists: Lists) => Promise<ListStep[]>): Promise<void> {
    const pending = this.history.invoke(`p${this.operations++}`, appends);
    try {
      pending.ok([...(await run(await this.listsOf(host))), ...appends]);
    } catch (error) {
      if (error instanceof SynodError && ['corrupt', 'invalid-argument', 'not-found'].includes(error.kind))
        throw new Broken('history', 'query-equals-records', error.message);
      recordFailure(this.context, pending, error, appends);
    }
  }

  private async listsOf(host: H): Promise<Lists> {
    const client = this.clientOf(host);
    const lists: Lists = this.handles.get(client) ?? (await client.collection('lists', DECLARATION));
    this.handles.set(client, lists);
    return lists;
  }
}

function readOf({ id, list }: List): ListStep {
  return { f: 'read', key: String(id), list };
}
