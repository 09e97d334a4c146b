import { InvalidArgumentError } from 'commander';

type Units = readonly (readonly [name: string, factor: number])[];

const DURATIONS_MS: Units = Object.entries({ d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000, ms: 1 });
const BINARY_SIZES: Units = Object.entries({ TiB: 2 ** 40, GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10, B: 1 });
const DECIMAL_SIZES: Units = Object.entries({ GB: 1e9, MB: 1e6, kB: 1e3 });

/** Converts an argument such as `10m` or `1h30m` to milliseconds. */
export function parseDuration(text: string): number {
  return parse(text, DURATIONS_MS, 'expected a duration such as 500ms, 30s, 10m or 1h30m');
}

/** Converts an argument such as `32MiB` or `1.5GB` to bytes. */
export function parseSize(text: string): number {
  return parse(text, [...BINARY_SIZES, ...DECIMAL_SIZES], 'expected a size such as 500kB, 32MiB or 1GB');
}

/** Converts an argument of decimal digits to a number. */
export function parseCount(text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw new InvalidArgumentError('expected a whole number');
  return Number(text);
}

/** Formats whole milliseconds exactly, for example as `1m30s`. */
export function durationText(ms: number): string {
  let [text, rest] = ['', ms];
  for (const [name, factor] of DURATIONS_MS) {
    if (rest >= factor) text += `${Math.floor(rest / factor)}${name}`;
    rest %= factor;
  }
  return text === '' ? '0s' : text;
}

/** Formats an estimate, rounded up to seconds, or from ten minutes on to minutes. */
export function roughDurationText(ms: number): string {
  const stepMs = ms < 600_000 ? 1_000 : 60_000;
  return durationText(Math.ceil(ms / stepMs) * stepMs);
}

/** Formats bytes with at most one decimal, for example as `1.5 MiB`. */
export function sizeText(bytes: number): string {
  const [name, factor] = BINARY_SIZES.find(([, each]) => bytes >= each) ?? ['B', 1];
  return `${Number((bytes / factor).toFixed(1))} ${name}`;
}

/** Formats a count with its noun, for example as `1 shard` or `2 shards`. */
export function countText(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

function parse(text: string, units: Units, expectation: string): number {
  let [sum, length] = [0, 0];
  for (const [part, amount, unit] of text.toLowerCase().matchAll(/(\d+(?:\.\d+)?) ?([a-z]+)/gy)) {
    sum += Math.round(Number(amount) * (units.find(([name]) => name.toLowerCase() === unit)?.[1] ?? NaN));
    length += part.length;
  }
  if (length === 0 || length < text.length || !Number.isSafeInteger(sum)) throw new InvalidArgumentError(expectation);
  return sum;
}
