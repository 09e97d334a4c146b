import { isUtf8 } from 'node:buffer';
import type { JobContext, JobStore } from '../api/context';
import type { Count, Emit, MapCall } from '../api/job';
import { csvFields } from '../input/csv';
import { parseJson } from '../input/exact-json';
import { pairIn } from '../input/pair-lines';
import type { JobSettings } from '../settings/settings';
import type { Call } from './call';
import type { RecordSpan } from './subjects';

/** Record as `map` sees it. Fields are computed on first use, so a job pays only for the fields that it reads. */
export class LazyRecord implements MapCall {
  private text: string | undefined = undefined;
  private parsed: unknown = undefined;

  constructor(
    private readonly span: RecordSpan,
    private readonly call: Call,
    private readonly settings: JobSettings,
  ) {}

  get value(): string {
    return (this.text ??= this.decode());
  }

  get bytes(): Uint8Array {
    return this.span.block.bytes.subarray(this.span.start, this.span.end);
  }

  get data(): unknown {
    return (this.parsed ??= this.span.block.document.format === 'csv' ? this.parseRow() : this.parseText());
  }

  get key(): string {
    return this.span.block.document.name;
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

  toJSON(): object {
    return { id: this.id, key: this.key, offset: this.offset, value: this.value };
  }

  /** Makes `console.log(record)` show the record instead of the engine's state. */
  [Symbol.for('nodejs.util.inspect.custom')](): object {
    return this.toJSON();
  }

  private decode(): string {
    const { block, start, end } = this.span;
    const text = block.bytes.toString(undefined, start, end);
    if (text.includes('\ufffd') && this.settings.invalidUtf8 === 'fail' && !isUtf8(this.bytes)) {
      throw new TypeError("the record is not valid UTF-8; read its bytes, or set input.invalidUtf8 to 'replace'");
    }
    return text;
  }

  private parseText(): unknown {
    const { format, name } = this.span.block.document;
    const mayBePair = format === 'text' && this.settings.format === 'auto';
    return (mayBePair ? pairIn(this.value, name) : undefined) ?? parseJson(this.value);
  }

  private parseRow(): Record<string, string | undefined> {
    const { columns } = this.span.block.document;
    const fields = csvFields(this.value, this.settings.delimiter);
    if (fields.length !== columns.length) {
      throw new SyntaxError(`the CSV header has ${columns.length} fields, but the row has ${fields.length}`);
    }
    const row: Record<string, string | undefined> = {};
    columns.forEach((name, at) => (row[name] = fields[at]));
    return row;
  }
}
