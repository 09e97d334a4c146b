import type { DisputedRow } from '@synod/messages';
import type { Key, TxnHandle } from '@synod/two-phase-commit';
import { keyText } from '../rows/key-text';
import type { SessionName } from '../rows/sessions';
import { RowKeys, ROWS } from '../rows/shard-rows';

/**
 * Unit that a dispute stops and a settlement releases: all rows of a key, of a session or of a transaction. The first character tells the
 * kind. Subjects are part of the disk format.
 */
export type Subject = string;

/** Subject of the rows that every request depends on: locks, and the shard's timestamps, span and drops. */
export const WHOLE_SHARD: Subject = '*';
/** Subject of the rows that no request reads. */
const UNUSED: Subject = '?';
const DEADLINE_BYTES = 8;

/** Keys of rows without a shard's prefix. Replicas compare rows by these keys, because their prefixes differ. */
export const IN_SHARD = new RowKeys(Buffer.alloc(0));

export function keySubject(key: Key): Subject {
  return `k${key}`;
}

/** Returns the user's key that a subject stands for, if any. */
export function keyOfSubject(subject: Subject): Key | undefined {
  return subject.startsWith('k') ? subject.slice(1) : undefined;
}

export function sessionSubject(session: SessionName): Subject {
  return meaningOf(IN_SHARD.session(session)).subject;
}

export function txnSubject(txn: TxnHandle): Subject {
  return meaningOf(IN_SHARD.txn(ROWS.ended, txn)).subject;
}

/** Returns the kind and the subject of a stored row, and the key under which an operator sees the row. */
export function meaningOf(row: Buffer): Pick<DisputedRow, 'kind' | 'key'> & { readonly subject: Subject } {
  const rest = row.subarray(1);
  const ofKey = (kind: DisputedRow['kind'], key: Buffer) => ({ kind, key, subject: keySubject(keyText(key)) });
  switch (row[0] ?? 0) {
    case ROWS.versions: {
      if (row.equals(IN_SHARD.versions.keys.drops)) return { kind: 'unknown', key: row, subject: WHOLE_SHARD };
      const place = IN_SHARD.versions.placeOf(row);
      if (place === undefined) break;
      return ofKey(({ newest: 'value', history: 'old-value', values: 'large-value' } as const)[place.table], place.key);
    }
    case ROWS.intents:
      return ofKey('intent', rest);
    case ROWS.deadlinesByKey:
      return ofKey('deadline', rest);
    case ROWS.keysByDeadline:
      return ofKey('deadline', rest.subarray(DEADLINE_BYTES));
    case ROWS.sessions:
      return { kind: 'session', key: row, subject: `s${keyText(rest)}` };
    case ROWS.ended:
    case ROWS.decisions:
      return { kind: 'transaction', key: row, subject: `t${keyText(rest)}` };
    case ROWS.prepared:
      return { kind: 'locks', key: row, subject: WHOLE_SHARD };
    case ROWS.watermarks:
    case ROWS.limits:
      return { kind: 'timestamps', key: row, subject: WHOLE_SHARD };
    case ROWS.span:
    case ROWS.journal:
      return { kind: 'unknown', key: row, subject: WHOLE_SHARD };
  }
  return { kind: 'unknown', key: row, subject: UNUSED };
}
