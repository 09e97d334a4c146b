import protobuf from 'protobufjs';
import { messageType, methodsOf } from '../protobuf/schema';

const WIRE_TYPES: Readonly<Record<string, number>> = protobuf.types.basic;
const LENGTH_DELIMITED = 2;

/**
 * Reports whether the lists of an encoded request have over `max` entries together, without building any of them. Two bytes on the wire
 * can become an object of a hundred, so a limit on the size alone does not bound the decoding.
 * @param path `/package.Service/Method`
 */
export function exceedsEntries(path: string, request: Buffer, max: number): boolean {
  if (request.length <= max) return false;
  const [, service = '', name = ''] = path.split('/');
  const type = messageType(methodsOf(service).get(name)!.requestType);
  const walk = new EntryWalk(protobuf.Reader.create(request), max);
  try {
    walk.message(type, request.length);
  } catch {
    // The request is malformed. The decoder gets no further than this walk, and reports the error.
  }
  return walk.count > max;
}

/** Reads a message as the decoder of protobufjs does: by the declared type of each field, whatever wire type its tag claims. */
class EntryWalk {
  count = 0;

  constructor(
    private readonly reader: protobuf.Reader,
    private readonly max: number,
  ) {}

  message({ fieldsById }: protobuf.Type, end: number): void {
    const { reader } = this;
    while (reader.pos < end && this.count <= this.max) {
      const tag = reader.uint32();
      const field = fieldsById[tag >>> 3];
      if (field === undefined) reader.skipType(tag & 7);
      else if (field.repeated && (tag & 7) === LENGTH_DELIMITED && isPackable(field)) this.packed(field);
      else this.value(field);
    }
  }

  private packed(field: protobuf.Field): void {
    const end = this.reader.uint32() + this.reader.pos;
    while (this.reader.pos < end && this.count <= this.max) this.value(field);
  }

  private value(field: protobuf.Field): void {
    const { reader } = this;
    const { repeated, map, resolvedType, type } = field;
    if (repeated || map) this.count++;
    if (map || WIRE_TYPES[type] === LENGTH_DELIMITED) reader.skip(reader.uint32());
    else if (resolvedType instanceof protobuf.Type) this.message(resolvedType, reader.uint32() + reader.pos);
    // Skipping is not enough: the readers of numbers take overlong forms in ways of their own.
    else reader[resolvedType === null ? (type as 'int32') : 'int32']();
  }
}

function isPackable({ type, resolvedType }: protobuf.Field): boolean {
  return resolvedType instanceof protobuf.Enum || type in protobuf.types.packed;
}
