import type { SeedFault } from '../seed-result';

/** Result of a hunt. `how` explains how the planted bug was found, or why the hunt failed. */
export type Verdict =
  | { readonly caught: true; readonly how: string; readonly by: SeedFault['by'] | 'test' }
  | { readonly caught: false; readonly how: string };

export function missed(how: string): Verdict {
  return { caught: false, how };
}
