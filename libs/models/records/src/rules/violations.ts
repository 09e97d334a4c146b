// Finds the stored records that break a new rule. It reads one snapshot from after the rule has begun to bind writers. No later write can
// break the rule, so a snapshot without such records proves it for all time, and the search needs neither locks nor a progress row.
import type { Row } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import type { Definition } from '../definition';
import { type Layout, recordOf, RECORDS } from '../layout';
import type { RowView, SnapshotRows } from '../row-view';
import { rowsUnder } from '../rows-under';
import { meetsCheck } from './checks';
import { keyEntryOf, parentPlace, unfitField } from './references';
import type { Check, Reference } from '../rule';

/** Number of keys that an error names. */
const KEYS_NAMED = 10;

/** Returns those of some records that break a rule. */
export type RuleTest = (view: RowView, rows: readonly Row[]) => Row[] | Promise<Row[]>;

export function testOf(layout: Layout, { checks = [] }: Definition, rule: Check | Reference): RuleTest {
  if ('condition' in rule) return (_view, rows) => rows.filter((row) => !meetsCheck(checks, rule, recordOf(row)));
  return async (view, rows) => {
    const parents = rows.map((row) => parentKeyOf(layout, rule, row));
    const keys = parents.filter((parent) => typeof parent !== 'string');
    const found = await view.read(keys);
    const missing = new Set(keys.filter((_, at) => found[at] === undefined));
    return rows.filter((_, at) => parents[at] === 'impossible' || missing.has(parents[at] as Buffer));
  };
}

function parentKeyOf(layout: Layout, reference: Reference, row: Row): Buffer | 'none' | 'impossible' {
  const record = recordOf(row);
  if (unfitField(reference, record) !== undefined) return 'impossible';
  try {
    const parent = parentPlace(reference, record);
    return parent === undefined ? 'none' : keyEntryOf(layout, reference, parent);
  } catch (error) {
    // No key has such a value.
    if (error instanceof SynodError && error.kind === 'invalid-argument') return 'impossible';
    throw error;
  }
}

export interface Search {
  readonly layout: Layout;
  readonly key: readonly string[];
  readonly view: SnapshotRows;
  readonly pageRows: number;
  readonly onProgress: (visited: number) => void;
  /** Waits until expired records are deleted or renewed, and returns those that then still fail the test. */
  readonly testExpired: (rows: readonly Row[]) => Promise<Row[]>;
}

/** Returns the number of records that fail a test, with the first keys, as text; undefined if there are none. */
export async function findViolations(search: Search, test: RuleTest): Promise<string | undefined> {
  const { layout, key, view } = search;
  const keys: string[] = [];
  let [visited, count] = [0, 0];
  for await (const rows of rowsUnder(view, layout, RECORDS, search.pageRows)) {
    // An expired record does not count. But until it is deleted, a transaction that began before its deadline can still renew it.
    const { live = [], expired } = Object.groupBy(await test(view, rows), ({ deadline }) =>
      deadline === undefined || deadline > view.readTs ? 'live' : 'expired',
    );
    const broken = expired === undefined ? live : [...live, ...(await search.testExpired(expired))];
    count += broken.length;
    for (const row of broken.slice(0, KEYS_NAMED - keys.length))
      keys.push(layout.keyText(key, layout.placeOf(row.key)));
    visited += rows.length;
    search.onProgress(visited);
  }
  if (count === 0) return undefined;
  return `${count} ${count === 1 ? 'record' : 'records'} (${keys.join(', ')}${count > keys.length ? ', …' : ''})`;
}
