// Reads the type of a leaf from its physical type and its annotation. Source: the Apache Parquet format, `LogicalTypes.md`.
import type { SchemaElement } from 'hyparquet' with { 'resolution-mode': 'import' };

/** Meaning of the values of a leaf, whichever form its annotation has. */
export type Meaning =
  | { readonly kind: 'boolean' | 'text' | 'json' | 'uuid' | 'geometry' | 'bytes' | 'day' | 'null' }
  | { readonly kind: 'integer'; readonly bits: number; readonly isSigned: boolean }
  | { readonly kind: 'float'; readonly bits: number }
  | { readonly kind: 'decimal'; readonly precision: number; readonly scale: number }
  | TimeMeaning;

export interface TimeMeaning {
  readonly kind: 'instant' | 'local time' | 'time of day';
  /** Decimal digits of the unit below a second. */
  readonly digits: 3 | 6 | 9;
}

const DIGITS = { MILLIS: 3, MICROS: 6, NANOS: 9 } as const;

/** Returns the annotation of a field, in its older or its newer form. */
export function kindOf({ converted_type, logical_type }: SchemaElement): string | undefined {
  return converted_type ?? logical_type?.type;
}

export function meaningOf(element: SchemaElement): Meaning {
  const { type, logical_type: logical } = element;
  if (logical?.type === 'DECIMAL' || element.converted_type === 'DECIMAL') {
    const { precision = Infinity, scale = 0 } = logical?.type === 'DECIMAL' ? logical : element;
    return { kind: 'decimal', precision, scale };
  }
  if (logical?.type === 'NULL') return { kind: 'null' };
  if (type === 'BOOLEAN') return { kind: 'boolean' };
  if (type === 'FLOAT' || type === 'DOUBLE') return { kind: 'float', bits: type === 'FLOAT' ? 32 : 64 };
  if (type === 'INT96') return { kind: 'instant', digits: 9 };
  if (type === 'INT32' && kindOf(element) === 'DATE') return { kind: 'day' };
  return type === 'INT32' || type === 'INT64'
    ? (timeMeaning(element) ?? integerMeaning(element))
    : bytesMeaning(element);
}

/** The older annotation of a timestamp always means an instant. */
function timeMeaning({
  converted_type: converted = 'INT_64',
  logical_type: logical,
}: SchemaElement): Meaning | undefined {
  const newer = logical?.type === 'TIMESTAMP' || logical?.type === 'TIME' ? logical : undefined;
  const [type, unit] = newer ? [newer.type, newer.unit] : converted.split('_');
  const digits = DIGITS[unit as keyof typeof DIGITS];
  if (type === 'TIMESTAMP') return { kind: newer?.isAdjustedToUTC === false ? 'local time' : 'instant', digits };
  return type === 'TIME' ? { kind: 'time of day', digits } : undefined;
}

function integerMeaning({ type, converted_type: converted, logical_type: logical }: SchemaElement): Meaning {
  if (logical?.type === 'INTEGER') return { kind: 'integer', bits: logical.bitWidth, isSigned: logical.isSigned };
  const [, sign, bits] = /^(U?)INT_?(\d+)$/.exec(converted ?? '') ?? /^()INT(\d+)$/.exec(type!)!;
  return { kind: 'integer', bits: Number(bits), isSigned: sign === '' };
}

function bytesMeaning(element: SchemaElement): Meaning {
  const kind = kindOf(element);
  if (kind === 'UTF8' || kind === 'STRING' || kind === 'ENUM') return { kind: 'text' };
  if (kind === 'JSON') return { kind: 'json' };
  if (kind === 'UUID') return { kind: 'uuid' };
  if (kind === 'FLOAT16') return { kind: 'float', bits: 16 };
  return { kind: kind === 'GEOMETRY' || kind === 'GEOGRAPHY' ? 'geometry' : 'bytes' };
}
