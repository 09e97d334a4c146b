import type { KeyPrefix } from '@synod/messages';
import type { Condition, OneShot, Operation } from '@synod/store-client';
import type * as api from '../api/transactions';
import { checkBigint, checkDefined, checkFields, checkInteger, checkObject, invalid, wrong } from '../arguments';
import { expiryOf, keyOf, valueOf } from './values';

const FURTHER_FIELDS = {
  get: ['lock'],
  put: ['value', 'ttlMs', 'expiresAt'],
  delete: [],
  increment: ['by', 'ttlMs'],
} as const;

/**
 * Checks a one-shot transaction, and returns a copy that shares nothing with the caller. Unknown fields are refused, because a misspelt
 * condition would let the writes run unconditionally.
 * @throws {SynodError} `invalid-argument` with the name of the field
 */
export function copyOneShot(prefix: KeyPrefix, given: api.OneShot): OneShot {
  checkFields(given, 'the transaction', ['conditions', 'then', 'else']);
  checkDefined(given, ['conditions']);
  return {
    conditions: copyAll(prefix, given.conditions, 'conditions', copyCondition),
    // oxlint-disable-next-line no-thenable
    then: copyAll(prefix, given.then, 'then', copyOperation),
    else: copyAll(prefix, given.else, 'else', copyOperation),
  };
}

function copyAll<T>(
  prefix: KeyPrefix,
  given: unknown = [],
  name: string,
  copy: (prefix: KeyPrefix, item: unknown, name: string) => T,
): T[] {
  if (!Array.isArray(given)) throw wrong(given, name, 'an array');
  return Array.from(given, (item, index) => copy(prefix, item, `${name}[${index}]`));
}

function copyCondition(prefix: KeyPrefix, given: unknown, name: string): Condition {
  checkObject(given, name);
  checkFields(given, name, ['key', ['exists', 'version'].find((test) => test in given) ?? 'equals']);
  const key = keyOf(prefix, given['key'], `${name}.key`);
  if ('equals' in given) return { key, equals: valueOf(given['equals'], `${name}.equals`) };
  if ('version' in given) {
    const { version } = given;
    checkBigint(version, `${name}.version`);
    return { key, version };
  }
  if (!('exists' in given)) throw invalid(`${name} needs one of equals, exists and version`);
  if (typeof given['exists'] !== 'boolean') throw wrong(given['exists'], `${name}.exists`, 'true or false');
  return { key, exists: given['exists'] };
}

function copyOperation(prefix: KeyPrefix, given: unknown, name: string): Operation {
  checkObject(given, name);
  const kind = (['get', 'put', 'delete', 'increment'] as const).find((each) => each in given);
  if (kind === undefined) throw invalid(`${name} needs one of get, put, delete and increment`);
  checkFields(given, name, [kind, ...FURTHER_FIELDS[kind]]);
  const key = keyOf(prefix, given[kind], `${name}.${kind}`);
  const expiry = expiryOf(given, `${name}.`);
  if (kind === 'put') return { put: key, value: valueOf(given['value'], `${name}.value`), ...expiry };
  if (kind === 'delete') return { delete: key };
  const { by = 1, lock = false } = given;
  if (typeof lock !== 'boolean') throw wrong(lock, `${name}.lock`, 'true or false');
  checkInteger(by, `${name}.by`, Number.MIN_SAFE_INTEGER);
  return kind === 'get' ? { get: key, lock } : { increment: key, by: by as number, ...expiry };
}
