// A dry run edits the records as the real call does, in transactions that never commit. They read one snapshot, and on top of it the unique
// entries that the earlier ones have taken or freed. So two records that would get the same unique value show, however far apart they lie.
import type { Row } from '@synod/messages';
import { atRecord, isBrokenRule, packed, recordOf, type Replacement, storedEntries } from '@synod/records';
import type { VersionedValue } from '@synod/routing';
import { SynodError } from '@synod/runtime';
import { BufferedTransaction, type SnapshotView, TransactionRows } from '@synod/store-client';
import type { DryRun, RefusedRecord } from '../../api/dry-runs';
import { type Context, hasKind } from '../context';
import type { Decide } from './decisions';

const SAMPLES_MAX = 5;
const REFUSALS_MAX = 100;

/** Reports whether an error of a bulk change is about a record, and not about the store. */
export function isRefusal(error: unknown): boolean {
  return isBrokenRule(error) || hasKind(error, 'invalid-argument', 'already-exists');
}

/** Collects what a bulk change would do. */
export class Rehearsal {
  private visited = 0;
  private changed = 0;
  private refused = 0;
  private readonly samples: DryRun['samples'][number][] = [];
  private readonly refusals: RefusedRecord[] = [];
  /** Unique entries that the accepted changes have written; undefined for a deleted one. */
  private readonly entries = new Map<string, Buffer | undefined>();
  /** Rows of the snapshot that the present batch has read. */
  private readonly rows = new Map<string, Row | undefined>();
  /** Error of a read, which must not count as the refusal of a record. */
  private readFailure: { readonly error: unknown } | undefined;

  constructor(
    private readonly context: Context,
    private readonly view: SnapshotView,
    private readonly decide: (row: Row) => ReturnType<Decide> | undefined,
  ) {}

  get result(): DryRun {
    const { visited, changed, refused, samples, refusals } = this;
    return { visited, changed, refused, samples, refusals };
  }

  /** Examines the next records, in their order. */
  async visit(batch: readonly Row[]): Promise<void> {
    this.rows.clear();
    for (const row of batch) this.rows.set(packed(row.key), row);
    await this.tryAll(batch);
    this.visited += batch.length;
  }

  /** Halves a batch that is refused, as the real call does, until each refusal has its record. */
  private async tryAll(batch: readonly Row[]): Promise<void> {
    const tx = this.transaction();
    const rows = new TransactionRows(this.context, tx);
    const edits = await Promise.allSettled(
      batch.map((row) => rows.edit({ place: this.context.layout.placeOf(row.key), decide: () => this.decide(row) })),
    );
    const ends = await Promise.allSettled([tx.beforeCommit?.()]);
    if (this.readFailure !== undefined) throw this.readFailure.error;
    const failure = [...edits, ...ends].find((each) => each.status === 'rejected');
    if (failure === undefined) {
      const replacements = edits.map((edit) => (edit as PromiseFulfilledResult<Replacement | undefined>).value);
      return this.accept(tx, batch, replacements);
    }
    const error: unknown = failure.reason;
    if (error instanceof SynodError && !isRefusal(error)) throw error;
    if (batch.length === 1) return this.refuse(batch[0] as Row, error);
    await this.tryAll(batch.slice(0, batch.length >> 1));
    await this.tryAll(batch.slice(batch.length >> 1));
  }

  private async accept(
    tx: BufferedTransaction,
    batch: readonly Row[],
    replacements: readonly (Replacement | undefined)[],
  ): Promise<void> {
    const { layout, reader } = this.context;
    const { indexes } = reader.definitionIn(await tx.getRow(layout.prefix));
    const written = new Map(tx.writes().map(({ key, value }) => [packed(key), value]));
    for (const [at, row] of batch.entries()) {
      const after = replacements[at]?.draft?.record;
      if (after === undefined) continue;
      const before = recordOf(row);
      this.changed++;
      if (this.samples.length < SAMPLES_MAX) this.samples.push({ before, after });
      const names = indexes
        .filter(({ unique }) => unique)
        .flatMap((index) => [before, after].flatMap((it) => storedEntries(layout, index, layout.placeOf(row.key), it)))
        .map(({ place }) => packed(layout.keyAt(place)));
      for (const name of names) if (written.has(name)) this.entries.set(name, written.get(name));
    }
  }

  private refuse(row: Row, cause: unknown): void {
    const { layout, declared } = this.context;
    this.refused++;
    if (this.refusals.length === REFUSALS_MAX) return;
    const key = layout.keyFields(declared.key, layout.placeOf(row.key));
    const reason = cause instanceof Error ? cause.message : String(cause);
    this.refusals.push({ key, reason, error: atRecord(this.context, row, cause) });
  }

  private async read(keys: readonly Buffer[]): Promise<(Row | undefined)[]> {
    try {
      return await this.view.read(keys);
    } catch (error) {
      this.readFailure ??= { error };
      throw error;
    }
  }

  private transaction(): BufferedTransaction {
    const read = async (keys: readonly Buffer[]): Promise<VersionedValue[]> => {
      const missing = keys.filter((key) => !this.rows.has(packed(key)));
      const found = missing.length === 0 ? [] : await this.read(missing);
      for (const [at, key] of missing.entries()) this.rows.set(packed(key), found[at]);
      return keys.map((key) => {
        const name = packed(key);
        if (this.entries.has(name)) return { value: this.entries.get(name), version: this.view.readTs };
        return this.rows.get(name) ?? { value: undefined, version: 0n };
      });
    };
    const scan = (): Promise<never> => Promise.reject(new Error('the update of a record has scanned a range'));
    return new BufferedTransaction({ read, scan }, this.view.readTs, {});
  }
}
