/** Bound below which no two integers give the same number when they are divided by a power of ten. */
const UNITS_MAX = 1e15;
/** Powers of ten that the fast path tries. */
const SCALES = [1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8];
/** Number of digits that a number prints at most, and of those in its upper half. */
const DIGITS = { all: 17, upper: 8 } as const;
/** Number of exponents whose halves are kept apart. */
const HALVES_MAX = 16;
const ZERO = 0x30;
/** Powers of ten by their exponent. Those of numbers differ by less than 700. */
const powers: bigint[] = [];

/**
 * Adds numbers as the decimals that a record stores, so 0.1 + 0.2 is 0.3. Invariant `sums-round-once`: nothing is rounded before the
 * result, which therefore depends on no order, step or shard.
 *
 * The sum has three parts. Counts and prices go into `units / 10 ** places`, and other numbers into `halves`. Both are carried into
 * `digits * 10 ** exponent` before they could lose a digit. So adding a number rarely needs a bigint.
 */
export class ExactSum {
  private units = 0;
  private places = 0;
  /** Sums of the upper and the lower digits of numbers, by the exponent of their 17th digit. */
  private halves: Map<number, [upper: number, lower: number]> | undefined;
  private digits = 0n;
  private exponent = 0;
  /** Highest and lowest power of ten in the parts other than `units`. */
  private magnitude = 0;
  private lowest = 0;

  /** Approximate size beyond that of the fast path. */
  get length(): number {
    return this.magnitude - this.lowest + 32 * (this.halves?.size ?? 0);
  }

  add(value: number): void {
    for (let places = this.places; places < SCALES.length; places++) {
      const scale = SCALES[places] as number;
      const units = Math.round(value * scale);
      if (Math.abs(units) >= UNITS_MAX) break;
      if (units / scale !== value) continue;
      return this.addSmall(units, places);
    }
    this.addLong(value);
  }

  /** Adds `units / 10 ** places`. */
  addUnits(units: number | bigint, places: number): void {
    if (typeof units === 'number' && Math.abs(units) < UNITS_MAX) this.addSmall(units, places);
    else this.addDigits(BigInt(units), -places);
  }

  /** Adds an integer, or the `text` of another sum. */
  addText(text: string): void {
    const [digits = '', power = 0] = text.split('e');
    this.reach(Number(power), digits.length);
    this.addDigits(BigInt(digits), Number(power));
  }

  /** Returns all digits, in a form that `addText` and `Number` read. */
  text(): string {
    if (this.digits === 0n && this.halves === undefined) return `${this.units}e${-this.places}`;
    this.carry();
    return `${this.digits}e${this.exponent}`;
  }

  /** Returns the number that is nearest to the exact quotient. */
  dividedBy(count: number): number {
    this.carry();
    const divisor = BigInt(count);
    for (let places = 32; ; places *= 2) {
      const dividend = this.digits * 10n ** BigInt(places);
      const quotient = dividend / divisor;
      const rounded = (digits: bigint): number => Number(`${digits}e${this.exponent - places}`);
      // The exact quotient lies between these two neighbours. If they round differently, it needs more places.
      const beyond = quotient + BigInt(Math.sign(Number(dividend % divisor)));
      if (rounded(quotient) === rounded(beyond)) return rounded(quotient);
    }
  }

  private addSmall(units: number, places: number): void {
    if (places !== this.places || Math.abs(this.units) >= UNITS_MAX) this.carry();
    this.places = places;
    this.units += units;
  }

  private addLong(value: number): void {
    const text = Math.abs(value).toExponential();
    const end = text.indexOf('e');
    let upper = text.charCodeAt(0) - ZERO;
    let lower = 0;
    // The point lies after the first digit.
    for (let at = 2; at <= DIGITS.all; at++) {
      const digit = at < end ? text.charCodeAt(at) - ZERO : 0;
      if (at <= DIGITS.upper) upper = 10 * upper + digit;
      else lower = 10 * lower + digit;
    }
    let power = 0;
    for (let at = end + 2; at < text.length; at++) power = 10 * power + text.charCodeAt(at) - ZERO;
    const exponent = (text[end + 1] === '-' ? -power : power) - (DIGITS.all - 1);
    const halves = (this.halves ??= new Map<number, [number, number]>());
    let sums = halves.get(exponent);
    if (sums === undefined) {
      halves.set(exponent, (sums = [0, 0]));
      this.reach(exponent, DIGITS.all);
    }
    sums[0] += Math.sign(value) * upper;
    sums[1] += Math.sign(value) * lower;
    if (halves.size > HALVES_MAX || Math.abs(sums[0]) + Math.abs(sums[1]) >= UNITS_MAX) this.carry();
  }

  private reach(exponent: number, digitCount: number): void {
    this.lowest = Math.min(this.lowest, exponent);
    this.magnitude = Math.max(this.magnitude, exponent + digitCount);
  }

  private carry(): void {
    for (const [exponent, [upper, lower]] of this.halves ?? [])
      this.addDigits(BigInt(upper) * powerOfTen(DIGITS.all - DIGITS.upper) + BigInt(lower), exponent);
    this.halves = undefined;
    if (this.units !== 0) this.addDigits(BigInt(this.units), -this.places);
    this.units = 0;
  }

  private addDigits(digits: bigint, exponent: number): void {
    if (exponent < this.exponent) {
      this.digits *= powerOfTen(this.exponent - exponent);
      this.exponent = exponent;
    }
    this.digits += exponent === this.exponent ? digits : digits * powerOfTen(exponent - this.exponent);
  }
}

function powerOfTen(exponent: number): bigint {
  return (powers[exponent] ??= 10n ** BigInt(exponent));
}
