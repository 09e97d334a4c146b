import { WireError } from './wire-error';

/**
 * Returns the value of a field that every sender must set. Protobuf itself has no required fields.
 * @throws {WireError} if the field is missing; the message contains the name of the field
 */
export function required<T>(value: T | null | undefined, field: string): T {
  if (value === null || value === undefined) throw new WireError(`the message lacks ${field}`);
  return value;
}
