/** Default time limit. Must be shorter than the time limit of a test (`testTimeout` in `jest.preset.cjs`). */
const WITHIN_MS = 100_000;
const PAUSE_MS = 20;

/**
 * Polls until a condition holds.
 * @param what description of the condition, for the timeout error
 * @param fact function to poll; false or undefined means "not yet"
 * @returns the first successful result of `fact`
 * @throws {Error} on timeout, or if `fact` throws
 */
export async function eventually<T>(
  what: string,
  fact: () => T | Promise<T>,
  withinMs = WITHIN_MS,
): Promise<Exclude<T, false | undefined>> {
  const deadline = performance.now() + withinMs;
  for (;;) {
    const found = await fact();
    if (found !== false && found !== undefined) return found as Exclude<T, false | undefined>;
    if (performance.now() > deadline) throw new Error(`waited ${withinMs / 1_000} s for ${what}`);
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
}

/** Returns true if a promise is fulfilled, and false if it rejects. */
export function succeeds(attempt: Promise<unknown>): Promise<boolean> {
  return attempt.then(
    () => true,
    () => false,
  );
}
