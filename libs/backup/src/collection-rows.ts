import { definitionKeyOf, type Write } from '@synod/messages';
import { allEnded } from '@synod/records';
import { compareBytes, UNLIMITED } from '@synod/runtime';
import { BatchWriter, readInParts, type StoreClient } from '@synod/store-client';
import type { Timestamp } from '@synod/two-phase-commit';
import { inWorkers } from './workers';

/** Neighbouring rows of one collection. */
interface Run {
  /** Key of the collection's definition. */
  readonly prefix: Buffer;
  definition: Write | undefined;
  readonly rows: Write[];
}

/** Number of definitions in flight. */
const PARALLEL_DEFINITIONS = 256;

/**
 * Inserts saved rows of collections in batches, and leaves every key that exists. A shard takes the rows only with the version of their
 * definition, which the restore itself changes.
 */
export class CollectionRows {
  private founding: Promise<void> | undefined;
  /** Last known version of each definition. */
  private readonly versions = new Map<string, Timestamp>();

  /** @param onEnd receives each row, and the value that its key has instead; undefined if the row was written */
  constructor(
    private readonly client: StoreClient,
    private readonly onEnd: (row: Write, found: Buffer | undefined) => void,
  ) {}

  /** Writes rows of any collections. */
  async insert(rows: readonly Write[]): Promise<void> {
    const runs = runsOf(rows);
    if (runs[0] === undefined) return;
    await (this.founding ??= this.client.spans.found(runs[0].prefix));
    const definitions = runs.flatMap(({ definition }) => definition ?? []);
    await inWorkers(definitions.values(), Math.min(PARALLEL_DEFINITIONS, definitions.length), (definition) =>
      this.insertMissing([definition]),
    );
    const batches = new BatchWriter<Write>(this.client.writes, {
      nextCall: () => UNLIMITED,
      written: (written) => {
        for (const row of written) this.onEnd(row, undefined);
      },
      retry: (refused) => this.insertMissing(refused),
    });
    for (const run of runs) {
      const name = run.prefix.toString('latin1');
      for (const row of run.rows) {
        const checks = [
          { key: run.prefix, version: this.versions.get(name) ?? 0n },
          { key: row.key, version: 0n },
        ];
        const waiting = batches.add(row, { checks, writes: [row] });
        if (waiting !== undefined) await waiting;
      }
      await batches.flush();
    }
    await batches.end();
  }

  /** Writes those rows of one collection whose keys are free, in a transaction. Notes the version of the definition. */
  private async insertMissing(rows: readonly Write[]): Promise<void> {
    const { key: first } = rows[0] as Write;
    const prefix = definitionKeyOf(first) ?? first;
    const keys = [prefix, ...rows.map(({ key }) => key)];
    const { value: found, ts } = await this.client.transactions.run(async (tx) => {
      const [definition, ...stored] = await readInParts(keys, (part) => allEnded(part.map((key) => tx.getRow(key))));
      tx.writeAll(rows.filter((_, at) => stored[at] === undefined));
      return { definition, stored };
    });
    this.versions.set(prefix.toString('latin1'), found.definition?.version ?? (first.equals(prefix) ? ts : 0n));
    for (const [at, row] of rows.entries()) this.onEnd(row, found.stored[at]?.value);
  }
}

/** Groups rows by their collection. In the order of their keys, most batches lie on one shard. */
function runsOf(rows: readonly Write[]): Run[] {
  const runs: Run[] = [];
  for (const row of rows.toSorted((a, b) => compareBytes(a.key, b.key))) {
    const prefix = definitionKeyOf(row.key) ?? row.key;
    let run = runs.at(-1);
    if (run === undefined || compareBytes(run.prefix, prefix) !== 0) {
      run = { prefix, definition: undefined, rows: [] };
      runs.push(run);
    }
    if (row.key.length === prefix.length) run.definition = row;
    else run.rows.push(row);
  }
  return runs;
}
