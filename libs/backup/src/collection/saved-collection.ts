import { collectionOf, isDefinitionKey, Namespace, PROGRESS_MARK } from '@synod/messages';
import { decodeDefinition, type Definition, type Layout, RECORDS } from '@synod/records';
import { SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { RowPage } from '../moment/moment-rows';

/** Checked rows of a backup at one moment. */
export interface RowSource {
  readonly timestamp: Timestamp;
  /** Yields each key once, in any order. May be called several times. */
  readonly pages: () => AsyncIterable<RowPage>;
}

/** Number of collections that an error names. */
const NAMES_MAX = 50;
const EARLIER = 'choose an earlier moment with --at, or an older backup';

/** Reports whether a key holds a record of the collection, or the progress of one of its migrations. */
export function isContent({ prefix }: Layout, key: Buffer): boolean {
  const mark = key.toString('latin1', prefix.length, prefix.length + 1);
  return (mark === RECORDS || mark === PROGRESS_MARK) && prefix.compare(key, 0, prefix.length) === 0;
}

/**
 * Returns the definition that a collection has in a backup.
 * @throws {SynodError} `not-found` with the names of the other collections in its namespace; `failed-precondition` if the backup has only a part of it
 */
export async function savedDefinition(source: RowSource, layout: Layout): Promise<Definition> {
  const { namespace, name } = Namespace.split(collectionOf(layout.prefix) as string);
  const others: string[] = [];
  for await (const { rows } of source.pages()) {
    for (const { key, value } of rows) {
      if (key.equals(layout.prefix)) return wholeDefinition(layout, value);
      if (!isDefinitionKey(key)) continue;
      const other = Namespace.split(collectionOf(key) as string);
      if (other.namespace.name === namespace.name) others.push(JSON.stringify(other.name));
    }
  }
  const more = others.length > NAMES_MAX ? ` and ${others.length - NAMES_MAX} more` : '';
  const names = others.length === 0 ? 'none' : others.sort().slice(0, NAMES_MAX).join(', ') + more;
  const where = namespace.isDefault ? '' : ` in the namespace ${namespace.name}`;
  throw new SynodError(
    'not-found',
    `the backup has no collection "${name}"${where} at that moment; it has ${names}. For a dropped collection, ${EARLIER}`,
  );
}

function wholeDefinition(layout: Layout, value: Buffer): Definition {
  const definition = decodeDefinition(layout.name, value);
  if (!definition.dropping && !definition.restoring) return definition;
  const state = definition.dropping ? 'dropped' : 'restored';
  throw layout.error(
    'failed-precondition',
    `it was being ${state} at that moment, so the backup may lack records; ${EARLIER}`,
  );
}
