import { isUtf8 } from 'node:buffer';
import { createHash } from 'node:crypto';
import type { Groups } from '@synod/kernel';
import { type InputBlock, sizeOf } from '../input/block';
import { BlockText } from '../input/block-text';
import { csvFields, CsvScanner, type Dialect } from '../input/csv';
import { stringifyJson } from '../values/exact-json';
import { oneLine } from '../values/errors';
import type { Table } from '../input/table';
import { AttemptError, type Place } from '../attempt/failure';
import type { Subject } from './call';

const NEWLINE = 0x0a;
const RETURN = 0x0d;
const SPACE = 0x20;
const TAB = 0x09;
const PREVIEW_CHARACTERS = 80;
const COLUMNS_CHARACTERS = 200;
/** Number of values from which a call such as `Math.max(...values)` may overflow the stack. */
const MANY_VALUES = 50_000;

/** One record within a block. */
export class RecordSpan implements Subject {
  constructor(
    readonly block: InputBlock,
    readonly start: number,
    /** End of the record, without the line ending. */
    readonly end: number,
    /** Start of the next record. */
    readonly next: number,
    /** Decoder that the records of the block share. */
    readonly text?: BlockText,
    /** Marks of the block's CSV, if this row has the header's width and no quotes, and the index of the row's first delimiter. */
    readonly marks?: Int32Array,
    readonly firstMark = 0,
  ) {}

  get offset(): number {
    return this.block.offset + this.start;
  }

  /** Position after the record in the task's input. */
  get endPosition(): number {
    return this.block.position + Math.max(1, this.next);
  }

  get id(): string {
    const { rawName, name, format, scope } = this.block.document;
    // Decoding would make different binary names equal.
    const unique = isUtf8(rawName) && !name.startsWith('hex:') ? name : `hex:${rawName.toString('hex')}`;
    return format === 'value' ? scope + unique : `${scope}${unique}:${this.offset}`;
  }

  place(): Place {
    const { id, offset, block, start, end } = this;
    const place = { id, stage: 'map', document: block.document.name, offset } as const;
    if (block.rows === undefined) return { ...place, preview: preview(block.bytes, start, end) };
    return { ...place, unit: 'row', preview: preview(Buffer.from(stringifyJson(block.rows.at(offset))!), 0, Infinity) };
  }

  /** Lists the columns of a row if a value was missing, because a wrong name gives `undefined`. */
  hint(error: string): string | undefined {
    if (!/\b(undefined|NaN)\b/.test(error)) return undefined;
    const { rows, document } = this.block;
    const names = rows === undefined ? document.table?.names : Object.keys(rows.at(this.offset));
    return names && `the row has the columns ${oneLine(JSON.stringify(names), COLUMNS_CHARACTERS)}`;
  }
}

/** Input of one `mapBatch` call, covering a whole block of records. Its id is empty, because only single records can be skipped. */
export class BatchSpan extends RecordSpan {
  constructor(block: InputBlock) {
    super(block, 0, block.bytes.length, sizeOf(block));
  }

  override get id(): string {
    return '';
  }
}

/** Cursor over the records of a block. Blank lines are records in text, but not in JSON lines; in CSV, the table decides. A generator would be slower. */
export class Records {
  private start = 0;
  private readonly csv: CsvScanner | undefined;
  private readonly text: BlockText;

  constructor(private readonly block: InputBlock) {
    const { table } = block.document;
    this.text = new BlockText(block.bytes);
    this.csv = table && new CsvScanner(block.bytes, table.dialect, 'fields');
  }

  next(): RecordSpan | undefined {
    const { block, csv } = this;
    const { rows, bytes } = block;
    if (rows !== undefined)
      return this.start < rows.count ? new RecordSpan(block, this.start, this.start, ++this.start) : undefined;
    if (csv !== undefined) return this.nextRow(csv, block.document.table!);
    if (block.document.format !== 'value') return this.nextLine();
    return this.start++ === 0 ? new RecordSpan(block, 0, bytes.length, bytes.length) : undefined;
  }

  private nextRow(csv: CsvScanner, table: Table): RecordSpan | undefined {
    const { dialect, width } = table;
    while (this.start < csv.bytes.length) {
      const { start } = this;
      const end = csv.rowEnd(start);
      this.start = csv.nextRow(end);
      if (csv.isEmpty(start, end) && !table.keepsEmptyRow(end - start, csv.endMark - csv.firstMark + 1)) continue;
      const plain = !csv.quoted && csv.endMark - csv.firstMark === width - 1;
      const span = new RecordSpan(
        this.block,
        start,
        end,
        this.start,
        this.text,
        plain ? csv.marks : undefined,
        csv.firstMark,
      );
      if (csv.multiline) refuseRunawayQuote(span, dialect);
      return span;
    }
    return undefined;
  }

  private nextLine(): RecordSpan | undefined {
    const { bytes, document } = this.block;
    while (this.start < bytes.length) {
      const { start } = this;
      const newline = bytes.indexOf(NEWLINE, start);
      let end = newline < 0 ? bytes.length : newline;
      this.start = newline < 0 ? end : end + 1;
      if (newline > start && bytes[newline - 1] === RETURN) end--;
      if (document.format === 'text') return new RecordSpan(this.block, start, end, this.start, this.text);
      let first = start;
      while (first < end && isBlank(bytes[first])) first++;
      if (first === end) continue;
      if (document.format === 'jsonl') return new RecordSpan(this.block, start, end, this.start, this.text);
      while (isBlank(bytes[end - 1])) end--;
      return new RecordSpan(this.block, first, end, this.start, this.text);
    }
    return undefined;
  }
}

function isBlank(byte: number | undefined): boolean {
  return byte === SPACE || byte === TAB || byte === RETURN;
}

/**
 * Fails the job if a malformed CSV row spans several lines. An unclosed quote may have swallowed valid rows, so skipping the malformed row
 * could lose data.
 */
function refuseRunawayQuote({ block, start, end, offset }: RecordSpan, dialect: Dialect): void {
  try {
    csvFields(block.bytes.toString('latin1', start, end), dialect);
  } catch (error) {
    const problem = `runs into the next lines: ${(error as Error).message}; repair the quotes`;
    throw new RunawayQuote(`the row at byte ${offset} of ${block.document.name}`, start, problem);
  }
}

/** Error for a malformed CSV row that spans several lines. */
export class RunawayQuote extends AttemptError {
  constructor(
    row: string,
    /** Position of the row in its block. */
    readonly start: number,
    readonly problem: string,
  ) {
    super({ kind: 'input', message: `${row} ${problem}` });
  }
}

/** Current key of a cursor, as the input of `combine` or `reduce`. */
export class KeyGroup implements Subject {
  readonly key: Buffer;
  private readonly pairsBefore: number;

  constructor(
    readonly stage: 'combine' | 'reduce',
    readonly groups: Groups,
  ) {
    this.key = groups.key;
    this.pairsBefore = groups.pairs;
  }

  /**
   * Id under which the key is listed if it must be skipped. The id is a hash, because the key itself can be too large for the journal.
   * Empty for `combine`, which cannot skip keys.
   */
  get id(): string {
    return this.stage === 'combine' ? '' : createHash('sha256').update(this.key).digest('base64url');
  }

  get fault(): Error | undefined {
    return this.groups.failure;
  }

  place(): Place {
    return { id: this.id, stage: this.stage, document: '', offset: 0, preview: preview(this.key, 0, this.key.length) };
  }

  /** Names the size of a large group if a limit of the runtime was reached, such as that of the stack or of a string. */
  hint(error: string): string | undefined {
    const count = this.groups.pairs - this.pairsBefore;
    if (count < MANY_VALUES || !error.startsWith('RangeError')) return undefined;
    return `the key has at least ${count} values, so loop over them instead of spreading or joining them`;
  }
}

function preview(bytes: Buffer, start: number, end: number): string {
  const text = bytes.toString('utf8', start, Math.min(end, start + 4 * PREVIEW_CHARACTERS));
  return text.length <= PREVIEW_CHARACTERS
    ? text
    : `${text.slice(0, PREVIEW_CHARACTERS).replace(/\p{Surrogate}$/u, '')}…`;
}
