import { isDeepStrictEqual } from 'node:util';
import { SynodError } from '@synod/runtime';
import { type CallOptions, type Collection, gte } from '@synod/sdk';
import type { World } from '@synod/simulation';
import { Broken } from '../broken';
import type { Application } from '../sdk/application';
import { type Workload } from '../workload/workload';
import { CAPPED, CAPPED_MAX, type Item, ITEMS, NEW_RELEASE, OLD_RELEASE } from './items';
import { Replay } from './replay';

type Items = Collection<Item, typeof OLD_RELEASE.key, typeof OLD_RELEASE.indexes>;

const IDS = 24;
/** Items with a lower id are never deleted, so every migration must reach them. */
const LASTING_IDS = 8;
const GROUPS = 3;
const LIVE_LIMIT = 4;

/** Writers with the old declaration, while other processes add and drop indexes, migrate and read. */
export class ItemUsers implements Workload<Application> {
  readonly name = 'items';
  readonly clients = 11;
  readonly replay: Replay;
  private readonly handles = new Map<Application, Items>();
  private readonly outcomes = new Map<string, 'yes' | 'no' | 'unknown'>();
  /** Results of queries for the items with a tag from `b` on. */
  private readonly answers: { readonly ts: bigint; readonly items: Item[] }[] = [];
  private readonly livePages: Item[][] = [];
  private writeCount = 0;
  /** A repeated call must pass the same function. */
  private readonly migrations = new Map<string, (item: Item) => Item>();
  /** Number of finished migrations. */
  private migrated = 0;
  private endTs = 0n;
  /** Version of the last declaration. Each is higher, so that it brings the dropped indexes back. */
  private version = 0;

  constructor(
    private readonly world: World,
    private readonly apps: () => readonly Application[],
  ) {
    this.replay = new Replay(world.probes);
  }

  /** Whether the replay and all live queries show the final state. */
  get hasCaughtUp(): boolean {
    const last = this.replay.itemsAt(this.endTs).toSorted((a, b) => a.id - b.id);
    const pageOf = (group: number): Item[] => last.filter((item) => item.group === group).slice(0, LIVE_LIMIT);
    return (
      this.replay.written.has('end') && this.livePages.every((page, group) => isDeepStrictEqual(page, pageOf(group)))
    );
  }

  async prepare(app: Application): Promise<void> {
    const { prefix } = this.replay.layout;
    for (const each of this.apps()) this.handles.set(each, await each.synod.collection(ITEMS, OLD_RELEASE));
    const watch = app.synod.stored.kv.watch(prefix, { snapshot: true });
    this.follow(watch, ({ changes }) => this.replay.apply(changes));
    await watch.ready;
    const items = this.itemsOf(app);
    for (let group = 0; group < GROUPS; group++) {
      this.livePages.push([]);
      this.follow(
        items.find({ group }, { index: 'byGroup' }).live({ limit: LIVE_LIMIT }),
        ({ records }) => (this.livePages[group] = records),
      );
    }
    for (let id = 0; id < IDS; id++)
      await items.insert({ ...drawFields(app), id, email: null, code: id, log: ['start'] });
  }

  async step(app: Application, client: number): Promise<void> {
    try {
      if (client < 2) await this.deploy(app);
      else if (client < 4) await this.migrate(app, this.interruption(app)).then(() => app.sleep(1_000_000));
      else if (app.random.below(12) === 0) await this.changeMany(app);
      else await this.write(app);
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind === 'invalid-argument') throw error;
      if (error.kind === 'corrupt') throw new Broken('invariant', 'index-equals-records', error.message);
      if (error.kind === 'already-exists') this.world.probes.sometimes('build-met-duplicates');
    }
  }

  async finish(app: Application): Promise<void> {
    const items = this.itemsOf(app);
    // The final state must not change any more.
    for (let isExpiring = true; isExpiring; await app.sleep(300_000)) {
      isExpiring = false;
      for await (const { expiresAt } of items.find({}).entries()) isExpiring ||= expiresAt !== undefined;
    }
    await this.migrate(app);
    await items.insert({ id: -1, group: 0, email: null, code: -1, tags: [], log: ['end'] });
    this.endTs = await app.synod.snapshot(({ timestamp }) => Promise.resolve(timestamp));
    const [problem] = (await items.check()).problems;
    if (problem !== undefined) throw new Broken('invariant', 'index-equals-records', problem);
  }

  check(): [] {
    const { replay } = this;
    for (const [name, outcome] of this.outcomes) {
      if (outcome !== 'unknown' && replay.written.has(name) !== (outcome === 'yes'))
        throw new Broken('history', 'outcome-is-true', `the write ${name} was answered with ${outcome}`);
    }
    for (const { id, log } of replay.itemsAt(this.endTs)) {
      if (id >= 0 && id < LASTING_IDS && log.filter((name) => name.startsWith('m')).length !== this.migrated)
        throw new Broken(
          'history',
          'migrated-once',
          `item ${id} has [${log.join()}] after ${this.migrated} migrations`,
        );
    }
    const tagOf = ({ tags }: Item): string => tags.toSorted().find((tag) => tag >= 'b') ?? '';
    for (const { ts, items } of this.answers) {
      const expected = replay
        .itemsAt(ts)
        .filter(tagOf)
        .sort((a, b) => tagOf(a).localeCompare(tagOf(b)) || a.group - b.group || a.id - b.id);
      if (!isDeepStrictEqual(items, expected))
        throw new Broken(
          'history',
          'query-equals-records',
          `at ${ts}, a query found ${items.map(({ id }) => id).join()}`,
        );
    }
    return [];
  }

  private async write(app: Application): Promise<void> {
    const { random, synod } = app;
    const items = this.itemsOf(app);
    const name = `w${++this.writeCount}`;
    const id = random.below(IDS);
    const fields = drawFields(app);
    const expiry = id >= LASTING_IDS && random.below(3) === 0 ? { ttlMs: 1 + random.below(1_500) } : {};
    const change = (changed: Partial<Item>) => (item: Item) => ({ ...item, ...changed, log: [...item.log, name] });
    // Each returns false if it does not write its name.
    const writes: ((options: CallOptions) => Promise<unknown>)[] = [
      (options) => items.insert({ ...fields, id, log: [name] }, { ...options, ...expiry }),
      (options) => items.insert({ ...fields, id: IDS + (id % 8), log: [name] }, { ...options, ...expiry }),
      (options) => items.update({ id }, change(fields), { ...options, ...expiry }),
      (options) => items.update({ id }, change({}), { ...options, ...expiry }),
      (options) => items.update({ id: id % 2 }, change({ tags: fields.tags }), options),
      (options) => items.delete({ id: LASTING_IDS + id }, options).then(() => false),
      // The key of `kv` makes this a commit in two phases. The two updates compete for their unique values.
      (options) =>
        synod.transaction(async (tx) => {
          tx.increment(`edits/${id % 4}`);
          const ends = await Promise.allSettled(
            [id, id + 1].map((each) => items.in(tx).update({ id: each }, change(fields))),
          );
          return ends.some(({ status }) => status === 'fulfilled');
        }, options),
      (options) =>
        synod.transaction(async (tx) => {
          if ((await items.in(tx).find({ group: CAPPED }, { index: 'byGroup' }).count()) >= CAPPED_MAX) return false;
          return items.in(tx).insert({ ...fields, id: 100 + id, group: CAPPED, log: [name] }, { ttlMs: 300 });
        }, options),
      (options) => this.insertInTransaction(app, { ...fields, id, log: [name] }, options),
    ];
    const outcome = await app.call(writes[random.below(writes.length)] as (typeof writes)[number]);
    this.outcomes.set(name, outcome.kind === 'yes' && outcome.value === false ? 'no' : outcome.kind);
    if (outcome.kind === 'no' && outcome.error.kind === 'already-exists' && outcome.error.details.index === 'byCode')
      this.world.probes.sometimes('old-release-kept-new-index');
  }

  /** Updates or deletes the items of a group. The new addresses may be taken, also by another item of the same batch. */
  private async changeMany(app: Application): Promise<void> {
    const { random } = app;
    const name = `u${++this.writeCount}`;
    const { group, tags } = drawFields(app);
    const query = this.itemsOf(app).find({ group, id: gte(random.below(2) * LASTING_IDS) }, { index: 'byGroup' });
    const addresses = random.below(3) === 0 ? IDS : Infinity;
    const change = (item: Item): Item => ({
      ...item,
      tags,
      email: `${name}.${(item.id * item.id) % addresses}@example.com`,
      log: [...item.log, name],
    });
    const options = { ...this.interruption(app), ...(random.below(2) === 0 && { id: name }) };
    const doomed = this.itemsOf(app).find({ group, id: gte(IDS - LASTING_IDS) }, { index: 'byGroup' });
    try {
      const { changed } = await (random.below(4) === 0
        ? doomed.deleteMany(options)
        : query.updateMany(change, options));
      if (changed > 1) this.world.probes.sometimes('bulk-changed');
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind !== 'already-exists') throw error;
    }
  }

  /** Inserts an item as the last step of a transaction. */
  private async insertInTransaction(app: Application, item: Item, options: CallOptions): Promise<void> {
    await app.synod.transaction(async (tx) => {
      if (item.code % 2 === 0) tx.increment(`edits/${item.id % 4}`);
      await this.itemsOf(app).in(tx).insert(item);
    }, options);
  }

  private async deploy(app: Application): Promise<void> {
    const release = { ...NEW_RELEASE, version: ++this.version };
    const items = await app.synod.collection(ITEMS, release, this.interruption(app));
    this.world.probes.sometimes('index-built');
    await app.sleep(1 + app.random.below(1_000_000));
    await app.synod.snapshot(async (snapshot) => {
      const found = await items
        .in(snapshot)
        .find({ tags: gte('b') }, { index: 'byTag' })
        .toArray();
      this.answers.push({ ts: snapshot.timestamp, items: found });
    });
    await items.dropIndex(['byTag', 'byCode', 'byMailbox'][app.random.below(3)] as string);
  }

  private async migrate(app: Application, options = {}): Promise<void> {
    const number = this.migrated + 1;
    const id = `m${number}`;
    const change = this.migrations.getOrInsert(id, (item) => ({ ...item, log: [...item.log, id] }));
    await this.itemsOf(app).migrate(change, { ...options, id });
    this.migrated = Math.max(this.migrated, number);
  }

  /** Returns options that sometimes end a long call between two batches, as the death of its process would. */
  private interruption({ random }: Application): CallOptions & { onProgress: () => void } {
    const aborter = new AbortController();
    const onProgress = (): void => {
      if (random.below(8) > 0) return;
      this.world.probes.sometimes('sweep-interrupted');
      aborter.abort(new SynodError('unavailable', 'the process was stopped'));
    };
    return { signal: aborter.signal, onProgress };
  }

  private follow<T>(batches: AsyncIterable<T>, handle: (batch: T) => unknown): void {
    const read = async (): Promise<void> => {
      for await (const batch of batches) handle(batch);
    };
    read().catch((error: unknown) => this.world.fail(error));
  }

  private itemsOf(app: Application): Items {
    return this.handles.get(app) as Items;
  }
}

function drawFields({ random }: Application): Omit<Item, 'id' | 'log'> {
  return {
    group: random.below(GROUPS),
    email: random.below(2) === 0 ? null : `${random.below(IDS)}@${'eE'.charAt(random.below(2))}xample.com`,
    code: random.below(8 * IDS),
    tags: Array.from({ length: random.below(4) }, () => 'abcd'.charAt(random.below(4))),
  };
}
