import type { Long } from '@grpc/proto-loader';
import { SynodError } from '@synod/runtime';
import protobuf from 'protobufjs';

/**
 * Converts a 64-bit integer to the type that protobufjs encodes fastest.
 * @param value signed or unsigned 64-bit integer
 */
export function wireInt64(value: bigint): number | Long {
  const number = Number(value);
  if (Number.isSafeInteger(number)) return number;
  const [low, high] = [Number(BigInt.asIntN(32, value)), Number(BigInt.asIntN(32, value >> 32n))];
  return new protobuf.util.Long(low, high, value > 0n) as Long;
}

/**
 * Converts an integer field of a request to a number.
 * @param name name of the field in its proto
 * @throws {SynodError} `invalid-argument` outside the range, which by default has all integers that a number holds exactly
 */
export function integerFromWire(
  field: string | number,
  name: string,
  min = Number.MIN_SAFE_INTEGER,
  max = Number.MAX_SAFE_INTEGER,
): number {
  const number = Number(field);
  if (number >= min && number <= max) return number;
  throw new SynodError('invalid-argument', `${name} is ${field}: it must be an integer from ${min} to ${max}`);
}
