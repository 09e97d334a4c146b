// Reads a value of a known type from text. A text with two readings, or one that would be rounded, needs a flag.
import { VALUE_BYTES_MAX } from '@synod/messages';
import { fitsNumber, isDecimal, parseTime } from '@synod/records';
import { fieldError, type Literal } from './literal';

export interface ScalarRules {
  readonly allowRounding?: boolean | undefined;
  /** Whether a time without a zone is in UTC. */
  readonly utc?: boolean | undefined;
  /** Decimal sign; a point by default. With `unknown`, a text such as 1.234 is refused. */
  readonly decimal?: '.' | ',' | 'unknown' | undefined;
}

interface Scalar {
  readonly value: unknown;
  /** Loss or assumption that the report must name. */
  readonly remark?: string | undefined;
}

const SHOWN_CHARACTERS = 60;

/** @throws {SynodError} `invalid-argument` with the field, the text and the flag that helps */
export function readScalar(
  given: string,
  type: Exclude<Literal['type'], 'json'>,
  field: string,
  rules: ScalarRules,
): Scalar {
  const text = given.trim();
  switch (type) {
    case 'string':
      return { value: given };
    case 'integer':
      return { value: Number.isSafeInteger(Number(text)) ? Number(text) : bigintOf(text, field) };
    case 'number':
      return numberOf(text, field, rules);
    case 'bigint': {
      const digits = /^([+-]?\d+)(\.0+)?$/.exec(withPoint(text, field, rules))?.[1];
      if (digits === undefined) throw refusal(field, text, 'is no integer in plain digits');
      return { value: bigintOf(digits, field), remark: zerosRemark(text) };
    }
    case 'boolean':
      if (/^(true|t|yes|y|1)$/i.test(text)) return { value: true };
      if (/^(false|f|no|n|0)$/i.test(text)) return { value: false };
      throw refusal(field, text, 'is no boolean; write true or false');
    case 'date':
      return dateOf(text, field, rules);
    case 'bytes': {
      const bytes = Buffer.from(text, 'base64');
      if (bytes.toString('base64') !== text) throw refusal(field, text, 'is not base64');
      return { value: new Uint8Array(bytes) };
    }
  }
}

function bigintOf(digits: string, field: string): bigint {
  if (digits.length > VALUE_BYTES_MAX) throw refusal(field, digits, 'has more digits than a record holds');
  return BigInt(digits);
}

function numberOf(text: string, field: string, rules: ScalarRules): Scalar {
  const digits = withPoint(text, field, rules);
  if (!isDecimal(digits)) {
    const advice = /\d/.test(text)
      ? 'write it without units and thousands separators, and name a decimal comma with --decimal ,'
      : `name a text for missing values with --null, or keep it with --types ${field}:string`;
    throw refusal(field, text, `is no finite number; ${advice}`);
  }
  const value = Number(digits);
  if (fitsNumber(digits)) return { value, remark: zerosRemark(text) };
  if (rules.allowRounding === true && Number.isFinite(value)) return { value, remark: 'rounded' };
  const keep = `keep it with --types ${field}:${/^[+-]?\d+$/.test(text) ? 'bigint' : 'string'}`;
  const advice = Number.isFinite(value) ? `${keep}, or pass --allow-rounding` : keep;
  throw fieldError(field, `is ${value} as a number, but ${shown(text)} in the file; ${advice}`);
}

/** Returns the text of a number with a point as its decimal sign. */
function withPoint(text: string, field: string, { decimal }: ScalarRules): string {
  if (decimal === 'unknown' && /^[+-]?[1-9]\d{0,2}\.\d{3}$/.test(text))
    throw refusal(field, text, 'may have a point between thousands; name the decimal sign with --decimal');
  if (decimal !== ',') return text;
  if (/^[+-]?[1-9]\d{0,2}(\.\d{3})+(,\d*)?$|^[^.]*$/.test(text)) return text.replaceAll('.', '').replace(',', '.');
  throw refusal(field, text, 'has a point, although --decimal names the comma');
}

function zerosRemark(text: string): string | undefined {
  return /^[+-]?0\d/.test(text) ? 'without its leading zeros' : undefined;
}

function dateOf(text: string, field: string, { utc = false, allowRounding = false }: ScalarRules): Scalar {
  const time = parseTime(text);
  const keep = `keep it with --types ${field}:string`;
  if (time === undefined) throw refusal(field, text, `is no date such as 2030-01-31 or 2030-01-31T12:00:00Z; ${keep}`);
  if (time.lacksZone && !utc) throw refusal(field, text, `has no time zone; pass --utc if it is in UTC, or ${keep}`);
  if (time.isRounded && !allowRounding)
    throw refusal(field, text, `is finer than the milliseconds of a Date; ${keep}, or pass --allow-rounding`);
  return { value: time.date, remark: time.isRounded ? 'cut to milliseconds' : undefined };
}

function refusal(field: string, text: string, problem: string): Error {
  return fieldError(field, `is ${shown(text)}, which ${problem}`);
}

export function shown(text: string): string {
  return JSON.stringify(text.length > SHOWN_CHARACTERS ? `${text.slice(0, SHOWN_CHARACTERS)}…` : text);
}
