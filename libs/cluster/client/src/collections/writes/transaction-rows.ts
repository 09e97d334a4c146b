import type { Row, Write } from '@synod/messages';
import { decodeEntry, type Edit, packed, planWrite, type Replacement, type RowView } from '@synod/records';
import { type BufferedTransaction, readInParts } from '@synod/routing';
import type { ReadOptions } from '../../api/transactions';
import { type Context, hasKind } from '../context';

/** Number of edits in a transaction, and for each key the number of the last edit that wrote it. */
interface EditLog {
  count: number;
  readonly lastEdit: Map<string, number>;
}

const logs = new WeakMap<BufferedTransaction, EditLog>();

/** Rows of one collection in a transaction. */
export class TransactionRows {
  private readonly log: EditLog;

  constructor(
    private readonly context: Context,
    private readonly tx: BufferedTransaction,
  ) {
    this.log = logs.get(tx) ?? { count: 0, lastEdit: new Map<string, number>() };
    logs.set(tx, this.log);
  }

  async read(keys: readonly Buffer[], options?: ReadOptions): Promise<(Row | undefined)[]> {
    try {
      return await readInParts(keys, (part) => allEnded(part.map((key) => this.tx.getRow(key, options))));
    } catch (error) {
      throw this.named(error);
    }
  }

  /** Returns a view whose scans show the writes so far. A loop that moves records ahead in an index therefore meets each once. */
  view(): RowView {
    const own = this.tx.writes();
    return {
      isWritable: true,
      read: (keys) => this.read(keys),
      scan: (range, limit) => this.tx.scan({ ...range, limit }, own),
    };
  }

  /** Buffers the write of a record with its entries. Edits may run concurrently: one whose rows another has changed meanwhile starts again. */
  async edit(edit: Edit): Promise<Replacement | undefined> {
    const { layout, reader } = this.context;
    const key = layout.keyAt(edit.place);
    for (;;) {
      const since = this.log.count;
      const [definitionRow, row] = await this.read([layout.prefix, key]);
      const definition = reader.definitionIn(definitionRow);
      if (this.wasEdited([key], since)) continue;
      const replacement = await edit.decide(row);
      if (replacement === undefined) return undefined;
      const { writes, taken, doubtful } = planWrite(layout, definition, edit.place, row, replacement);
      const uniqueKeys = [...taken, ...doubtful].map(({ place }) => layout.keyAt(place));
      const owners = (await this.read(uniqueKeys)).map((entry) => entry && decodeEntry(entry.value).record);
      if (this.wasEdited([key, ...uniqueKeys], since)) continue;
      const index = taken.find((_, at) => (owners[at] ?? edit.place) !== edit.place)?.index;
      if (index !== undefined) {
        // An entry has no deadline. If its record has expired, this read makes the transaction run again without the record.
        await this.read(owners.flatMap((owner) => (owner === undefined ? [] : [layout.keyAt(owner)])));
        const problem = `another record has the same ${index.fields.join(', ')} in the unique index ${index.name}`;
        throw layout.error('already-exists', problem, { index: index.name });
      }
      const freed = uniqueKeys.filter((_, at) => at >= taken.length && owners[at] === edit.place);
      this.write([...writes, ...freed.map((each) => ({ key: each, value: undefined }))]);
      return replacement;
    }
  }

  /** Buffers all writes or none, so that a caller who catches the error cannot commit a record without its entries. */
  write(writes: readonly Write[]): void {
    try {
      this.tx.writeAll(writes);
    } catch (error) {
      throw this.named(error);
    }
    this.log.count++;
    for (const { key } of writes) this.log.lastEdit.set(packed(key), this.log.count);
  }

  private wasEdited(keys: readonly Buffer[], since: number): boolean {
    return keys.some((key) => (this.log.lastEdit.get(packed(key)) ?? 0) > since);
  }

  private named(error: unknown): unknown {
    return hasKind(error, 'invalid-argument') ? this.context.layout.error(error.kind, error.message) : error;
  }
}

/** Acts as `Promise.all`, but rejects only when nothing runs any more. */
export async function allEnded<T>(work: readonly Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(work);
  return Promise.all(work);
}
