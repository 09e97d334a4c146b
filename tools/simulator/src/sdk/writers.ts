import { serviceDefinition } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import type { CallOptions, CoordinationChange, Synod } from '@synod/sdk';
import { type Anomaly, verdictOf, type World } from '@synod/simulation';
import type { Workload } from '../workload/workload';
import type { Application, Outcome } from './application';

const COMPACT = serviceDefinition('etcdserverpb.KV').Compact;
const PREFIX = 'written/';

type Write = (synod: Synod, key: string, options: CallOptions) => Promise<unknown>;

const COORDINATION_WRITES: readonly Write[] = [
  ({ coordination }, key, options) => coordination.put(key, '', options),
  ({ coordination }, key, options) => coordination.put(key, '', { ...options, ifRevision: 0n }),
];
const STORE_WRITES: readonly Write[] = [
  ({ kv }, key, options) => kv.put(key, '', options),
  (synod, key, options) => synod.execute({ then: [{ put: key, value: '' }] }, options),
  (synod, key, options) =>
    synod.transaction(async (tx) => {
      tx.put(`other/${key}`, (await tx.get(key)) ?? '');
      tx.put(key, '');
    }, options),
];

/** Workload that writes each key once. Invariant `no-means-no`: a key whose write was refused never exists. */
export class Writers implements Workload<Application> {
  readonly name = 'writers';
  readonly clients = 3;
  /** Answer for each key, in the order in which the writes began. */
  readonly answers = new Map<string, Outcome<unknown>['kind']>();
  /** Keys of the coordination store at the end, in the order of their revisions. */
  history: readonly string[] = [];
  /** Keys that exist at the end; undefined if the run stopped before it could read them. */
  private stored: Set<string> | undefined;

  constructor(private readonly hasStore: boolean) {}

  /** Whether the keys were read at the end. A run that hangs before has nothing to compare, and fails for the hang. */
  get isFinished(): boolean {
    return this.stored !== undefined;
  }

  async step(app: Application): Promise<void> {
    const { synod, random } = app;
    const writes = this.hasStore ? [...COORDINATION_WRITES, ...STORE_WRITES] : COORDINATION_WRITES;
    const write = async (): Promise<void> => {
      const key = `${PREFIX}${this.answers.size}`;
      this.answers.set(key, 'unknown');
      const chosen = writes[random.below(writes.length)] as Write;
      const outcome = await app.call((options) => chosen(synod, key, options));
      this.answers.set(key, outcome.kind);
      if (outcome.kind !== 'yes' || !COORDINATION_WRITES.includes(chosen) || random.below(40) > 0) return;
      await app.call(() => compact(app, outcome.value as bigint));
    };
    await Promise.all(Array.from({ length: 1 + random.below(3) }, write));
  }

  async finish({ synod }: Application): Promise<void> {
    const listed = await synod.coordination.list(PREFIX);
    this.history = listed.toSorted((a, b) => Number(a.modRevision - b.modRevision)).map(({ key }) => key);
    const stored = new Set(this.history);
    if (this.hasStore) for await (const { key } of synod.kv.entries({ prefix: PREFIX })) stored.add(key);
    this.stored = stored;
  }

  check() {
    const wrong = (answer: string, exists: boolean): Anomaly[] =>
      [...this.answers]
        .filter(([key, given]) => given === answer && this.stored?.has(key) === exists)
        .map(([key]) => ({ name: exists ? 'refused-write-exists' : 'write-lost', detail: key, operations: [] }));
    return [
      { name: 'no-means-no', verdict: verdictOf(wrong('no', true)) },
      { name: 'acknowledged-is-kept', verdict: verdictOf(wrong('yes', false)) },
    ];
  }
}

/** Starts a compaction, as an operator might. Watches and lock queues that lag must notice. */
function compact({ synod }: Application, revision: bigint): Promise<void> {
  synod.etcd.write(COMPACT, { revision: String(revision) }).catch(() => undefined);
  return Promise.resolve();
}

interface Watching {
  /** Number of writes that had begun when the watch began. */
  readonly writesBefore: number;
  readonly keys: string[];
  /** Whether the watch has neither failed nor been ended. */
  isOpen: boolean;
}

/** Workload that watches the keys of `Writers`, and leaves and enters its loops at random. Invariant `no-change-is-lost`. */
export class Watchers implements Workload<Application> {
  readonly name = 'watchers';
  readonly clients = 3;
  private readonly watches: Watching[] = [];
  private readonly ending = new AbortController();

  constructor(
    private readonly world: World,
    private readonly writers: Writers,
  ) {}

  async step(app: Application): Promise<void> {
    const { synod, random } = app;
    const own = new AbortController();
    // Some watches last until the end, and must then have delivered everything.
    const { signal } = random.below(3) === 0 ? this.ending : own;
    const changes = await synod.coordination.watch(PREFIX, { signal }).catch(ignoreSynodError);
    if (changes === undefined) return;
    const watching: Watching = { writesBefore: this.writers.answers.size, keys: [], isOpen: true };
    this.watches.push(watching);
    this.read(app, changes, watching).catch((error: unknown) => this.world.fail(error));
    await app.sleep(1 + random.below(4_000_000));
    own.abort();
  }

  /** Whether every open watch has delivered the last write. */
  get haveCaughtUp(): boolean {
    const last = this.writers.history.at(-1);
    return this.watches.every((each) => !each.isOpen || each.keys.at(-1) === last || this.firstDue(each) < 0);
  }

  end(): void {
    this.ending.abort();
  }

  check() {
    if (!this.writers.isFinished) return [];
    const { history } = this.writers;
    const anomalies = this.watches.flatMap((watching): Anomaly[] => {
      const { keys } = watching;
      const [start, due] = [history.indexOf(keys[0] ?? ''), this.firstDue(watching)];
      const isRight = keys.every((key, index) => key === history[start + index]) && (due < 0 || start <= due);
      return isRight ? [] : [{ name: 'gap', detail: `${keys.join()} of ${history.join()}`, operations: [] }];
    });
    return [{ name: 'no-change-is-lost', verdict: verdictOf(anomalies) }];
  }

  /** Returns the index in the history of the first write that began after the watch; -1 if there is none. */
  private firstDue({ writesBefore }: Watching): number {
    return this.writers.history.findIndex((key) => Number(key.slice(PREFIX.length)) >= writesBefore);
  }

  private async read(app: Application, changes: AsyncIterable<CoordinationChange>, watching: Watching): Promise<void> {
    try {
      for (let wasLeft = true; wasLeft; await app.sleep(1 + app.random.below(500_000))) {
        wasLeft = false;
        for await (const { entry } of changes) {
          watching.keys.push(entry.key);
          if ((wasLeft = app.random.below(15) === 0)) break;
        }
      }
    } catch (error) {
      if (!(error instanceof SynodError) || !error.message.includes('were compacted')) throw error;
      this.world.probes.sometimes('watch-compacted');
    } finally {
      watching.isOpen = false;
    }
  }
}

function ignoreSynodError(error: unknown): undefined {
  if (error instanceof SynodError) return undefined;
  throw error;
}
