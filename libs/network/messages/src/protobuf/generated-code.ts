import protobuf from 'protobufjs';
import { withFields } from './schema';

const STEPS = {
  encode: protobuf.encoder,
  decode: protobuf.decoder,
  fromObject: protobuf.converter.fromObject,
  toObject: protobuf.converter.toObject,
};
type Step = keyof typeof STEPS;

/** Functions that protobufjs generates for a message type. */
export type GeneratedCode = Pick<protobuf.Type, Step>;

const NO_BYTES = Buffer.alloc(0);

/**
 * Faster replacement for the class `Long` in protobuf converters. Formats integers with native conversions, which are several times faster
 * than the division loop in `Long`.
 */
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

/** Helpers of `toObject`. Those of protobufjs allocate an empty buffer for every `bytes` field, which takes longer than the decoding. */
const TO_OBJECT_UTIL = Object.create(protobuf.util, {
  newBuffer: { value: () => NO_BYTES },
  Long: { value: DecimalLong },
}) as object;

const codes = new Map<protobuf.Type, GeneratedCode>();

/**
 * Returns the functions of a message type, which may be bare. Each function is generated at its first call, because a process meets few
 * of the types that a request may contain, and most of them in one direction. The methods of `Type` would generate all at once.
 */
export function codeOf(type: protobuf.Type): GeneratedCode {
  if (!codes.has(type)) {
    // Generated functions find the class of their messages in `this.ctor`.
    const code: Record<string, unknown> = { ctor: undefined };
    for (const step of Object.keys(STEPS) as Step[])
      code[step] = (...args: unknown[]): unknown => {
        const generated = generate(withFields(type), step);
        code['ctor'] = type.ctor;
        code[step] = generated;
        return generated.apply(code, args);
      };
    codes.set(type, code as GeneratedCode);
  }
  return codes.get(type)!;
}

function generate(type: protobuf.Type, step: Step): (...args: unknown[]) => unknown {
  const types = type.fieldsArray.map(({ resolvedType }) =>
    resolvedType instanceof protobuf.Type ? codeOf(resolvedType) : resolvedType,
  );
  const util = step === 'toObject' ? TO_OBJECT_UTIL : protobuf.util;
  return STEPS[step](type)({ types, util, Reader: protobuf.Reader }) as (...args: unknown[]) => unknown;
}
