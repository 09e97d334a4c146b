/**
 * Returns a promise that rejects with a caught error. A function on the path of a request uses it instead of being `async`, which would wrap
 * the promise of its result in two more.
 */
export function rejection(error: unknown): Promise<never> {
  return new Promise(() => {
    throw error;
  });
}
