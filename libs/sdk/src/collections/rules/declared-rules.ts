// Checks the rules of a declaration, and converts them into their stored form.
import {
  checkName,
  type Declaration,
  type DeclaredCheck,
  type DeclaredReference,
  DELETE_ACTIONS,
  storedCondition,
} from '@synod/records';
import { shareClass } from '@synod/runtime';
import { checkFields, checkInteger, checkObject, invalid, wrong } from '../../arguments';
import { isTarget, type Target } from '../relations/target';

/** Arguments of `ref`. JSON cannot express this class, so no request can contain a reference. */
export class ReferenceCall {
  static {
    shareClass(this, 'ReferenceCall');
  }

  constructor(
    readonly parents: Target | string,
    readonly on: unknown,
    readonly options: unknown,
  ) {}
}

/** Returns the rules among the options of a declaration, and the handles that its references name. */
export function rulesOf(
  { version = 0, checks = {}, references = {} }: Readonly<Record<string, unknown>>,
  key: readonly string[],
): Pick<Declaration, 'version' | 'checks' | 'references'> & { readonly parents: readonly Target[] } {
  checkInteger(version, 'version', 0);
  checkObject(checks, 'checks');
  checkObject(references, 'references');
  const declared = Object.entries(references).map(([name, call]) => referenceOf(name, call, key));
  return {
    version: (version as number) || undefined,
    checks: Object.entries(checks).map(checkOf),
    references: declared,
    parents: (Object.values(references) as ReferenceCall[]).map(({ parents }) => parents).filter(isTarget),
  };
}

function checkOf([name, given]: [string, unknown]): DeclaredCheck {
  checkName(name, 'a check');
  if (typeof given === 'function')
    throw invalid(`checks.${name} is a function, which the cluster cannot run: write a condition, as in find`);
  const condition = storedCondition(given, `checks.${name}`);
  if (condition === undefined) throw invalid(`checks.${name} matches every record, so it checks nothing`);
  return { name, condition };
}

function referenceOf(name: string, call: unknown, key: readonly string[]): DeclaredReference {
  checkName(name, 'a reference');
  const option = `references.${name}`;
  if (!(call instanceof ReferenceCall))
    throw wrong(call, option, "a result of ref, as in ref(users, { id: 'userId' })");
  const collection = typeof call.parents === 'string' ? call.parents : call.parents.name;
  checkName(collection, `the collection in ${option}`);
  checkObject(call.on, `the fields of ${option}`);
  const on = { ...call.on } as Record<string, string>;
  const fields: unknown[] = Object.values(on);
  const isName = (field: unknown): field is string => typeof field === 'string' && field !== '' && !field.includes('.');
  if (fields.length === 0 || !fields.every(isName) || new Set(fields).size < fields.length)
    throw invalid(
      `${option} needs another field of this collection for each field of the parent's key, and no nested one`,
    );
  checkFields(call.options, `the options of ${option}`, ['onDelete', 'clear']);
  const { onDelete: asked = 'restrict', clear } = call.options as Record<string, unknown>;
  const onDelete = DELETE_ACTIONS.find((action) => action === asked);
  if (onDelete === undefined) throw invalid(`in ${option}, onDelete must be 'restrict', 'cascade' or 'setNull'`);
  if (onDelete === 'setNull') {
    const outsideKey = fields.filter((field) => !key.includes(field));
    return { name, collection, on, onDelete, clear: clearedFields(option, outsideKey, clear) };
  }
  if (clear !== undefined) throw invalid(`in ${option}, clear needs onDelete: 'setNull'`);
  return { name, collection, on, onDelete };
}

/** One field of several is often a tenant, which must stay. So the declaration must say which to clear. */
function clearedFields(option: string, outsideKey: string[], given: unknown): string[] {
  if (outsideKey.length === 0) throw invalid(`${option} has setNull, but all its fields belong to the key`);
  if (given === undefined && outsideKey.length === 1) return outsideKey;
  if (Array.isArray(given) && given.length > 0 && given.every((field) => outsideKey.includes(field as string)))
    return outsideKey.filter((field) => given.includes(field));
  throw invalid(
    `${option} has setNull: pass clear with those of the fields ${JSON.stringify(outsideKey)} that become null`,
  );
}
