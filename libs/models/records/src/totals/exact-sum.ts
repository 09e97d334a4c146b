/** Bound below which no two integers give the same number when they are divided by a power of ten. */
const UNITS_MAX = 1e15;
/** Powers of ten that the fast path tries. */
const SCALES = [1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8];
/** Powers of ten by their exponent. Those of numbers differ by less than 700. */
const powers: bigint[] = [];

/**
 * Adds numbers as the decimals that a record stores, so 0.1 + 0.2 is 0.3. Invariant `sums-round-once`: nothing is rounded before the
 * result, which therefore depends on no order, step or shard.
 *
 * The sum is `units / 10 ** places + digits * 10 ** exponent`. Counts and prices stay in the first part, which needs no bigint.
 */
export class ExactSum {
  private units = 0;
  private places = 0;
  private digits = 0n;
  private exponent = 0;
  /** Highest power of ten that a part of `digits` has reached. */
  private magnitude = 0;

  /** Approximate number of digits beyond those of the fast path. */
  get length(): number {
    return this.magnitude - this.exponent;
  }

  add(value: number): void {
    for (let places = this.places; places < SCALES.length; places++) {
      const scale = SCALES[places] as number;
      const units = Math.round(value * scale);
      if (Math.abs(units) >= UNITS_MAX) break;
      if (units / scale !== value) continue;
      if (places !== this.places || Math.abs(this.units) >= UNITS_MAX) this.carry();
      this.places = places;
      this.units += units;
      return;
    }
    this.addText(String(value));
  }

  /** Adds a decimal such as `-1.5e-7`. */
  addText(text: string): void {
    const e = text.indexOf('e');
    const end = e < 0 ? text.length : e;
    const exponent = e < 0 ? 0 : Number(text.slice(e + 1));
    const point = text.indexOf('.');
    this.magnitude = Math.max(this.magnitude, exponent + (point < 0 ? end : point));
    if (point < 0) this.addDigits(BigInt(text.slice(0, end)), exponent);
    else this.addDigits(BigInt(text.slice(0, point) + text.slice(point + 1, end)), exponent - (end - point - 1));
  }

  /** Returns all digits, in a form that `addText` and `Number` read. */
  text(): string {
    if (this.digits === 0n) return `${this.units}e${-this.places}`;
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

  private carry(): void {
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
