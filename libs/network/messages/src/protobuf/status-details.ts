// Codec of the trailer grpc-status-details-bin: a google.rpc.Status whose one detail is a google.rpc.ErrorInfo. These types are not in
// protos/, because stubs of a second copy would clash with the googleapis package of their language. Reflection serves them from
// tools/contracts/reflected/.
import protobuf from 'protobufjs';

const TYPE_URL = 'type.googleapis.com/google.rpc.ErrorInfo';
const DOMAIN = 'synod';

/** Content of a google.rpc.ErrorInfo of Synod's domain. */
export interface ErrorInfo {
  readonly reason: string;
  readonly metadata: Readonly<Record<string, string>>;
}

export function encodeStatusDetails(code: number, message: string, { reason, metadata }: ErrorInfo): Buffer {
  const writer = protobuf.Writer.create();
  const delimited = (field: number): protobuf.Writer => writer.uint32((field << 3) | 2);
  // Unlike `writer.string`, a Buffer never holds half of a surrogate pair, which other languages refuse to decode.
  const text = (field: number, value: string): unknown => delimited(field).bytes(Buffer.from(value));
  writer.uint32(1 << 3).int32(code);
  text(2, message);
  delimited(3).fork(); // Status.details
  text(1, TYPE_URL);
  delimited(2).fork(); // Any.value
  text(1, reason);
  text(2, DOMAIN);
  for (const [key, value] of Object.entries(metadata)) {
    delimited(3).fork(); // ErrorInfo.metadata
    text(1, key);
    text(2, value);
    writer.ldelim();
  }
  return Buffer.from(writer.ldelim().ldelim().finish());
}

/** Returns undefined if the bytes are malformed, or come from another program, such as a proxy. */
export function decodeStatusDetails(status: Buffer): ErrorInfo | undefined {
  try {
    const info = valuesOf(status, 3)
      .filter((any) => textOf(any, 1) === TYPE_URL)
      .flatMap((any) => valuesOf(any, 2))
      .find((each) => textOf(each, 2) === DOMAIN);
    if (info === undefined) return undefined;
    const entries = valuesOf(info, 3).map((entry) => [textOf(entry, 1), textOf(entry, 2)] as const);
    return { reason: textOf(info, 1), metadata: Object.fromEntries(entries) };
  } catch {
    return undefined;
  }
}

function textOf(message: Buffer, field: number): string {
  return valuesOf(message, field).at(-1)?.toString() ?? '';
}

/** Returns all values of a length-delimited field. */
function valuesOf(message: Buffer, field: number): Buffer[] {
  const reader = protobuf.Reader.create(message);
  const values: Buffer[] = [];
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === ((field << 3) | 2)) values.push(reader.bytes() as Buffer);
    else reader.skipType(tag & 7);
  }
  return values;
}
