// Pages for a server that passes them on to other programs. Its memory is shared, and its answers have a limit.
import type { Row } from '@synod/messages';
import {
  type FoundPage,
  Inclusion,
  joinedRecord,
  type JoinedRow,
  jsonOf,
  type PageRequest,
  type Plan,
  type QueryScope,
  readPage,
  type RowView,
  type Selection,
  sortsInMemory,
  stringifyRecord,
} from '@synod/records';
import { relationsIn, type Target } from './relations/target';

/** Takes the size of data that a query has received. It may throw, which ends the query. */
export type Admit = NonNullable<QueryScope['admitStep']>;

/** Longest page of text that is sorted in memory. The sort holds a whole page of records, whatever their size. */
const SORTED_TEXTS_MAX = 100;
/** Size of a relation's JSON besides its name and its records: punctuation, and a count or null. */
const RELATION_BYTES = 12;

/** Returns a scope that reports the steps of a query, and all that its relations read. */
export function admittingScope(scope: QueryScope, admitStep: Admit): QueryScope {
  return { ...scope, admitStep, relations: relationsIn(admittingView(scope.view, admitStep)) };
}

/** Returns a view of a snapshot that reports the size of each answer. */
export function admittingView(view: RowView, admit: Admit): RowView {
  const admitRows = (rows: readonly (Row | undefined)[]): void =>
    admit(rows.reduce((sum, row) => sum + (row === undefined ? 0 : row.key.length + row.value.length), 0));
  const delegate = view.delegate?.bind(view);
  return {
    isUpgrading: () => view.isUpgrading?.() === true,
    hides: (row) => view.hides?.(row) === true,
    async read(keys) {
      const rows = await view.read(keys);
      admitRows(rows);
      return rows;
    },
    async scan(range, limit) {
      const page = await view.scan(range, limit);
      admitRows(page.rows);
      return page;
    },
    ...(delegate && {
      async delegate(key, step, lastKey) {
        const answer = await delegate(key, step, lastKey);
        admit(answer.length);
        return answer;
      },
    }),
  };
}

/**
 * Reads a page with its included records. It ends early where they would take it beyond `bytesMax`, but has at least one record.
 * @param scope scope with `relations`
 * @throws {SynodError} `invalid-argument` if that record alone has twice the size
 */
export async function readServedPage(
  scope: QueryScope,
  plan: Plan,
  selection: Selection<Target>,
  asked: PageRequest,
): Promise<FoundPage & { readonly joined: readonly JoinedRow[] }> {
  const request = sortsInMemory(plan) ? { ...asked, limit: Math.min(asked.limit, SORTED_TEXTS_MAX) } : asked;
  const page = await readPage(scope, plan, request);
  if (selection.include.length === 0)
    return { ...page, joined: page.rows.map((row) => ({ row, copies: 1, parsed: undefined, related: [] })) };
  // A page before a cursor must keep the records next to that cursor.
  const fromCursor = <T>(list: readonly T[]): readonly T[] => (request.before === undefined ? list : list.toReversed());
  const joined = fromCursor(await joinFitting(scope, selection, fromCursor(page.rows), request.bytesMax));
  if (joined.length === page.rows.length) return { ...page, joined };
  // The snapshot is the same, so this page has the joined records, and the cursors that belong to them.
  return { ...(await readPage(scope, plan, { ...request, limit: joined.length })), joined };
}

/** Returns the JSON of a record. A server's client must not remember it as a result, or it would refuse the writes of other callers. */
export function servedTextOf(selection: Selection, joined: JoinedRow): string {
  return selection.include.length === 0 ? jsonOf(joined.row) : stringifyRecord(joinedRecord(selection, joined));
}

/** Joins as many leading rows as fit. */
async function joinFitting(
  scope: QueryScope,
  selection: Selection<Target>,
  rows: readonly Row[],
  bytesMax: number,
): Promise<JoinedRow[]> {
  const { layout, view, admitStep } = scope;
  const recordBytesMax = 2 * bytesMax;
  const inclusion = new Inclusion(
    layout,
    relationsIn(admitStep ? admittingView(view, admitStep) : view),
    recordBytesMax,
  );
  let joined: JoinedRow[];
  try {
    joined = await inclusion.join(selection, rows);
  } catch (error) {
    if (!inclusion.isOverfull || rows.length === 1) throw error;
    return joinFitting(scope, selection, rows.slice(0, Math.ceil(rows.length / 4)), bytesMax);
  }
  const fitting: JoinedRow[] = [];
  let bytes = 0;
  for (const row of joined) {
    const size = textSizeOf(selection, row);
    if (fitting.length > 0 && bytes + size > bytesMax) break;
    fitting.push(row);
    bytes += size;
  }
  if (bytes > recordBytesMax)
    throw layout.error(
      'invalid-argument',
      `a record has over ${recordBytesMax >> 20} MiB with its relations; give them a limit or a select`,
      { reason: 'too-large' },
    );
  // Parents share the rows of a related record, but each has its own copy of the text.
  admitStep?.(bytes);
  return fitting;
}

/** Estimates the size of a record's JSON without building it. */
function textSizeOf({ include }: Selection, { row, related }: JoinedRow): number {
  let bytes = row.value.length;
  for (const [at, relation] of include.entries()) {
    const { rows = [], totals } = related[at] ?? {};
    bytes += Buffer.byteLength(relation.name) + RELATION_BYTES + (totals?.bytes ?? 0);
    for (const each of rows) bytes += textSizeOf(relation, each);
  }
  return bytes;
}
