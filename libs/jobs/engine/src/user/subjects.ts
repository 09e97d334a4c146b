import { isUtf8 } from 'node:buffer';
import { createHash } from 'node:crypto';
import type { Groups } from '@synod/kernel';
import type { InputBlock } from '../input/block';
import { csvFields, CsvScanner } from '../input/csv';
import { badInput, type Place } from '../tasks/failure';
import type { Subject } from './call';

const NEWLINE = 0x0a;
const RETURN = 0x0d;
const PREVIEW_CHARACTERS = 80;

/** One record within a block. */
export class RecordSpan implements Subject {
  constructor(
    readonly block: InputBlock,
    readonly start: number,
    /** End of the record, without the line ending. */
    readonly end: number,
    /** Start of the next record. */
    readonly next: number,
  ) {}

  get offset(): number {
    return this.block.offset + this.start;
  }

  /** Position after the record in the task's input. */
  get endPosition(): number {
    return this.block.position + Math.max(1, this.next);
  }

  get id(): string {
    const { rawName, name, format, source } = this.block.document;
    // Decoding would make different binary names equal.
    const unique = isUtf8(rawName) && !name.startsWith('hex:') ? name : `hex:${rawName.toString('hex')}`;
    const id = format === 'value' ? unique : `${unique}:${this.offset}`;
    // Two inputs may have files of the same name.
    return source === '' ? id : `${source}:${id}`;
  }

  place(): Place {
    const { id, offset, block, start, end } = this;
    return { id, stage: 'map', document: block.document.name, offset, preview: preview(block.bytes, start, end) };
  }
}

/** Input of one `mapBatch` call, covering a whole block of records. Its id is empty, because only single records can be skipped. */
export class BatchSpan extends RecordSpan {
  constructor(block: InputBlock) {
    super(block, 0, block.bytes.length, block.bytes.length);
  }

  override get id(): string {
    return '';
  }
}

/** Yields the records of a block. Blank lines are records in text, but not in JSON lines or CSV. */
export function* recordsOf(block: InputBlock, delimiter: string): Generator<RecordSpan> {
  const { bytes } = block;
  const { format } = block.document;
  if (format === 'value') {
    yield new RecordSpan(block, 0, bytes.length, bytes.length);
    return;
  }
  const csv = format === 'csv' ? new CsvScanner(delimiter) : undefined;
  for (let start = 0, next; start < bytes.length; start = next) {
    const newline = csv === undefined ? bytes.indexOf(NEWLINE, start) : csv.rowEnd(bytes, start) - 1;
    next = newline < 0 ? bytes.length : newline + 1;
    let end = newline < 0 ? bytes.length : newline;
    if (newline > start && bytes[newline - 1] === RETURN) end--;
    if (end === start && format !== 'text') continue;
    const span = new RecordSpan(block, start, end, next);
    if (csv !== undefined) refuseRunawayQuote(span, delimiter);
    yield span;
  }
}

/**
 * Fails the job if a malformed CSV row spans several lines. An unclosed quote may have swallowed valid rows, so skipping the malformed row
 * could lose data.
 */
function refuseRunawayQuote({ block, start, end, offset }: RecordSpan, delimiter: string): void {
  const newline = block.bytes.indexOf(NEWLINE, start);
  if (newline < 0 || newline >= end - 1) return;
  try {
    csvFields(block.bytes.toString('latin1', start, end), delimiter);
  } catch (error) {
    const row = `the row at byte ${offset} of ${block.document.name}`;
    throw badInput(`${row} runs into the next lines: ${(error as Error).message}; repair the quotes`);
  }
}

/** Current key of a cursor, as the input of `combine` or `reduce`. */
export class KeyGroup implements Subject {
  readonly key: Buffer;

  constructor(
    readonly stage: 'combine' | 'reduce',
    readonly groups: Groups,
  ) {
    this.key = groups.key;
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
}

function preview(bytes: Buffer, start: number, end: number): string {
  const text = bytes.toString('utf8', start, Math.min(end, start + 4 * PREVIEW_CHARACTERS));
  return text.length <= PREVIEW_CHARACTERS
    ? text
    : `${text.slice(0, PREVIEW_CHARACTERS).replace(/\p{Surrogate}$/u, '')}…`;
}
