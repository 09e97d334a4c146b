/** Returns a promise with its `resolve` and `reject` functions. Rejecting it never causes an unhandled rejection. */
export function deferred<T>(): PromiseWithResolvers<T> {
  const parts = Promise.withResolvers<T>();
  parts.promise.catch(() => undefined);
  return parts;
}
