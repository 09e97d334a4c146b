// Valibot gives a JSON Schema only within `toStandardJsonSchema` of @valibot/to-json-schema.
import { isRegExp } from 'node:util/types';
import type { Fields } from '@synod/records';
import { hasFlags, instancesOf, type Library, MAY_BE_UNDEFINED, typeOnly } from './library';

/** Schema or action. */
interface Part {
  readonly kind: string;
  readonly type: string;
  readonly requirement?: unknown;
  readonly default?: unknown;
  readonly class?: unknown;
  readonly pipe?: readonly Part[];
  readonly entries?: Readonly<Record<string, Part>>;
  readonly getter?: (input?: unknown) => Part;
}

const KEEPS_VALUE = /^(brand|flavor|readonly)$/;
const KEEPS_TYPE = /^(trim(_start|_end)?|to_(lower|upper)_case|normalize|(sort|filter|map)_items)$/;
const CONVERTS = /^to_(bigint|boolean|date|number|string)$/;
const OPTIONAL = /^(optional|exact_optional|nullish|undefinedable)$/;

export const VALIBOT: Library = {
  options: {
    errorMode: 'ignore',
    // `metadata` can replace any keyword.
    ignoreActions: ['metadata'],
    definitions: {},
    overrideSchema: ({
      valibotSchema,
      jsonSchema,
      errors,
    }: {
      valibotSchema: Part;
      jsonSchema: Fields;
      errors?: unknown;
    }) => mendSchema(valibotSchema, errors === undefined ? jsonSchema : typeOnly(jsonSchema)),
    overrideAction: ({ valibotAction, jsonSchema }: { valibotAction: Part; jsonSchema: Fields }) =>
      mendAction(valibotAction, jsonSchema),
  },
};

function mendSchema(schema: Part, json: Fields): Fields {
  const { type, entries, getter } = schema;
  if (type === 'date' || type === 'bigint') return { type };
  if (type === 'instance') return instancesOf(schema.class);
  if (entries !== undefined) return mendObject(schema, entries, json);
  // A getter with a parameter chooses its schema by the value.
  if (getter !== undefined) return getter.length > 0 || hasFallback(getter()) ? {} : json;
  if (Object.values(schema).flat().some(hasFallback)) return type === 'array' ? typeOnly(json) : {};
  if (!OPTIONAL.test(type)) return json;
  return { ...json, [MAY_BE_UNDEFINED]: schema.default === undefined || json['default'] === undefined };
}

function mendObject(schema: Part, entries: Readonly<Record<string, Part>>, json: Fields): Fields {
  const described = json['properties'] as Fields;
  const names = Object.keys(entries);
  const properties = Object.fromEntries(names.map((name) => [name, hasFallback(entries[name]) ? {} : described[name]]));
  const rest = Object.values(schema).some(hasFallback) ? true : json['additionalProperties'];
  // The output has each field with a default. The mark `MAY_BE_UNDEFINED` takes the optional ones off this list.
  return { ...json, properties, required: names, additionalProperties: schema.type === 'object' ? false : rest };
}

/** The value of a fallback passes no check. The converter does not show a fallback around a pipe, so the parent looks for it. */
function hasFallback(part: unknown): boolean {
  if (typeof part !== 'object' || part === null || (part as Part).kind !== 'schema') return false;
  return 'fallback' in part || (part as Part).pipe?.some(hasFallback) === true;
}

function mendAction({ kind, type, requirement }: Part, json: Fields): Fields {
  if (kind === 'transformation' && !KEEPS_VALUE.test(type)) {
    const converted = CONVERTS.exec(type)?.[1];
    if (converted !== undefined) return { type: converted };
    return KEEPS_TYPE.test(type) ? typeOnly(json) : {};
  }
  return isRegExp(requirement) && hasFlags(requirement) ? { ...json, pattern: undefined } : json;
}
