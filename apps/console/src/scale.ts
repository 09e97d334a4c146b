/** Vertical axis of a chart. */
export interface Scale {
  /** Values of the grid lines, from the bottom to the top, at equal distances. */
  readonly ticks: readonly number[];
  /** Returns the height of a value, from 0 to 1. */
  readonly share: (value: number) => number;
}

/** Maximum number of spaces between the grid lines of a logarithmic axis. */
const SPACES_MAX = 4;
/** Lowest value on a logarithmic axis: 10 µs, for latencies in milliseconds. */
const LOWEST = 0.01;

/** Returns an axis from zero to a round number. */
export function linearScale(values: readonly number[]): Scale {
  const half = Math.max(2, ...values) / 2;
  const power = 10 ** Math.floor(Math.log10(half));
  const step = power * ([1, 2, 3, 4, 5, 10].find((each) => each * power >= half) ?? 10);
  return { ticks: [0, step, 2 * step], share: (value) => value / (2 * step) };
}

/** Returns an axis from zero to a power of two. */
export function bytesScale(values: readonly number[]): Scale {
  const top = 2 ** Math.ceil(Math.log2(Math.max(2, ...values)));
  return { ticks: [0, top / 2, top], share: (value) => value / top };
}

/** Returns an axis between two powers of ten. A median of 1 ms thus stays readable beside a stall of 1 s. */
export function logarithmicScale(values: readonly number[]): Scale {
  const powerOf = (value: number): number => Math.log10(Math.max(LOWEST, value));
  const powers = values.length === 0 ? [0, 2] : values.map(powerOf);
  const low = Math.floor(Math.min(...powers));
  const decades = Math.max(1, Math.ceil(Math.max(...powers)) - low);
  const step = Math.ceil(decades / SPACES_MAX);
  const spaces = Math.ceil(decades / step);
  return {
    ticks: Array.from({ length: spaces + 1 }, (_, index) => 10 ** (low + index * step)),
    share: (value) => (powerOf(value) - low) / (spaces * step),
  };
}
