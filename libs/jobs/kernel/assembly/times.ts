// Writes days and times as ISO 8601 text of a fixed width. The text of a year without four digits begins with the byte 0.
import { input, output } from './memory';

const DAY_SECONDS: i64 = 86400;
/** Days of the years 0 to 9999, counted from 1970-01-01. */
const FIRST_DAY = -719528;
const LAST_DAY = 2932896;

/** Formats the days in `input`, which have 32 bits each. */
export function formatDays(): void {
  let at = output.renew((input.size / 4) * 10);
  for (let from: usize = 0; from < input.size; from += 4, at += 10) writeDay(at, load<i32>(input.start + from));
}

/**
 * Formats the times in `input`, which have 64 bits each.
 * @param digits decimal digits of the unit below a second: 3, 6 or 9
 * @param width size of a text; with room for it, the text ends in `Z`
 */
export function formatTimes(digits: u32, width: u32): void {
  const perSecond: i64 = digits == 3 ? 1000 : digits == 6 ? 1000000 : 1000000000;
  let at = output.renew((input.size / 8) * width);
  for (let from: usize = 0; from < input.size; from += 8, at += width) {
    const units = load<i64>(input.start + from);
    const seconds = floorDivide(units, perSecond);
    const day = floorDivide(seconds, DAY_SECONDS);
    const clock = u32(seconds - day * DAY_SECONDS);
    writeDay(at, day);
    writeField(at + 10, 0x54, clock / 3600);
    writeField(at + 13, 0x3a, (clock / 60) % 60);
    writeField(at + 16, 0x3a, clock % 60);
    store<u8>(at + 19, 0x2e);
    store<u8>(at + width - 1, 0x5a);
    let fraction = u32(units - seconds * perSecond);
    for (let end = digits; end > 0; end -= 3, fraction /= 1000)
      writeField(at + 17 + end, 0x30 + (fraction % 1000) / 100, fraction % 100);
  }
}

function floorDivide(a: i64, b: i64): i64 {
  return a < 0 ? (a + 1) / b - 1 : a / b;
}

/** Source: Hinnant, "chrono-Compatible Low-Level Date Algorithms". Years begin in March, and an era has 400 years. */
function writeDay(at: usize, day: i64): void {
  if (day < FIRST_DAY || day > LAST_DAY) return store<u8>(at, 0);
  // One more era keeps the first months of the year 0 positive.
  const shifted = u32(day + 719468 + 146097);
  const ofEra = shifted % 146097;
  const years = (ofEra - ofEra / 1460 + ofEra / 36524 - ofEra / 146096) / 365;
  const ofYear = ofEra - 365 * years - years / 4 + years / 100;
  const months = (5 * ofYear + 2) / 153;
  const year = years + (shifted / 146097) * 400 - 400 + u32(months >= 10);
  writePair(at, year / 100);
  writePair(at + 2, year % 100);
  writeField(at + 4, 0x2d, select<u32>(months + 3, months - 9, months < 10));
  writeField(at + 7, 0x2d, ofYear - (153 * months + 2) / 5 + 1);
}

/** Writes a character and two digits. */
function writeField(at: usize, character: u32, number: u32): void {
  store<u8>(at, character);
  writePair(at + 1, number);
}

function writePair(at: usize, number: u32): void {
  const tens = number / 10;
  store<u16>(at, 0x3030 + tens + ((number - 10 * tens) << 8));
}
