import { addToCounter, type CounterFault, type Expiry } from '@synod/messages';
import type { Change, Key } from '@synod/two-phase-commit';
import { keyBytes } from '../rows/key-text';
import { isExpiring, type Update, type Value, type Stored } from '../rows/row-codec';
import type { ShardRows } from '../rows/shard-rows';

/** Result of a vote that had no effect, because the transaction increments a key that is no counter. */
export interface BadIncrement {
  readonly kind: 'bad-increment';
  readonly key: Key;
  readonly fault: CounterFault;
}

/**
 * Replaces the increments among the changes of a vote with their sums. The sum stays right until the commit: the anchor writes it in the
 * same step, and another participant locks the key with an intent.
 */
export function evaluateIncrements(
  rows: ShardRows,
  changes: readonly Change<Update>[],
): Change<Stored>[] | BadIncrement {
  const evaluated: Change<Stored>[] = [];
  for (const change of changes) {
    if (change.kind !== 'put-intent' && change.kind !== 'put-version') {
      evaluated.push(change);
      continue;
    }
    const {
      change: value,
      ttlMs,
      deadline,
    }: Expiry & { change: Value | number } = isExpiring(change.value) ? change.value : { change: change.value };
    if (typeof value !== 'number') evaluated.push({ ...change, value: { value, ttlMs, deadline } });
    else {
      const before = rows.newest(keyBytes(change.key));
      const sum = addToCounter(before?.value, value);
      if (typeof sum === 'string') return { kind: 'bad-increment', key: change.key, fault: sum };
      const expiry = before?.deadline === undefined ? { ttlMs } : { deadline: before.deadline };
      evaluated.push({ ...change, value: { value: Buffer.from(String(sum), 'latin1'), ...expiry } });
    }
  }
  return evaluated;
}
