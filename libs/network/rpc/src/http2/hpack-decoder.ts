import { STATIC_FIELDS } from './hpack-tables';
import { huffmanDecoded } from './huffman';
import { areTrailers, isRequest, isResponse } from './message-fields';

type Field = readonly [name: string, value: string];

/** Maximum size of the HPACK dynamic table, calculated as in RFC 7541 §4.1. This is the protocol's default. */
const TABLE_MAX = 4_096;
/** Overhead added to the size of each HPACK header field, in bytes (RFC 7541 §4.1). */
const FIELD_OVERHEAD = 32;

/**
 * Error for a header block that cannot be decoded. The connection must close, because the HPACK dynamic table may now be out of sync with
 * the peer's.
 */
export class HpackError extends Error {}

/** Header fields of one request or response. */
export class Headers {
  private request: boolean | undefined;

  constructor(
    readonly fields: readonly Field[],
    /** Total size of the header fields, calculated as in RFC 9113 §10.5.1. */
    readonly size: number,
  ) {}

  /** Whether these headers form a well-formed request. The result is cached. */
  get isRequest(): boolean {
    return (this.request ??= isRequest(this.fields));
  }

  get isResponse(): boolean {
    return isResponse(this.fields);
  }

  get areTrailers(): boolean {
    return areTrailers(this.fields);
  }

  /** Returns the first value of a header field. `name` must be in lower case. */
  get(name: string): string | undefined {
    for (const field of this.fields) if (field[0] === name) return field[1];
    return undefined;
  }
}

/** Decodes the header blocks of one connection. Source: RFC 7541. */
export class HpackDecoder {
  /** HPACK dynamic table, newest entry first. */
  private readonly table: Field[] = [];
  private tableSize = 0;
  private tableMax = TABLE_MAX;
  /**
   * Cache of the last header block and its decoded fields. Clients usually send the same block with every request. Invariant
   * `same-block-same-headers`: the cache is cleared when the dynamic table changes, because the same bytes may then decode to different
   * fields.
   */
  private last: { readonly block: Buffer; readonly headers: Headers } | undefined;
  private bytes: Buffer = Buffer.alloc(0);
  private at = 0;
  private end = 0;

  /**
   * Decodes a complete header block.
   * @throws {HpackError} if the block is malformed
   */
  decode(bytes: Buffer, start: number, end: number): Headers {
    if (this.last?.block.compare(bytes, start, end) === 0) return this.last.headers;
    this.bytes = bytes;
    this.at = start;
    this.end = end;
    const fields: Field[] = [];
    let size = 0;
    let tableChanged = false;
    while (this.at < end) {
      const first = bytes[this.at] as number;
      if ((first & 0xe0) === 0x20) {
        if (fields.length > 0) throw new HpackError('a table size update follows a field');
        this.resize(this.integer(0x1f));
        tableChanged = true;
        continue;
      }
      let field: Field;
      if (first >= 0x80) field = this.entry(this.integer(0x7f));
      else if (first >= 0x40) {
        field = this.literal(0x3f);
        this.insert(field);
        tableChanged = true;
      } else field = this.literal(0x0f);
      fields.push(field);
      size += sizeOf(field);
    }
    const headers = new Headers(fields, size);
    this.last = tableChanged ? undefined : { block: Buffer.from(bytes.subarray(start, end)), headers };
    this.bytes = Buffer.alloc(0);
    return headers;
  }

  private literal(mask: number): Field {
    const index = this.integer(mask);
    const name = index === 0 ? this.string() : this.entry(index)[0];
    return [name, this.string()];
  }

  private entry(index: number): Field {
    const field =
      index <= STATIC_FIELDS.length ? STATIC_FIELDS[index - 1] : this.table[index - STATIC_FIELDS.length - 1];
    if (field === undefined) throw new HpackError(`the table has no entry ${index}`);
    return field;
  }

  /** Reads an integer in HPACK's prefix encoding (RFC 7541 §5.1). */
  private integer(mask: number): number {
    const prefix = this.byte() & mask;
    if (prefix < mask) return prefix;
    let value = mask;
    for (let scale = 1; scale <= 2 ** 21; scale *= 128) {
      const byte = this.byte();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    throw new HpackError('an integer is too long');
  }

  private byte(): number {
    if (this.at >= this.end) throw new HpackError('the block ends in the middle of a field');
    return this.bytes[this.at++] as number;
  }

  private string(): string {
    const coded = this.at < this.end && (this.bytes[this.at] as number) >= 0x80;
    const length = this.integer(0x7f);
    const start = this.at;
    this.at += length;
    if (this.at > this.end) throw new HpackError('the block ends in the middle of a string');
    if (!coded) return this.bytes.toString('latin1', start, this.at);
    const text = huffmanDecoded(this.bytes, start, this.at);
    if (text === undefined) throw new HpackError('a string is not a valid Huffman code');
    return text;
  }

  private insert(field: Field): void {
    this.table.unshift(field);
    this.tableSize += sizeOf(field);
    this.evict();
  }

  private resize(size: number): void {
    if (size > TABLE_MAX) throw new HpackError(`the table cannot have the size ${size}`);
    this.tableMax = size;
    this.evict();
  }

  private evict(): void {
    while (this.tableSize > this.tableMax) this.tableSize -= sizeOf(this.table.pop() as Field);
  }
}

function sizeOf([name, value]: Field): number {
  return name.length + value.length + FIELD_OVERHEAD;
}
