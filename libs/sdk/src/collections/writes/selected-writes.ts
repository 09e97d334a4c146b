import type { Row } from '@synod/messages';
import { isPlain, packed, recordOf } from '@synod/records';
import { fieldText } from '../../schema/paths';
import type { Context } from '../context';
import { type DerivedDraft, droppingError } from './derive';
import { lostFields } from './erasures';

/**
 * Refuses a write that would erase the fields that a query with `select` has left out.
 * @param source `put` also refuses a copy with just the selected fields. The function of an update is the way to remove fields, so there only
 * the result itself counts.
 */
export function refuseSelected(
  context: Context,
  source: 'put' | 'function',
  record: unknown,
  row: Row | undefined,
  draft: DerivedDraft,
): void {
  const { selected, declared } = context;
  if (selected.isEmpty || row === undefined || !isPlain(record)) return;
  const id = packed(row.key);
  const marked = selected.markedIn(record, id);
  const recent = source === 'put' ? selected.recentOf(id) : [];
  if (marked.length === 0 && recent.length === 0) return;
  const stored = recordOf(row);
  const hasJust = (select: readonly string[]): boolean =>
    Object.keys(record).every((name) => select.includes(name) || declared.key.includes(name)) &&
    select.every((name) => Object.hasOwn(record, name) || !Object.hasOwn(stored, name));
  const selects = [...marked, ...recent.filter(hasJust)];
  const lost = lostFields(stored, record, draft).find((name) => selects.some((select) => !select.includes(name)));
  if (lost === undefined) return;
  throw droppingError(
    context,
    [lost],
    `the record has the fields of a query with select, so ${fieldText([lost])} would be lost: pass the changed fields to update; ` +
      'to remove a field, let the function of update return its argument without it; to replace the record, call upsert(key, () => record)',
  );
}
