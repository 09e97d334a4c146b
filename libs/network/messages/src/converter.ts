import protobuf from 'protobufjs';

/** Converter from a decoded message to a plain object. */
type Converter = Pick<protobuf.Type, 'toObject'>;

const NO_BYTES = Buffer.alloc(0);

/** Replacement for the class `Long` in converters. Formats integers natively, because the division loop of `Long` is several times slower. */
class DecimalLong {
  constructor(
    readonly low: number,
    readonly high: number,
    readonly unsigned: boolean,
  ) {}

  toString(): string {
    const { low, high, unsigned } = this;
    if (high === 0) return String(low >>> 0);
    return String((BigInt(unsigned ? high >>> 0 : high) << 32n) | BigInt(low >>> 0));
  }
}

const converters = new Map<protobuf.Type, Converter>();

/**
 * Returns the message-to-object converter that protobufjs generates for a type, with one optimization: all missing `bytes` fields share one
 * empty buffer. In contrast, `Type.toObject` allocates an empty buffer for every `bytes` field, even if the field is present. These
 * allocations take longer than decoding the message.
 */
export function converterOf(type: protobuf.Type): Converter {
  const known = converters.get(type);
  if (known !== undefined) return known;
  // Register the converter before those of its fields, because a message may contain messages of its own type.
  const converter = {} as Converter;
  converters.set(type, converter);
  const types = type.fieldsArray.map((field) => {
    const { resolvedType } = field.resolve();
    return resolvedType instanceof protobuf.Type ? converterOf(resolvedType) : resolvedType;
  });
  const util = Object.create(protobuf.util, {
    newBuffer: { value: () => NO_BYTES },
    Long: { value: DecimalLong },
  }) as object;
  converter.toObject = protobuf.converter.toObject(type)({ types, util }) as Converter['toObject'];
  return converter;
}
