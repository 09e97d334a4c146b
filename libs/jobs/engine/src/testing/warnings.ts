/** Runs some work, and returns its result with the warnings that it has written to the job's log. */
export async function withWarnings<T>(work: () => Promise<T>): Promise<[result: T, warnings: string[]]> {
  const { write } = process.stderr;
  const warnings: string[] = [];
  process.stderr.write = (text: string | Uint8Array) => warnings.push(String(text)) > 0;
  try {
    return [await work(), warnings];
  } finally {
    process.stderr.write = write;
  }
}
