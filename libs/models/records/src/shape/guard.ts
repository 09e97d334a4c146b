import type { OpenCollection } from '../collection-reader';
import type { Definition } from '../definition';
import type { Draft } from '../draft';
import type { Fields } from '../record-json';

/**
 * Refuses a record from a writer that lacks the application's schema or `derive`.
 * @param _before stored state of the record
 */
export function checkShape(
  { layout, writer }: Pick<OpenCollection, 'layout' | 'writer'>,
  { shape, derives }: Definition,
  _draft: Draft,
  _before: Fields | undefined,
): void {
  if (writer?.isRaw === true || writer?.hasSchema === true) return;
  if (shape === 'unknown' || (derives && writer?.hasDerive !== true))
    throw layout.error('failed-precondition', 'this writer lacks its schema or derive', { reason: 'needs-raw' });
}
