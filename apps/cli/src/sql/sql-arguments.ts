import { Decimal } from '@synod/engine';
import { isPlain, lossIn } from '@synod/records';
import { UsageError } from '@synod/service-kit';

/** Argument of a pipeline's `read`. It may have further options, which the engine checks. */
export type TableInput = { readonly collection: string } | { readonly store: string } | { readonly files: string[] };
export type Value = string | number | bigint | Decimal | boolean | null;

/** Argument of a pipeline's `write`. */
export type QueryOutput =
  | { readonly collection: string; readonly dropFields?: true; readonly raw?: true }
  | { readonly store: string }
  | FolderOutput;

interface FolderOutput {
  readonly folder: string;
  readonly format: 'jsonl' | 'csv' | 'parquet' | 'text';
  readonly partitionBy?: readonly string[];
  readonly escapeFormulas?: false;
}

const NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/;
const PLACES = ['files', 'collection', 'store'];

/** Parses the values of `--table` and of `--read`. A table that is named again gets further files. */
export function tablesOf(texts: readonly string[], readings: readonly string[] = []): Map<string, TableInput> {
  if (texts.length === 0) throw new UsageError('the query has no table; add --table COLLECTION or --table NAME=FILES');
  const tables = new Map<string, TableInput>();
  for (const text of texts) {
    const [, name = text, place = `collection:${text}`] = /^([^=]*)=(.*)$/s.exec(text) ?? [];
    if (!/^[^/*]+$/.test(name) || place === '' || (name === text && /\.(csv|tsv|jsonl?|parquet|gz)$/i.test(name)))
      throw new UsageError(`--table ${text} needs a name and a place, as in --table orders='data/*.csv'`);
    const input = placeOf(place) ?? { files: [place] };
    const earlier = tables.get(name);
    if (earlier === undefined) tables.set(name, input);
    else if ('files' in earlier && 'files' in input) earlier.files.push(place);
    else throw new UsageError(`--table names ${name} twice`);
  }
  for (const text of readings) addReading(tables, text);
  return tables;
}

/** Adds the options of one `--read` to its table. */
function addReading(tables: Map<string, TableInput>, text: string): void {
  const [, name = '', json = ''] = /^([^=]*)=(.*)$/s.exec(text) ?? [];
  const options = objectIn(json);
  if (options === undefined)
    throw new UsageError(`--read ${text} needs a table and a JSON object, as in --read orders='{"delimiter":";"}'`);
  const loss = lossIn(json);
  if (loss !== undefined) throw new UsageError(`in --read ${name}, ${loss}`);
  const table = tables.get(name);
  if (table === undefined) throw new UsageError(`--read names ${name}, but no --table does`);
  for (const option of Object.keys(options)) {
    if (PLACES.includes(option)) throw new UsageError(`--read ${name} cannot set ${option}; --table names the place`);
    if (Object.hasOwn(table, option)) throw new UsageError(`--read sets ${option} of ${name} twice`);
  }
  tables.set(name, { ...table, ...options });
}

function objectIn(json: string): object | undefined {
  try {
    const value: unknown = JSON.parse(json);
    return isPlain(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

/** Returns the collection or the prefix that a text names; undefined for a path. */
export function placeOf(text: string): { collection: string } | { store: string } | undefined {
  const [, kind, name = ''] = /^(collection|store):(.*)$/s.exec(text) ?? [];
  if (kind === undefined) return undefined;
  return kind === 'store' ? { store: name } : { collection: name };
}

/**
 * Parses the values of `--param`. A number, `true`, `false`, `null` and text in double quotes are read as JSON. All else is text.
 * A number without an exponent keeps all its digits.
 */
export function valuesOf(texts: readonly string[]): Map<string, Value> {
  const values = new Map<string, Value>();
  for (const text of texts) {
    const [, name, value = ''] = /^([\p{L}\p{N}_]+)=(.*)$/su.exec(text) ?? [];
    if (name === undefined) throw new UsageError(`--param ${text} is not NAME=VALUE; the query writes it as $NAME`);
    if (values.has(name)) throw new UsageError(`--param names ${name} twice`);
    values.set(name, valueOf(name, value));
  }
  return values;
}

function valueOf(name: string, text: string): Value {
  const isNumber = NUMBER.test(text);
  if (isNumber && /^-?\d+$/.test(text)) return BigInt(text);
  if (isNumber && !/e/i.test(text)) return Decimal.from(text);
  if (isNumber && Number.isFinite(Number(text)) && lossIn(text) !== undefined)
    throw new UsageError(
      `--param ${name}=${text} has too many digits; write ${name}='"${text}"', and cast it in the query`,
    );
  if (!isNumber && !/^(true|false|null|".*")$/s.test(text)) return text;
  try {
    const value = JSON.parse(text) as Value;
    if (!isNumber || Number.isFinite(value)) return value;
  } catch {
    // The error below covers this case too.
  }
  throw new UsageError(`--param ${name}=${text} is no valid JSON; for text, write ${name}='${JSON.stringify(text)}'`);
}
