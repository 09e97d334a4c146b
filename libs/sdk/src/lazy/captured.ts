import { isDate, isUint8Array } from 'node:util/types';

/**
 * Returns a deep copy of the plain data in an argument, because the caller may change it while the call waits. Functions and objects of
 * other classes stay as they are.
 */
export function captured<T>(given: T, copies = new Map<unknown, unknown>()): T {
  if (typeof given !== 'object' || given === null) return given;
  if (copies.has(given)) return copies.get(given) as T;
  // The `slice` of a Buffer would share its memory.
  if (isUint8Array(given)) return Uint8Array.prototype.slice.call(given) as T;
  if (isDate(given)) return new Date(given) as T;
  const prototype = Object.getPrototypeOf(given) as object | null;
  if (!Array.isArray(given) && prototype !== null && Object.getPrototypeOf(prototype) !== null) return given;
  const copy = (Array.isArray(given) ? given.slice() : Object.create(prototype)) as T;
  copies.set(given, copy);
  // An assignment would take a field `__proto__` for the prototype.
  for (const [field, value] of Object.entries(given))
    Object.defineProperty(copy, field, {
      value: captured(value, copies),
      enumerable: true,
      writable: true,
      configurable: true,
    });
  return copy;
}
