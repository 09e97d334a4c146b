/** Tracks a promise, so that a test can inspect its state and result synchronously. */
export function watch<T>(promise: Promise<T>): { done: boolean; value: T | undefined; error: unknown } {
  const seen: { done: boolean; value: T | undefined; error: unknown } = {
    done: false,
    value: undefined,
    error: undefined,
  };
  promise.then(
    (value) => Object.assign(seen, { done: true, value }),
    (error: unknown) => Object.assign(seen, { done: true, error }),
  );
  return seen;
}
