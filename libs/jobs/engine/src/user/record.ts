import { isUtf8 } from 'node:buffer';
import { parseStored } from '@synod/records';
import type { JobContext, JobStore } from '../api/context';
import type { Count, Emit, MapCall } from '../api/job';
import type { Document } from '../input/block';
import { invalidText } from '../input/encodings';
import { parseJson, stringifyJson } from '../values/exact-json';
import { pairIn } from '../input/pair-lines';
import type { Table } from '../input/table';
import type { JobSettings } from '../settings/settings';
import type { Call } from './call';
import type { RecordSpan } from './subjects';

/** Replacements for the parsers that give `data`. */
export interface Parsers {
  readonly table?: Table;
  readonly json?: (text: string) => unknown;
}

const USUAL_PARSERS: Parsers = {};

/** Record as `map` sees it. Fields are computed on first use, so a job pays only for the fields that it reads. */
export class LazyRecord implements MapCall {
  private text: string | undefined = undefined;
  private parsed: unknown = undefined;
  private copy: Buffer | undefined = undefined;

  constructor(
    private readonly span: RecordSpan,
    private readonly call: Call,
    private readonly settings: JobSettings,
  ) {}

  get value(): string {
    return (this.text ??= this.decode());
  }

  get bytes(): Uint8Array {
    const { block, start, end } = this.span;
    if (block.rows !== undefined) return Buffer.from(this.value);
    this.checkOpen();
    // The reader uses its buffer again.
    return (this.copy ??= Buffer.from(block.bytes.subarray(start, end)));
  }

  get data(): unknown {
    return (this.parsed ??= this.parse(USUAL_PARSERS));
  }

  get key(): string {
    return this.span.block.document.name;
  }

  get origin(): Document {
    return this.span.block.document;
  }

  get document(): string {
    return this.key;
  }

  get offset(): number {
    return this.span.offset;
  }

  get id(): string {
    return this.span.id;
  }

  get emit(): Emit {
    return this.call.emit;
  }

  get count(): Count {
    return this.call.count;
  }

  get source(): string {
    return this.call.attempt.source;
  }

  get params(): JobContext['params'] {
    return this.call.attempt.context.params;
  }

  get sideFiles(): JobContext['sideFiles'] {
    return this.call.attempt.context.sideFiles;
  }

  get store(): JobStore {
    return this.call.attempt.lookups;
  }

  /** Returns a new copy of `data`. */
  parse({ table, json = parseJson }: Parsers): unknown {
    if (this.text === undefined) this.checkOpen();
    const { rows, document } = this.span.block;
    if (rows !== undefined) return rows.at(this.span.offset);
    if (document.table !== undefined) return (table ?? document.table).parse(this.value, this.span);
    if (document.isTagged) return parseStored(this.value);
    const mayBePair = document.format === 'text' && this.settings.format === 'auto';
    const data = (mayBePair ? pairIn(this.value, document.name) : undefined) ?? this.parseJson(json);
    const { constants } = document;
    if (constants.length === 0 || typeof data !== 'object' || data === null || Array.isArray(data)) return data;
    const lacking = constants.filter(([name]) => !Object.hasOwn(data, name));
    return lacking.length === 0 ? data : { ...data, ...Object.fromEntries(lacking) };
  }

  toJSON(): object {
    return { id: this.id, key: this.key, offset: this.offset, value: this.value };
  }

  /** Makes `console.log(record)` show the record instead of the engine's state. */
  [Symbol.for('nodejs.util.inspect.custom')](): object {
    return this.toJSON();
  }

  /** Fails the job if the record's call has ended, because the block may hold other records by now. */
  private checkOpen(): void {
    if (this.call.open) return;
    const mistake =
      'the record was read after its map had ended; keep its value or data instead, or add the missing await';
    this.call.attempt.refuseLate(
      { id: '', stage: 'map', document: this.key, offset: this.offset, preview: '' },
      mistake,
    );
  }

  private decode(): string {
    this.checkOpen();
    const { block, start, end } = this.span;
    if (block.rows !== undefined) return stringifyJson(block.rows.at(this.offset))!;
    const ascii = this.span.text?.asciiSlice(start, end);
    if (ascii !== undefined) return ascii;
    const text = block.bytes.toString(undefined, start, end);
    if (text.includes('\ufffd') && this.settings.invalidUtf8 === 'fail' && !isUtf8(this.bytes)) {
      throw new TypeError(invalidText('the record'));
    }
    return text;
  }

  private parseJson(parse: (text: string) => unknown): unknown {
    const { value } = this;
    try {
      return parse(value);
    } catch (error) {
      const { format } = this.span.block.document;
      // A file that is meant to be JSON has a broken record, and the parser's message says so.
      if ((format !== 'text' && format !== 'value') || error instanceof RangeError) throw error;
      throw new SyntaxError(
        `data is the record as JSON, but this record is not JSON (${(error as Error).message}); use value for its text, or set input.format`,
      );
    }
  }
}
