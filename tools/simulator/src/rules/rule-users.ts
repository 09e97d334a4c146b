import { SynodError } from '@synod/runtime';
import { type CallOptions, type Collection, oneOf } from '@synod/sdk';
import type { World } from '@synod/simulation';
import { Broken } from '../broken';
import type { Application, Outcome } from '../sdk/application';
import type { Workload } from '../workload/workload';
import { CallHistory, refusalOf } from './call-history';
import { obstaclesOf, type Work, type Write } from './model';
import { deletionOf, putOf, RandomWork } from './random-work';
import { RuleReplay } from './rule-replay';
import {
  CHECKS,
  collectionOf,
  declarationOf,
  INDEXES,
  type Item,
  KEYS,
  keyOf,
  OLD_VERSION,
  parentOf,
  type ReferenceRule,
  REFERENCES,
  shapeOf,
  type Table,
  tableOf,
  TABLES,
} from './tracker';

type Handles = Readonly<Record<Table, Collection>>;
type Writer = Pick<Collection, 'insert' | 'insertMany' | 'put' | 'update' | 'increment' | 'delete'>;

const DEPLOYERS = 2;
const WRITERS = 7;
const RULES = [...CHECKS, ...REFERENCES];
/** Number of the children of one team in some seeds. A cascade lists them in two pages. */
const CROWD = 510;
const CROWDED_TEAM = 99;
const CROWD_FIRST_ID = 100;
const TTL_MS_MAX = 1_000;

export const RULE_STATES = [
  'bulk-changed',
  'cascade-deleted',
  'cascade-had-pages',
  'cascade-set-null',
  'check-failed',
  'failed-cascade-was-caught',
  'old-release-declared',
  'parent-missing',
  'record-referenced',
  'rule-broken',
  'rule-build-interrupted',
  'rule-built',
  'write-while-rule-is-building',
  'write-while-rule-is-preparing',
];

/** Writers of collections with checks and references, while other processes drop and declare these rules and their indexes. */
export class RuleUsers implements Workload<Application> {
  readonly name = 'rules';
  readonly clients = DEPLOYERS + 1 + WRITERS;
  private readonly replay: RuleReplay;
  private readonly history: CallHistory;
  /** Handles of each process: without a declaration, and raw. */
  private readonly handles = new Map<Application, Handles[]>();
  private version = OLD_VERSION + 1;
  private callCount = 0;

  constructor(
    private readonly world: World,
    private readonly apps: () => readonly Application[],
  ) {
    this.replay = new RuleReplay(world.probes);
    this.history = new CallHistory(world, this.replay.commits);
  }

  get hasCaughtUp(): boolean {
    return this.replay.last.items.has('labels/-1');
  }

  async prepare(app: Application): Promise<void> {
    const { version, replay, world } = this;
    // A cycle needs one of its collections first.
    await app.synod.collection(collectionOf('users'), { key: KEYS.users, version, shape: shapeOf(version) });
    const watch = app.synod.stored.kv.watch(replay.prefix, { snapshot: true });
    const follow = async (): Promise<void> => {
      for await (const { changes } of watch) replay.apply(changes);
    };
    follow().catch((error: unknown) => world.fail(error));
    await watch.ready;
    for (const table of TABLES) await app.synod.collection(collectionOf(table), declarationOf(table, version) as never);
    for (const each of this.apps()) this.handles.set(each, [await open(each, false), await open(each, true)]);
    if (world.seed % 8 === 2) await this.addCrowd(app);
  }

  async step(app: Application, client: number): Promise<void> {
    const { random } = app;
    if (client < DEPLOYERS) return this.deploy(app);
    if (client === DEPLOYERS) return this.restartOldRelease(app);
    const kind = random.below(8);
    const id = random.below(4);
    if (kind === 0) await Promise.all([1, 2, 3].map(() => this.call(app, (draws) => draws.linkOf(id))));
    else if (kind === 1) await this.race(app);
    else await this.call(app, (draws) => draws.any());
    if (random.below(8) === 0) await this.changeMany(app);
    if (random.below(20) === 0 && this.replay.last.items.has(`teams/${CROWDED_TEAM}`))
      await this.call(app, () => ({ way: 'alone', writes: [deletionOf('teams', { id: CROWDED_TEAM })] }));
  }

  /** Every rule must become ready once the records are mended, whatever the faults have left of its build. */
  async finish(app: Application): Promise<void> {
    this.version++;
    for (const table of TABLES) while (!(await this.declare(app, table, this.version))) await this.mend(app, table);
    for (const collection of Object.values(this.handlesOf(app))) {
      const [problem] = (await collection.check()).problems;
      if (problem !== undefined) throw new Broken('invariant', 'index-equals-records', problem);
    }
    await this.insist(app, [putOf('labels', { id: -1 })]);
  }

  check(): [] {
    this.history.check();
    const unready = RULES.find(({ name }) => this.replay.last.rules.get(name) !== 'ready');
    if (unready !== undefined)
      throw new Broken('history', 'outcome-is-true', `${unready.name} is declared, but not ready`);
    return [];
  }

  private addCrowd(app: Application): Promise<void> {
    const members = Array.from({ length: CROWD }, (_, id) => ({ team: CROWDED_TEAM, id: CROWD_FIRST_ID + id }));
    return this.insist(app, [
      putOf('teams', { id: CROWDED_TEAM, lead: null }),
      { kind: 'insert', table: 'users', items: members as unknown as Write['items'] },
    ]);
  }

  /** Lets two processes delete a parent and write its child at about the same time. */
  private async race(app: Application): Promise<void> {
    const name = `w${++this.callCount}`;
    const [deletion, child] = new RandomWork(app.random, this.replay.last, name).rivals();
    const other = this.apps()[app.random.below(this.apps().length)] as Application;
    const later = other.sleep(1 + app.random.below(20_000));
    await Promise.all([this.call(app, () => deletion), later.then(() => this.call(other, () => child, name))]);
  }

  /** Calls `deleteMany`, or a migration that changes some records. */
  private async changeMany(app: Application): Promise<void> {
    const name = `b${++this.callCount}`;
    const writes = new RandomWork(app.random, this.replay.last, name).bulk();
    const [{ kind, table }] = [...writes.values()] as [Write];
    const items = new Map<unknown, Item>(writes.values().map(({ items: [item] }) => [item['id'], item]));
    const change = (stored: Record<string, unknown>): Record<string, unknown> | undefined =>
      items.has(stored['id']) ? { ...stored, ...items.get(stored['id']) } : undefined;
    const collection = this.handlesOf(app)[table];
    const options = { ...this.interruption(app), ...(app.random.below(2) === 0 && { id: name }) };
    const outcome = await this.history.recordEach(writes, () =>
      outcomeOf(
        kind === 'delete'
          ? collection.find({ id: oneOf([...items.keys()] as number[]) }).deleteMany(options)
          : collection.migrate(change, options),
      ),
    );
    if (outcome.kind === 'yes' && outcome.value.changed > 1) this.world.probes.sometimes('bulk-changed');
    this.note(outcome);
  }

  private async call(
    app: Application,
    draw: (draws: RandomWork) => Work,
    name = `w${++this.callCount}`,
  ): Promise<void> {
    const work = draw(new RandomWork(app.random, this.replay.last, name));
    this.note(await this.history.record(name, work, () => app.call((options) => this.run(app, work, options))));
  }

  /** Commits writes while there are no faults. */
  private async insist(app: Application, writes: readonly Write[]): Promise<void> {
    const work = { way: 'transaction', writes } as const;
    const outcome = await this.history.record(`w${++this.callCount}`, work, () => outcomeOf(this.run(app, work, {})));
    if (outcome.kind !== 'yes') throw outcome.error;
  }

  private run(app: Application, { way, writes, concurrentCount = 0 }: Work, options: CallOptions): Promise<unknown> {
    const handles = this.handlesOf(app);
    const ttlMs = 1 + app.random.below(TTL_MS_MAX);
    const [first] = writes as [Write];
    if (way === 'alone') return send(handles[first.table], first, ttlMs, options);
    return app.synod.transaction(async (tx) => {
      // The key of `kv` makes this a commit in two phases.
      if (ttlMs % 2 === 0) tx.increment(`edits/${ttlMs % 8}`);
      const apply = async (write: Write): Promise<void> => {
        try {
          await send(handles[write.table].in(tx), write, ttlMs, {});
        } catch (error) {
          if (way !== 'forgiving' || !(error instanceof SynodError) || refusalOf(error) === undefined) throw error;
          if (write.kind === 'delete') this.world.probes.sometimes('failed-cascade-was-caught');
        }
      };
      const serialCount = writes.length - concurrentCount;
      for (const write of writes.slice(0, serialCount)) await apply(write);
      if (concurrentCount > 0) await Promise.all(writes.slice(serialCount).map(apply));
    }, options);
  }

  /** Drops an index or a rule, and declares it again. Writers break it in between, so that most builds fail at first. */
  private async deploy(app: Application): Promise<void> {
    const { random } = app;
    const rule = RULES[random.below(RULES.length)] as (typeof RULES)[number];
    const { table, name } = rule;
    const collection = this.handlesOf(app)[table];
    const indexes = Object.keys(INDEXES[table] ?? {});
    const index = indexes[random.below(2 * indexes.length + 1)];
    this.note(await outcomeOf('holds' in rule ? collection.dropCheck(name) : collection.dropReference(name)));
    if (index !== undefined) this.note(await outcomeOf(collection.dropIndex(index)));
    await app.sleep(1 + random.below(400_000));
    // Without a higher version, the declaration must not bring the rule back.
    if (random.below(4) === 0) await this.declare(app, table, this.version);
    const version = ++this.version;
    for (let tries = 0; tries < 3 && !(await this.declare(app, table, version, this.interruption(app))); tries++)
      await this.mend(app, table);
    if ('parents' in rule) await this.deleteOldestParent(app, rule);
    await app.sleep(1 + random.below(500_000));
  }

  /** Deletes the parent of the oldest child, which only the build of a new reference may have listed. */
  private async deleteOldestParent(app: Application, rule: ReferenceRule): Promise<void> {
    const { items } = this.replay.last;
    const parent = [...items]
      .map(([name, item]) => (tableOf(name) === rule.table ? items.get(parentOf(rule, item) ?? '') : undefined))
      .find((item) => item !== undefined);
    if (parent !== undefined)
      await this.call(app, () => ({ way: 'alone', writes: [deletionOf(rule.parents, parent)] }));
  }

  private async restartOldRelease(app: Application): Promise<void> {
    if (await this.declare(app, TABLES[app.random.below(TABLES.length)] as Table, OLD_VERSION))
      this.world.probes.sometimes('old-release-declared');
    await app.sleep(1 + app.random.below(500_000));
  }

  private async declare(app: Application, table: Table, version: number, options: object = {}): Promise<boolean> {
    const outcome = await this.history.record(`d${++this.callCount}`, undefined, () =>
      outcomeOf(app.synod.collection(collectionOf(table), declarationOf(table, version) as never, options)),
    );
    this.note(outcome);
    if (outcome.kind === 'yes' && version > OLD_VERSION) this.world.probes.sometimes('rule-built');
    return outcome.kind === 'yes';
  }

  /** Deletes the records that break the rules of a collection, and first the notes and urgent tasks that could refuse this. */
  private async mend(app: Application, table: Table): Promise<void> {
    const { items } = this.replay.last;
    const names = RULES.filter((rule) => rule.table === table).flatMap((rule) => obstaclesOf(items, rule));
    const blockersOf = (name: string): string[] => [
      ...(tableOf(name) === 'notes' ? [] : [...items.keys()].filter((other) => tableOf(other) === 'notes')),
      ...(['users', 'teams'].includes(tableOf(name))
        ? [...items.keys()].filter((other) => items.get(other)?.['urgent'])
        : []),
    ];
    const doomed = new Set([...names.flatMap(blockersOf), ...names]);
    const deletions = [...doomed].map((name) => deletionOf(tableOf(name), items.get(name) as Item));
    // One by one, the crowd would take longer on a slow network than a transaction may.
    const crowd = deletions.filter(isOfCrowd);
    const writes = [...deletions.filter((write) => !isOfCrowd(write)), ...crowd];
    if (writes.length === 0) await app.sleep(100_000);
    else await this.call(app, () => ({ way: 'transaction', writes, concurrentCount: crowd.length }));
  }

  /** Returns options that sometimes end a build or a bulk change between two pages, as the death of its process would. */
  private interruption({ random }: Application): CallOptions & { onProgress: () => void } {
    const aborter = new AbortController();
    const onProgress = (): void => {
      if (random.below(12) > 0) return;
      this.world.probes.sometimes('rule-build-interrupted');
      aborter.abort(new SynodError('unavailable', 'the process was stopped'));
    };
    return { signal: aborter.signal, onProgress };
  }

  private note(outcome: Outcome<unknown>): void {
    if (outcome.kind !== 'no') return;
    const { error } = outcome;
    if (refusalOf(error) !== undefined) this.world.probes.sometimes(error.details.reason as string);
    else if (error.kind === 'corrupt') throw new Broken('invariant', 'index-equals-records', error.message);
    else if (['invalid-argument', 'already-exists', 'not-found'].includes(error.kind)) throw error;
  }

  private handlesOf(app: Application): Handles {
    return this.handles.get(app)?.[app.random.below(2)] as Handles;
  }
}

function isOfCrowd({ table, items: [{ team, id }] }: Write): boolean {
  return table === 'users' && team === CROWDED_TEAM && Number(id) >= CROWD_FIRST_ID;
}

async function open({ synod }: Application, raw: boolean): Promise<Handles> {
  const handles = TABLES.map(async (table) => [table, await synod.collection(collectionOf(table), undefined, { raw })]);
  return Object.fromEntries(await Promise.all(handles)) as Handles;
}

function send(
  writer: Writer,
  { kind, table, items, amounts }: Write,
  ttlMs: number,
  options: CallOptions,
): Promise<unknown> {
  const [item] = items;
  const expiring = { ...options, ...(item['expires'] === true && { ttlMs }) };
  switch (kind) {
    case 'insert':
      return items.length === 1 ? writer.insert(item, expiring) : writer.insertMany([...items], expiring);
    case 'put':
      return writer.put(item, expiring);
    case 'update':
      return writer.update(keyOf(table, item), item, options);
    case 'increment':
      return writer.increment(item, amounts ?? {}, options);
    case 'delete':
      return writer.delete(item, options);
  }
}

async function outcomeOf<T>(call: Promise<T>): Promise<Outcome<T>> {
  try {
    return { kind: 'yes', value: await call };
  } catch (error) {
    if (!(error instanceof SynodError)) throw error;
    return { kind: error.kind === 'outcome-unknown' ? 'unknown' : 'no', error };
  }
}
