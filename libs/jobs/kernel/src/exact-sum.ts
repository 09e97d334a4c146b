/** Returns the sum of numbers. A whole sum that is no safe integer and lies within `±bound` is a bigint; any other sum is rounded once. */
export function exactTotal(numbers: readonly number[], bound: number): number | bigint {
  const rounded = numbers.length === 2 ? numbers[0]! + numbers[1]! : exactSum(numbers);
  if (Math.abs(rounded) <= Number.MAX_SAFE_INTEGER || Math.abs(rounded) >= bound) return rounded;
  const rest = [...numbers];
  let total = 0n;
  for (let part = rounded; part !== 0; part = exactSum(rest)) {
    if (!Number.isInteger(part)) return rounded;
    total += BigInt(part);
    rest.push(-part);
  }
  return total;
}

/**
 * Adds numbers exactly, and rounds only the total. The result does not depend on the order of the numbers.
 * Source: Shewchuk, "Adaptive Precision Floating-Point Arithmetic", 1997, §2.4; the final rounding follows Python's `math.fsum`.
 */
function exactSum(numbers: readonly number[]): number {
  // The terms ascend in magnitude, and their bits do not overlap.
  const terms: number[] = [];
  for (let carry of numbers) {
    let kept = 0;
    for (const term of terms) {
      const error = roundingError(carry, term);
      if (error !== 0) terms[kept++] = error;
      carry += term;
    }
    terms.length = kept;
    terms.push(carry);
  }
  let total = 0;
  let error = 0;
  while (error === 0 && terms.length > 0) {
    const term = terms.pop()!;
    error = roundingError(total, term);
    total += term;
  }
  // If the last addition was a tie between two floats, the remaining terms decide the direction.
  const wasTie = total + 2 * error - total === 2 * error;
  return wasTie && Math.sign(error) === Math.sign(terms.at(-1) ?? 0) ? total + 2 * error : total;
}

function roundingError(a: number, b: number): number {
  const absorbed = a + b - a;
  return a - (a + b - absorbed) + (b - absorbed);
}
