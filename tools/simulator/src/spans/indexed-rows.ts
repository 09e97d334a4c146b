import { collectionPrefix, decodeDependents, encodeDependents, type Row, type Write } from '@synod/messages';
import { type Anomaly, verdictOf } from '@synod/simulation';
import { type StoreClient, writeConditionally } from '@synod/store-client';
import { type ClientHost, counted, pause, type Workload, type WorkloadContext } from '../workload/workload';

const DEFINITION = collectionPrefix('rows');
const keyOf = (name: string): Buffer => Buffer.concat([DEFINITION, Buffer.from(name)]);
/** Two counters, one on a hashed shard. Transactions raise both. */
const COUNTERS = { ordered: keyOf('count'), hashed: Buffer.from('count of rows') };
const RECORDS = 4;
const ENTRIES = 8;
const TTL_MS_MAX = 300;

/** Wish to give a record a new entry, or to delete it if the entry is taken. */
interface Move {
  readonly record: Buffer;
  readonly entry: Buffer;
  readonly ttlMs: number | undefined;
}

/**
 * Workload for the rules of the ordered span, without the SDK's collections. Clients found the span at a random time. Each record has one
 * unique entry, and is written by conditional writes and by transactions across shards, while records expire and the definition changes.
 */
export class IndexedRows implements Workload {
  readonly name = 'indexed rows';
  private readonly anomalies: Anomaly[] = [];
  private readonly started = new Set<number>();

  constructor(
    private readonly context: WorkloadContext,
    readonly clients: number,
    /** Longest time before a client founds the span. */
    private readonly delayUs: number,
  ) {}

  async step(host: ClientHost, client: number): Promise<void> {
    if (!this.started.has(client)) await pause(host, this.delayUs);
    this.started.add(client);
    await counted(this.context, this.operate(host));
  }

  /** Founds the span now, and commits a first record. */
  async begin({ client: { store } }: ClientHost): Promise<void> {
    await store.spans.found(DEFINITION);
    await moveInTransaction(
      store,
      { record: keyOf('record/first'), entry: keyOf('entry/first'), ttlMs: undefined },
      'hashed',
    );
  }

  async finish({ client: { store } }: ClientHost): Promise<void> {
    await store.spans.found(DEFINITION);
    await this.audit(store);
  }

  check(): ReturnType<Workload['check']> {
    return [{ name: 'entries-equal-records', verdict: verdictOf(this.anomalies) }];
  }

  /** Checks that the records and the entries among the rows name each other. */
  checkEntries(rows: readonly Pick<Row, 'key' | 'value'>[], moment: string): void {
    const wanted = rows.filter(isRecord).map(({ key, value }) => [...decodeDependents(key, value).keys, key].join());
    const found = rows.filter(({ key }) => key.includes(keyOf('entry/'))).map(({ key, value }) => [key, value].join());
    const [expected, actual] = [wanted, found].map((pairs) => JSON.stringify(pairs.sort()));
    if (expected !== actual) this.report(`${moment}, the records name ${expected}, and the entries ${actual}`);
  }

  private async operate({ client: { store }, random }: ClientHost): Promise<void> {
    await store.spans.found(DEFINITION);
    const move = {
      record: keyOf(`record/${random.below(RECORDS)}`),
      entry: keyOf(`entry/${random.below(ENTRIES)}`),
      ttlMs: random.below(3) === 0 ? 1 + random.below(TTL_MS_MAX) : undefined,
    };
    const draw = random.below(10);
    if (draw < 4) await moveConditionally(store, move);
    else if (draw < 6) await moveInTransaction(store, move, draw === 4 ? 'hashed' : 'ordered');
    else if (draw < 7) await redefine(store);
    else this.checkDefinition(await this.audit(store));
  }

  private async audit(store: StoreClient): Promise<readonly Row[]> {
    const { ts, value } = await store.transactions.read((snapshot) =>
      Promise.all([snapshot.scan({ prefix: DEFINITION }), snapshot.getMany(Object.values(COUNTERS))]),
    );
    const [{ rows }, counts] = value;
    this.checkEntries(rows, `at ${ts}`);
    if (new Set(counts.map(String)).size > 1) this.report(`at ${ts}, the counters are ${counts.join(' and ')}`);
    return rows;
  }

  /** Checks the invariant `writers-know-the-definition`: a record that is newer than the definition has that definition's value. */
  private checkDefinition(rows: readonly Row[]): void {
    const definition = rows.find(({ key }) => key.equals(DEFINITION));
    if (definition === undefined) return;
    for (const { key, value, version } of rows.filter(isRecord)) {
      if (version > definition.version && !decodeDependents(key, value).rest.equals(definition.value))
        this.report(`the record of ${version} was written without the definition of ${definition.version}`);
    }
  }

  private report(detail: string): void {
    this.anomalies.push({ name: 'wrong-rows', detail, operations: [] });
  }
}

function isRecord({ key }: Pick<Row, 'key'>): boolean {
  return key.includes(keyOf('record/'));
}

/** @param values values of the definition, the record and the entry */
function writesFor(
  { record, entry, ttlMs }: Move,
  [definition, before, taken]: readonly (Buffer | undefined)[],
): Write[] {
  const removals = (before ? decodeDependents(record, before).keys : []).map((key) => ({ key, value: undefined }));
  if (taken !== undefined) return [...removals, { key: record, value: undefined }];
  const value = Buffer.concat([encodeDependents([entry]), definition ?? Buffer.alloc(0)]);
  return [
    ...removals.filter(({ key }) => !key.equals(entry)),
    { key: record, value, ttlMs },
    { key: entry, value: record },
  ];
}

async function moveConditionally(store: StoreClient, move: Move): Promise<void> {
  const read = await Promise.all(
    [DEFINITION, move.record, move.entry].map(async (key) => ({ key, ...(await store.direct.get(key)) })),
  );
  const checks = read.map(({ key, value, version }) => ({ key, version: value === undefined ? 0n : version }));
  const values = read.map(({ value }) => value);
  await writeConditionally(store, { kind: 'conditional', key: move.record, checks, writes: writesFor(move, values) });
}

async function moveInTransaction(
  { transactions }: StoreClient,
  move: Move,
  anchor: keyof typeof COUNTERS,
): Promise<void> {
  await transactions.run(async (transaction) => {
    const other = COUNTERS[anchor === 'hashed' ? 'ordered' : 'hashed'];
    const [count, ...values] = await transaction.getMany([other, DEFINITION, move.record, move.entry]);
    for (const write of writesFor(move, values)) transaction.write(write);
    transaction.put(other, String(Number(count ?? 0) + 1));
    // The shard of an increment becomes the anchor.
    transaction.increment(COUNTERS[anchor], 1);
  });
}

/** Changes the definition under an intent, because the anchor is another shard. */
async function redefine({ transactions }: StoreClient): Promise<void> {
  await transactions.run(async (transaction) => {
    transaction.put(DEFINITION, String(Number((await transaction.get(DEFINITION)) ?? 0) + 1));
    transaction.increment('definitions', 1);
  });
}
