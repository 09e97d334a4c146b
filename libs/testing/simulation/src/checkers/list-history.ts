import type { Operation } from './history';

/** Transaction step that reads a list or appends a value to it. No value is appended to a list twice. */
export type ListStep =
  | { readonly f: 'append'; readonly key: string; readonly value: number }
  /** Read of a list. `list` includes the transaction's own appends. */
  | { readonly f: 'read'; readonly key: string; readonly list: readonly number[] };

/**
 * List-append transaction, with its reads and appends in `output`. The checker trusts the reads only if the transaction definitely
 * committed.
 */
export type ListOperation = Operation<unknown, readonly ListStep[]>;

/** Returns a transaction's read results, with its own appends removed. */
export function externalReads(
  steps: readonly ListStep[],
): { readonly key: string; readonly list: readonly number[] }[] {
  const own = new Map<string, number>();
  const reads: { key: string; list: readonly number[] }[] = [];
  for (const step of steps) {
    const count = own.get(step.key) ?? 0;
    if (step.f === 'append') own.set(step.key, count + 1);
    else reads.push({ key: step.key, list: step.list.slice(0, Math.max(0, step.list.length - count)) });
  }
  return reads;
}
