// Turns the entries of leaves into the cells of rows. Source: Melnik et al., "Dremel", VLDB 2010, §4.
import { isUtf8 } from 'node:buffer';
import type { Vector } from '../../api/job';
import { cellText } from '../../cells/converter';
import { rowMaker } from '../table';
import { countOf, type Entries, type Leaf, type Pages } from './pages';
import type { Shape } from './schema';

/** Number of entries of a nested leaf that are converted at once. Long lists therefore make short batches. */
const NESTED_ENTRIES = 8_192;

/** Cursor over the cells of one column in one row group. */
export interface ColumnReader {
  /** Number of rows that `take` can return now. */
  readonly ready: number;
  /** Reads on until a row is ready. */
  fill(): Promise<void>;
  take(rows: number): Vector;
}

export function columnReader(shape: Shape, pagesOf: (leaf: Leaf) => Pages): ColumnReader {
  const flat = (shape.kind === 'optional' ? shape.of : shape).kind === 'leaf';
  return flat ? new FlatColumn(pagesOf(shape.leaves[0]!)) : new NestedColumn(shape, pagesOf);
}

class FlatColumn implements ColumnReader {
  constructor(private readonly pages: Pages) {}

  get ready(): number {
    return this.pages.left;
  }

  fill(): Promise<void> {
    return this.pages.fill();
  }

  take(length: number): Vector {
    const { definitions, present } = this.pages.take(length);
    if (definitions === undefined) return present;
    const { values, codes } = present;
    if (codes === undefined) {
      const cells = new Array<unknown>(length);
      for (let at = 0, next = 0; at < length; at++) cells[at] = definitions[at] === 0 ? null : values[next++];
      return { length, values: cells, codes };
    }
    const all = new Int32Array(length);
    for (let at = 0, next = 0; at < length; at++) all[at] = definitions[at] === 0 ? values.length - 1 : codes[next++]!;
    return { length, values, codes: all };
  }
}

class NestedColumn implements ColumnReader {
  private readonly queues: ReadonlyMap<Leaf, EntryQueue>;
  private readonly read: () => unknown;

  constructor(shape: Shape, pagesOf: (leaf: Leaf) => Pages) {
    this.queues = new Map(shape.leaves.map((leaf) => [leaf, new EntryQueue(pagesOf(leaf))]));
    this.read = this.readerOf(shape);
  }

  get ready(): number {
    return Math.min(...Array.from(this.queues.values(), ({ ready }) => ready));
  }

  async fill(): Promise<void> {
    for (const queue of this.queues.values()) await queue.fill();
  }

  take(length: number): Vector {
    const queues = [...this.queues.values()];
    const values = Array.from({ length }, () => {
      const cell = this.read();
      for (const queue of queues) queue.endRow();
      return cell;
    });
    return { length, values, codes: undefined };
  }

  /** Returns a function that assembles the next value of a shape. The first leaf tells where lists end and what is null. */
  private readerOf(shape: Shape): () => unknown {
    const queues = shape.leaves.map((leaf) => this.queues.get(leaf)!);
    const first = queues[0]!;
    if (shape.kind === 'leaf') return () => first.shift();
    if (shape.kind === 'record') {
      const readers = shape.fields.map(([, field]) => this.readerOf(field));
      const make = rowMaker<typeof readers>(shape.fields.map(([name], at) => [name, `values[${at}]()`]));
      return () => make(readers, 0);
    }
    const read = this.readerOf(shape.of);
    if (shape.kind === 'map')
      return () =>
        Object.fromEntries(
          (read() as { key: unknown; value: unknown }[]).map(({ key, value }) => [keyText(key), value]),
        );
    const absent = (value: unknown): unknown => {
      for (const queue of queues) queue.shift();
      return value;
    };
    if (shape.kind === 'optional') return () => (first.definition < shape.definition ? absent(null) : read());
    return () => {
      if (first.definition < shape.definition) return absent([]);
      const list = [read()];
      while (first.repetition === shape.repetition) list.push(read());
      return list;
    };
  }
}

/** Converted entries of a nested leaf. A row may continue on the next page. */
class EntryQueue {
  private readonly pieces: Entries[] = [];
  /** Indexes of the next entry and the next value in the first piece. */
  private entry = 0;
  private value = 0;
  /** Number of rows that begin in the queue. */
  private rows = 0;
  /** Number of entries with the repetition level 0 that the current row has taken. */
  private starts = 0;
  private unread: number;

  constructor(private readonly pages: Pages) {
    this.unread = Number(pages.chunk.meta.num_values);
  }

  /** Number of whole rows. */
  get ready(): number {
    return this.unread > 0 && this.pages.leaf.repetitionMax > 0 ? Math.max(0, this.rows - 1) : this.rows;
  }

  get definition(): number {
    return this.pieces[0]?.definitions?.[this.entry] ?? this.pages.leaf.definitionMax;
  }

  get repetition(): number {
    return this.pieces[0]?.repetitions?.[this.entry] ?? 0;
  }

  async fill(): Promise<void> {
    while (this.ready === 0) {
      await this.pages.fill();
      const count = Math.min(this.pages.left, NESTED_ENTRIES);
      const piece = this.pages.take(count);
      this.pieces.push(piece);
      this.rows += piece.repetitions === undefined ? count : countOf(piece.repetitions, 0);
      this.unread -= count;
    }
  }

  /** Removes the next entry, and returns its value. */
  shift(): unknown {
    const piece = this.pieces[0];
    if (piece === undefined) throw disagreement();
    const { values, codes, length } = piece.present;
    const at = this.definition === this.pages.leaf.definitionMax ? this.value++ : -1;
    if (this.repetition === 0) this.starts++;
    if (++this.entry === (piece.definitions?.length ?? length)) {
      this.pieces.shift();
      this.entry = this.value = 0;
    }
    return at < 0 ? null : values[codes === undefined ? at : codes[at]!];
  }

  endRow(): void {
    if (this.starts !== 1 || this.repetition !== 0) throw disagreement();
    this.starts = 0;
    this.rows--;
  }
}

/** Returns the key of a map as text. Older writers store text as bytes without an annotation. */
function keyText(key: unknown): string {
  if (key !== null && !ArrayBuffer.isView(key)) return cellText(key) ?? (key as number).toString();
  if (key !== null && isUtf8(key as Uint8Array)) return Buffer.from(key as Uint8Array).toString();
  throw new Error('it is a map whose keys cannot be text; name the other columns in input.columns');
}

function disagreement(): Error {
  return new Error('its levels contradict each other, so the file is damaged');
}
