// The end of a stage: rows become scratch data, the lines or the table of a folder, records, or keys of the store.
import { isPlain, naming, stringifyRecord } from '@synod/records';
import type { Emit, Value } from '../../api/job';
import { forRecord } from '../../cells/record-values';
import type { Results } from '../../output/results';
import { rowEncoder } from '../../output/table/table-rows';
import { tableWith } from '../../settings/table';
import { type Outbox, resultOutbox } from '../../user/outboxes';
import { asStored, type Encoded, type Encoder, toBuffer } from '../../values/encoding';
import { shown } from '../../values/shown';
import { stepError, type WriteStep } from '../plan/steps';
import { encodeRow } from '../rows/row-json';

/** Length of text that is collected before it goes to the file. */
const WRITE_LENGTH = 64 * 1024;

export interface RowOutput {
  readonly outbox: Outbox;
  /** Emits one row in a call whose outbox is `outbox`. */
  readonly send: (row: unknown, emit: Emit) => void;
  /** Passes on the last rows, after the last call. */
  finish(): void;
}

/** Returns the output for the rows that later stages read. */
export function scratchOutput(results: Results): RowOutput {
  return new LineOutput(results, encodeRow);
}

/** Returns the output for the rows of a `write`. */
export function finalOutput(step: WriteStep, results: Results): RowOutput {
  const output = step.writing.outputFormat === 'text' ? new LineOutput(results, asLine) : pairOutput(step, results);
  return blaming(step, output);
}

/** Returns an output for `runLocal`, which checks the rows of a `write` and keeps them as scratch data. */
export function checkedOutput(step: WriteStep, results: Results): RowOutput {
  const check = checkOf(step, results);
  const encode = (row: unknown): string => {
    const written = 'collection' in step.place ? forRecord(row) : row;
    check(written);
    return encodeRow(written);
  };
  return blaming(step, new LineOutput(results, encode));
}

function pairOutput({ place }: WriteStep, results: Results): RowOutput {
  const send: RowOutput['send'] = (row, emit) => {
    if ('store' in place) emit(...entryOf(row));
    else emit('', ('collection' in place ? forRecord(row) : row) as Value);
  };
  return { outbox: resultOutbox(results), send, finish: () => undefined };
}

function checkOf({ place, writing }: WriteStep, { announced }: Results): (row: unknown) => unknown {
  if ('collection' in place) return (row) => naming(place.collection, () => stringifyRecord(row));
  if ('store' in place) return (row) => asStored(entryOf(row)[1]);
  const { outputFormat, outputTable } = writing;
  return outputTable === undefined ? asLine : rowEncoder(outputFormat!, tableWith(outputTable, announced));
}

/** Gives the errors of an output the place of its `write`, because no function of the user is on their stack. */
function blaming(step: WriteStep, output: RowOutput): RowOutput {
  const send: RowOutput['send'] = (row, emit) => {
    try {
      output.send(row, emit);
    } catch (error) {
      if (!(error instanceof TypeError || error instanceof RangeError)) throw error;
      throw stepError(
        step,
        error.message
          .replace('emit needs an object as value', 'each row must be an object')
          .replace('emit needs', 'it needs'),
      );
    }
  };
  return { outbox: output.outbox, send, finish: () => output.finish() };
}

function entryOf(row: unknown): Parameters<Emit> {
  const { key, value, ...others } = isPlain(row) ? row : ({} as Record<string, unknown>);
  if (key === undefined || value === undefined || Object.keys(others).length > 0)
    throw new TypeError(`the store takes rows with exactly the fields key and value, not ${shown(row)}`);
  if (typeof key !== 'string' && typeof key !== 'number' && typeof key !== 'bigint')
    throw new TypeError(`a key of the store is text or a number, not ${shown(key)}`);
  return [key, value];
}

function asLine(row: unknown): string {
  if (typeof row !== 'string' || row.includes('\n'))
    throw new TypeError(`the format 'text' takes one line of text as each row, not ${shown(row)}`);
  return /\p{Surrogate}/u.test(row) ? toBuffer(row).toString() : row;
}

/** Writes each row as a line of a text file, without a buffer for each. */
class LineOutput implements RowOutput, Outbox {
  readonly outbox = this;
  size = 0;
  /** Lines that are not written yet. The first `committed` of them belong to calls that have succeeded. */
  private lines: string[] = [];
  private committed = 0;
  private committedLength = 0;

  constructor(
    private readonly results: Results,
    readonly encode: Encoder,
  ) {}

  readonly send = (row: unknown, emit: Emit): void => emit('', row as Value);

  add(_key: string | Uint8Array, line: Encoded): void {
    this.lines.push(line as string);
    // A short string takes more memory than its characters.
    this.size += (line as string).length + 64;
  }

  addSlice(_bytes: Uint8Array, _start: number, _end: number, line: Encoded): void {
    this.add('', line);
  }

  commit(): void {
    this.committed = this.lines.length;
    this.committedLength += this.size;
    this.size = 0;
    if (this.committedLength >= WRITE_LENGTH) this.finish();
  }

  rollback(): void {
    this.lines.length = this.committed;
    this.size = 0;
  }

  finish(): void {
    if (this.lines.length > 0) this.results.addLines(Buffer.from(`${this.lines.join('\n')}\n`), this.lines.length);
    this.lines = [];
    this.committed = this.committedLength = 0;
  }
}
