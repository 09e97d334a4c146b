import { SynodError } from '@synod/runtime';

/** Turns the faults of a store's files into errors that name the folder. */
export class Faults {
  constructor(
    private readonly location: string,
    private readonly onCorruption: (corruption: SynodError) => void,
  ) {}

  /** Reports damaged data to the store's owner, and returns the error to throw. */
  corrupt(finding: string): SynodError {
    const corruption = new SynodError('corrupt', `store: ${this.location}: ${finding}`);
    this.onCorruption(corruption);
    return corruption;
  }

  /** Converts an error of the operating system into a `SynodError`. */
  explain(error: unknown): SynodError {
    if (error instanceof SynodError) return error;
    const message = (error as Error | undefined)?.message ?? String(error);
    const advice = `check the disk of ${this.location} and its free space, then start the node again`;
    return new SynodError('unavailable', `${message}; ${advice}`, { cause: error });
  }
}

export function isMissing(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'ENOENT';
}
