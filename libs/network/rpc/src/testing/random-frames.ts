import * as fc from 'fast-check';
import { ACK, Flag, Frame } from '../http2/frames';
import { HUFFMAN_BITS, STATIC_FIELDS } from '../http2/hpack-tables';

export interface RandomFrame {
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
  readonly payload: Buffer;
}

export function frameBytes({ type, flags, stream, payload }: RandomFrame): Buffer {
  const header = Buffer.alloc(9);
  header.writeUIntBE(payload.length, 0, 3);
  header[3] = type;
  header[4] = flags;
  header.writeUInt32BE(stream, 5);
  return Buffer.concat([header, payload]);
}

/** Huffman code of each byte value, written as binary digits (RFC 7541, appendix B). */
const HUFFMAN_CODES = huffmanCodes();

function huffmanCodes(): string[] {
  const codes: string[] = [];
  let code = 0;
  let length = 0;
  const bytes = HUFFMAN_BITS.map((bits, byte) => ({ bits, byte })).sort((a, b) => a.bits - b.bits || a.byte - b.byte);
  for (const { bits, byte } of bytes) {
    code *= 2 ** (bits - length);
    length = bits;
    codes[byte] = (code++).toString(2).padStart(bits, '0');
  }
  return codes;
}

function huffman(text: string): Buffer {
  const bits = [...Buffer.from(text, 'latin1')].map((byte) => HUFFMAN_CODES[byte]).join('');
  const bytes = bits.padEnd(8 * Math.ceil(bits.length / 8), '1').match(/.{8}/g) ?? [];
  return Buffer.from(bytes.map((byte) => parseInt(byte, 2)));
}

/** Encodes an integer with a prefix (RFC 7541 §5.1). */
function integer(value: number, mask: number, pattern: number): Buffer {
  if (value < mask) return Buffer.of(pattern | value);
  const bytes = [pattern | mask];
  let rest = value - mask;
  for (; rest >= 0x80; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80);
  return Buffer.from([...bytes, rest]);
}

function string(value: string, isCoded: boolean): Buffer {
  const bytes = isCoded ? huffman(value) : Buffer.from(value, 'latin1');
  return Buffer.concat([integer(bytes.length, 0x7f, isCoded ? 0x80 : 0), bytes]);
}

/** HPACK representation of a header field (RFC 7541 §6). */
interface Form {
  /** First byte of an HPACK literal field, which selects the indexing mode (incremental, none or never). */
  readonly literal: number;
  readonly usesTable: boolean;
  readonly isCoded: boolean;
}

const form: fc.Arbitrary<Form> = fc.record({
  literal: fc.constantFrom(0x40, 0x00, 0x10),
  usesTable: fc.boolean(),
  isCoded: fc.boolean(),
});

type Field = readonly [name: string, value: string];

function encoded([name, value]: Field, { literal, usesTable, isCoded }: Form): Buffer {
  const same = usesTable ? STATIC_FIELDS.findIndex((field) => field[0] === name && field[1] === value) + 1 : 0;
  if (same > 0) return integer(same, 0x7f, 0x80);
  const known = usesTable ? STATIC_FIELDS.findIndex((field) => field[0] === name) + 1 : 0;
  const start = integer(known, literal === 0x40 ? 0x3f : 0x0f, literal);
  return Buffer.concat([start, known === 0 ? string(name, isCoded) : Buffer.alloc(0), string(value, isCoded)]);
}

/** Returns a generator that produces a value with probability 1/`cases`, and null otherwise. */
function sometimes<T>(value: fc.Arbitrary<T>, cases: number): fc.Arbitrary<T | null> {
  return fc.oneof({ weight: cases - 1, arbitrary: fc.constant(null) }, value);
}

const AUTHORITY: Field = [':authority', '127.0.0.1:2379'];
const NORMAL: readonly Field[] = [
  [':method', 'POST'],
  [':scheme', 'http'],
  [':path', '/a.B/C'],
  AUTHORITY,
  ['content-type', 'application/grpc'],
  ['te', 'trailers'],
];
const otherName = fc.oneof(
  fc.stringMatching(/^x[a-z0-9-]{1,10}$/),
  fc.constantFrom('cookie', 'connection', 'te', ':path', ':status', ':odd'),
);
const otherValue = fc.oneof(
  fc.stringMatching(/^([!-~]([ -~]{0,20}[!-~])?)?$/),
  fc.constantFrom('0', 'trailers', '\xe4'),
);
/** Random header fields of a request. Sometimes a field is extra, missing or misplaced. */
const requestFields = fc
  .tuple(
    sometimes(fc.array(fc.tuple(fc.nat(8), fc.tuple(otherName, otherValue)), { maxLength: 2 }), 2),
    sometimes(fc.constantFrom(...NORMAL.filter((field) => field !== AUTHORITY)), 6),
  )
  .map(([others, missing]) => {
    const all = NORMAL.filter((field) => field !== missing);
    for (const [at, field] of others ?? []) all.splice(at, 0, field);
    return all;
  });
const status = fc.oneof(
  { weight: 4, arbitrary: fc.constant('200') },
  fc.constantFrom('100', '101', '103', '404', '502', '099', '20', '2000', 'abc', ''),
);
const otherField = sometimes(fc.tuple(fc.nat(3), fc.tuple(otherName, otherValue)), 5);
/** Returns a generator that produces the same header lists as `fields`, but occasionally inserts an extra field at a random position. */
const withOtherField = (fields: fc.Arbitrary<Field[]>): fc.Arbitrary<Field[]> =>
  fc
    .tuple(fields, otherField)
    .map(([all, other]) => (other === null ? all : [...all.slice(0, other[0]), other[1], ...all.slice(other[0])]));
const responseFields = withOtherField(
  status.map((code) => [
    [':status', code],
    ['content-type', 'application/grpc'],
  ]),
);
const trailerFields = withOtherField(fc.constant<Field[]>([['grpc-status', '0']]));
/**
 * Optional last byte for a fuzzed HPACK header block. The byte is one of: a misplaced table size update, a dynamic table index, an invalid
 * index.
 */
const lastByte = sometimes(fc.constantFrom(0x20, 0x3f, 0xbe, 0xbf, 0x80), 10);
const headerBlock = (fields: fc.Arbitrary<Field[]>): fc.Arbitrary<Buffer> =>
  fc
    .tuple(fields, fc.array(form, { minLength: 8, maxLength: 8 }), lastByte)
    .map(([all, forms, last]) =>
      Buffer.concat([
        ...all.map((field, index) => encoded(field, forms[index] as Form)),
        Buffer.from(last === null ? [] : [last]),
      ]),
    );

/** Stream ids that most generated frames use. */
export const USUAL_STREAMS = [1, 3, 5, 7];
const stream = fc.oneof(
  { weight: 6, arbitrary: fc.constantFrom(...USUAL_STREAMS) },
  fc.constantFrom(0, 2, 9, 2 ** 31 - 1),
);
const connection = fc.oneof({ weight: 20, arbitrary: fc.constant(0) }, stream);
const padding = sometimes(fc.nat(20), 4);

/** Adds `bytes` bytes of padding to a frame (RFC 9113 §6.1). Returns the frame unchanged if `bytes` is null. */
function padded(frame: RandomFrame, bytes: number | null): RandomFrame {
  if (bytes === null) return frame;
  const payload = Buffer.concat([Buffer.of(bytes), frame.payload, Buffer.alloc(bytes)]);
  return { ...frame, flags: frame.flags | Flag.padded, payload };
}

const endFlag = fc.constantFrom(Flag.none, Flag.endStream);
/** Generates a header block as one HEADERS frame, or as a HEADERS frame and a CONTINUATION frame. */
const headers = (blocks: fc.Arbitrary<Buffer>, end: fc.Arbitrary<Flag> = endFlag): fc.Arbitrary<RandomFrame[]> =>
  fc.tuple(stream, blocks, end, padding, sometimes(fc.nat(30), 4)).map(([id, block, ends, pad, cut]) => {
    const first = { type: Frame.headers, stream: id, payload: block.subarray(0, cut ?? block.length) };
    if (cut === null) return [padded({ ...first, flags: ends | Flag.endHeaders }, pad)];
    const rest = { type: Frame.continuation, flags: Flag.endHeaders, stream: id, payload: block.subarray(cut) };
    return [padded({ ...first, flags: ends }, pad), rest];
  });

const bytes = (maxLength: number): fc.Arbitrary<Buffer> =>
  fc.uint8Array({ maxLength }).map((array) => Buffer.from(array));
const data = fc
  .tuple(stream, bytes(30), endFlag, padding)
  .map(([id, payload, flags, pad]) => [padded({ type: Frame.data, flags, stream: id, payload }, pad)]);

const uint32 = fc
  .oneof(fc.constantFrom(0, 1, 100, 65_535, 2 ** 31 - 1, 2 ** 31, 2 ** 32 - 1), fc.nat(100_000))
  .map((value) => {
    const number = Buffer.alloc(4);
    number.writeUInt32BE(value);
    return number;
  });
const setting = fc.tuple(fc.nat(7), uint32).map(([id, value]) => Buffer.concat([Buffer.of(0, id), value]));

const control = (type: number, payload: fc.Arbitrary<Buffer>, id = stream): fc.Arbitrary<RandomFrame[]> =>
  fc.tuple(id, payload).map(([on, content]) => [{ type, flags: 0, stream: on, payload: content }]);
const anything = fc
  .tuple(fc.nat(12), fc.nat(255), stream, bytes(12))
  .map(([type, flags, id, payload]) => [{ type, flags, stream: id, payload }]);

const controls = fc.oneof(
  control(Frame.ping, fc.constant(Buffer.alloc(8)), connection),
  control(Frame.settings, setting, connection),
  control(Frame.windowUpdate, uint32, fc.oneof(connection, stream)),
  control(Frame.resetStream, uint32),
  control(Frame.priority, fc.constant(Buffer.from([0, 0, 0, 0, 9]))),
  anything,
);

const comparable = (steps: RandomFrame[][]): RandomFrame[] => steps.flat().filter((frame) => !differs(frame));

/** Generator of random, mostly valid HTTP/2 client frames: requests, data and control frames. */
export const clientFrames: fc.Arbitrary<RandomFrame[]> = fc
  .array(
    fc.oneof(
      { weight: 8, arbitrary: headers(headerBlock(requestFields)) },
      { weight: 6, arbitrary: data },
      { weight: 6, arbitrary: controls },
    ),
    { minLength: 1, maxLength: 12 },
  )
  .map(comparable);

/** Generator of complete responses: headers, data and trailers, in this order on one stream. */
const wholeResponse = fc
  .tuple(
    fc.constantFrom(...USUAL_STREAMS),
    headers(headerBlock(responseFields), fc.constant(Flag.none)),
    fc.array(data, { maxLength: 2 }),
    headers(headerBlock(trailerFields), fc.constant(Flag.endStream)),
  )
  .map(([id, first, chunks, last]) => {
    const middle = chunks.flat().map((frame) => ({ ...frame, flags: frame.flags & ~Flag.endStream }));
    return [...first, ...middle, ...last].map((frame) => ({ ...frame, stream: id }));
  });

/** Generator of random HTTP/2 server frames: complete responses, partial responses and control frames. */
export const serverFrames: fc.Arbitrary<RandomFrame[]> = fc
  .array(
    fc.oneof(
      { weight: 4, arbitrary: wholeResponse },
      { weight: 4, arbitrary: headers(headerBlock(responseFields)) },
      { weight: 1, arbitrary: headers(headerBlock(trailerFields)) },
      { weight: 2, arbitrary: data },
      { weight: 6, arbitrary: controls },
    ),
    { minLength: 1, maxLength: 5 },
  )
  .map(comparable);

/** Types of extension frames (RFC 7838, RFC 8336). */
const ALTSVC = 0x0a;
const ORIGIN = 0x0c;
/** Ids of the settings ENABLE_CONNECT_PROTOCOL (RFC 8441) and NO_RFC7540_PRIORITIES (RFC 9218). */
const EXTENSION_SETTINGS = [8, 9];

/**
 * Reports whether our HTTP/2 layer intentionally handles a frame differently from node:http2:
 * - node:http2 rejects empty DATA frames. Our layer limits their number.
 * - node:http2 accepts a DATA frame of mere padding between an interim and the final response. Our layer rejects any DATA frame there.
 * - node:http2 rejects answers to PING and SETTINGS that it did not ask for. Our layer ignores them.
 * - node:http2 rejects a stream whose priority depends on itself. Our layer ignores priorities.
 * - node:http2 ignores a PRIORITY frame on stream 0. Our layer rejects it (RFC 9113 §6.3).
 * - After GOAWAY, node:http2 ignores new requests of the client. Our layer serves them.
 * - node:http2 checks the frames and settings of some extensions. Our layer ignores them.
 */
export function differs({ type, flags, stream: id, payload }: RandomFrame): boolean {
  switch (type as Frame) {
    case Frame.data:
      return payload.length === (flags & Flag.padded ? 1 + (payload[0] ?? 0) : 0) && !(flags & Flag.endStream);
    case Frame.ping:
      return (flags & ACK) !== 0;
    case Frame.settings:
      return (flags & ACK) !== 0 || payload.some((byte, at) => at % 6 === 1 && EXTENSION_SETTINGS.includes(byte));
    case Frame.priority:
      return payload.length === 5 && (id === 0 || payload.readUInt32BE() % 2 ** 31 === id);
    case Frame.goAway:
      return true;
    default:
      return type === ALTSVC || type === ORIGIN;
  }
}
