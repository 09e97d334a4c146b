/** Acts as `Promise.all`, but rejects only when nothing runs any more. */
export async function allEnded<T>(work: readonly Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(work);
  return Promise.all(work);
}
