/** Runs `work` for each item, with at most `workerCount` calls at a time. After a failure, waits for the running calls and throws. */
export async function inWorkers<T>(
  items: IterableIterator<T>,
  workerCount: number,
  work: (item: T, hasFailed: () => boolean) => Promise<void>,
): Promise<void> {
  const failures: unknown[] = [];
  const hasFailed = (): boolean => failures.length > 0;
  const worker = async (): Promise<void> => {
    try {
      for (const item of items) {
        if (hasFailed()) return;
        await work(item, hasFailed);
      }
    } catch (error) {
      failures.push(error);
    }
  };
  await Promise.all(Array.from({ length: workerCount }, worker));
  if (hasFailed()) throw failures[0];
}
