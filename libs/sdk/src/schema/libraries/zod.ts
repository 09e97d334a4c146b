import type { Fields } from '@synod/records';
import { hasFlags, instancesOf, type Library, typeOnly } from './library';

interface Check {
  readonly check?: string;
  readonly format?: string;
  readonly pattern?: RegExp;
}

interface ZodSchema {
  readonly _zod: {
    readonly version: { readonly major: number; readonly minor: number };
    readonly bag: { readonly Class?: unknown };
    readonly def: Check & {
      readonly type: string;
      readonly mode?: string;
      readonly values?: readonly unknown[];
      readonly checks?: readonly { readonly _zod: { readonly def: Check } }[];
    };
  };
}

/** Formats that zod checks by their pattern. For others, such as `ipv6`, it has a function that accepts more. */
const BY_PATTERN =
  /^(regex|guid|uuid|email|nanoid|cuid2?|ulid|xid|ksuid|date|time|datetime|duration|ipv4|e164|(lower|upper)case|(starts|ends)_with)$/;
const OPTIONS = {
  unrepresentable: 'any',
  // `meta` can replace any keyword, and zod does not check what it says.
  metadata: new WeakMap(),
  override({ zodSchema, jsonSchema }: { zodSchema: ZodSchema; jsonSchema: Fields }): void {
    const mended = mend(zodSchema, { ...jsonSchema });
    for (const keyword of Object.keys(jsonSchema)) Reflect.deleteProperty(jsonSchema, keyword);
    Object.assign(jsonSchema, mended);
  },
};

export function zod(schema: unknown): Library {
  const { major = 0, minor = 0 } = (schema as Partial<ZodSchema>)._zod?.version ?? {};
  return { options: OPTIONS, countsCodePoints: major > 4 || minor >= 7 };
}

function mend({ _zod: { def, bag } }: ZodSchema, json: Fields): Fields {
  // A format, such as `z.email()`, is its own first check.
  const checks = [...(def.check === undefined ? [] : [def]), ...(def.checks ?? []).map(({ _zod }) => _zod.def)];
  if (def.type === 'date' || def.type === 'bigint') return { type: def.type };
  if (def.type === 'custom') return instancesOf(bag.Class);
  if (def.type === 'literal' && def.values?.some((value) => typeof value === 'bigint' || value === undefined))
    return {};
  // The value of `catch` passes no check.
  if (def.type === 'catch') {
    const type = typeof json['default'];
    return type !== 'object' && type === typeOnly(json)['type'] ? { type } : {};
  }
  if (def.type === 'record' && def.mode === 'loose') return typeOnly(json);
  const lastChange = checks.findLastIndex(({ check }) => check === 'overwrite');
  const isUnchecked = (def.type === 'string' || def.type === 'number') && checks.slice(0, lastChange).every(isChange);
  if (lastChange >= 0 && !isUnchecked) return typeOnly(json);
  if (
    checks.some(({ pattern, format = '' }) => pattern !== undefined && (hasFlags(pattern) || !BY_PATTERN.test(format)))
  )
    return { ...json, pattern: undefined, allOf: undefined };
  return json;
}

function isChange({ check }: Check): boolean {
  return check === 'overwrite';
}
