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

/** Limits on the files that are requested but not yet consumed. One file is always allowed. */
const READ_AHEAD = { files: 64, bytes: 32 << 20 } as const;

/** Yields the result of `read` for each file, in order, while the next files are already being read. */
export async function* readAhead<File extends { readonly bytes: number }, Result>(
  files: Iterable<File>,
  read: (file: File) => Promise<Result>,
): AsyncGenerator<Result> {
  const pending: { readonly bytes: number; readonly result: Promise<Result> }[] = [];
  let pendingBytes = 0;
  const take = (): Promise<Result> => {
    const { bytes, result } = pending.shift()!;
    pendingBytes -= bytes;
    return result;
  };
  try {
    for (const file of files) {
      while (pending.length >= READ_AHEAD.files || (pending.length > 0 && pendingBytes + file.bytes > READ_AHEAD.bytes))
        yield await take();
      const result = read(file);
      // A failure is thrown when its turn comes.
      result.catch(() => undefined);
      pending.push({ bytes: file.bytes, result });
      pendingBytes += file.bytes;
    }
    while (pending.length > 0) yield await take();
  } finally {
    await Promise.allSettled(pending.map(({ result }) => result));
  }
}
