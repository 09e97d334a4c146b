// The flags and the advice of an import, around the converter of cells. A text with two readings, or one that would be rounded, needs a flag.
import { converterOf } from '@synod/engine';
import { VALUE_BYTES_MAX } from '@synod/messages';
import { isDecimal, parseTime } from '@synod/records';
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
      return { value: converterOf('integer').convert(text) ?? bigintOf(text, text, field) };
    case 'number':
      return numberOf(text, field, rules);
    case 'bigint':
      return { value: bigintOf(withPoint(text, field, rules), text, field), remark: zerosRemark(text) };
    case 'boolean':
      return {
        value: converterOf('boolean').convert(text) ?? refuse(field, text, 'is no boolean; write true or false'),
      };
    case 'date':
      return dateOf(text, field, rules);
    case 'bytes':
      return { value: converterOf('binary').convert(text) ?? refuse(field, text, 'is not base64') };
  }
}

function bigintOf(digits: string, text: string, field: string): bigint {
  if (digits.length > VALUE_BYTES_MAX) refuse(field, text, 'has more digits than a record holds');
  return converterOf('bigint').convert(digits) ?? refuse(field, text, 'is no integer in plain digits');
}

function numberOf(text: string, field: string, rules: ScalarRules): Scalar {
  const digits = withPoint(text, field, rules);
  const exact = converterOf('number').convert(digits);
  if (exact !== undefined) return { value: exact, remark: zerosRemark(text) };
  if (!isDecimal(digits)) {
    const advice = /\d/.test(text)
      ? 'write it without units and thousands separators, and name a decimal comma with --decimal ,'
      : `name a text for missing values with --null, or keep it with --types ${field}:string`;
    refuse(field, text, `is no finite number; ${advice}`);
  }
  const value = Number(digits);
  if (rules.allowRounding === true && Number.isFinite(value)) return { value, remark: 'rounded' };
  const keep = `keep it with --types ${field}:${/^[+-]?\d+$/.test(text) ? 'bigint' : 'string'}`;
  const advice = Number.isFinite(value) ? `${keep}, or pass --allow-rounding` : keep;
  throw fieldError(field, `is ${value} as a number, but ${shown(text)} in the file; ${advice}`);
}

/** Returns the text of a number with a point as its decimal sign. */
function withPoint(text: string, field: string, { decimal }: ScalarRules): string {
  if (decimal === 'unknown' && /^[+-]?[1-9]\d{0,2}\.\d{3}$/.test(text))
    refuse(field, text, 'may have a point between thousands; name the decimal sign with --decimal');
  if (decimal !== ',') return text;
  if (/^[+-]?[1-9]\d{0,2}(\.\d{3})+(,\d*)?$|^[^.]*$/.test(text)) return text.replaceAll('.', '').replace(',', '.');
  refuse(field, text, 'has a point, although --decimal names the comma');
}

function zerosRemark(text: string): string | undefined {
  return /^[+-]?0\d/.test(text) ? 'without its leading zeros' : undefined;
}

function dateOf(text: string, field: string, { utc = false, allowRounding = false }: ScalarRules): Scalar {
  const exact = converterOf(utc ? 'utc-timestamp' : 'timestamp').convert(text);
  if (exact !== undefined) return { value: exact };
  const time = parseTime(text);
  const keep = `keep it with --types ${field}:string`;
  if (time === undefined) refuse(field, text, `is no date such as 2030-01-31 or 2030-01-31T12:00:00Z; ${keep}`);
  if (time.lacksZone && !utc) refuse(field, text, `has no time zone; pass --utc if it is in UTC, or ${keep}`);
  if (!allowRounding)
    refuse(field, text, `is finer than the milliseconds of a Date; ${keep}, or pass --allow-rounding`);
  return { value: time.date, remark: 'cut to milliseconds' };
}

function refuse(field: string, text: string, problem: string): never {
  throw fieldError(field, `is ${shown(text)}, which ${problem}`);
}

export function shown(text: string): string {
  return JSON.stringify(text.length > SHOWN_CHARACTERS ? `${text.slice(0, SHOWN_CHARACTERS)}…` : text);
}
