// `updateMany` and `deleteMany` in a transaction. They list the keys of the matches, and then edit all records at once. So the round trips do
// not grow with the records, and a call that fails has written nothing.
import { type Row, TRANSACTION_KEYS_MAX } from '@synod/messages';
import {
  atRecord,
  changeOf,
  type Edit,
  Execution,
  type Fields,
  matches,
  naming,
  recordOf,
  type Selection,
} from '@synod/records';
import type { Call } from '@synod/runtime';
import type { BulkProgress } from '../../api/bulk-work';
import type { Context } from '../context';
import { Joiner } from '../relations/joiner';
import type { Target } from '../relations/target';
import type { TransactionScope } from '../scope';
import { bulkDecision } from '../upkeep/bulk';

export async function updateMatches(
  context: Context,
  scope: TransactionScope,
  selection: Selection<Target>,
  given: unknown,
  call: Call,
): Promise<BulkProgress> {
  const change = changeOf(context, given);
  // A function that awaits could write one of the matches, and the call would then start again without end.
  const applyAtOnce = (record: Fields): unknown => {
    const changed = change.apply(record);
    if (typeof (changed as Fields | undefined)?.['then'] !== 'function') return changed;
    throw context.layout.error(
      'invalid-argument',
      'in a transaction, the function of updateMany must not return a promise',
    );
  };
  return editMatches(
    context,
    scope,
    selection,
    bulkDecision(context, selection.query, { ...change, apply: applyAtOnce }),
    call,
  );
}

export function deleteMatches(
  context: Context,
  scope: TransactionScope,
  selection: Selection<Target>,
  call: Call,
): Promise<BulkProgress> {
  return editMatches(context, scope, selection, () => ({ draft: undefined }), call);
}

async function editMatches(
  context: Context,
  scope: TransactionScope,
  selection: Selection<Target>,
  decide: (row: Row) => ReturnType<Edit['decide']>,
  call: Call,
): Promise<BulkProgress> {
  const { layout } = context;
  const joiner = new Joiner(context, scope, selection);
  const { view } = await joiner.open(() => call);
  if (view.isWritable !== true) throw layout.error('invalid-argument', 'a snapshot cannot write; use a transaction');
  return joiner.run(view, { ...selection.query, select: undefined }, async (queryScope, plan) => {
    const execution = new Execution(queryScope, plan, { output: 'keys', reverse: false });
    const places = new Set<Edit['place']>();
    while (execution.goesOn()) {
      for (const { row } of await execution.next(TRANSACTION_KEYS_MAX + 1 - places.size))
        places.add(layout.placeOf(row.key));
      if (places.size > TRANSACTION_KEYS_MAX)
        throw layout.error(
          'invalid-argument',
          `over ${TRANSACTION_KEYS_MAX} records match, and a transaction uses at most that many keys; change them outside it, in batches`,
          { reason: 'too-large' },
        );
    }
    const decideIfMatching: Edit['decide'] = async (row) => {
      if (row === undefined) return undefined;
      try {
        // A concurrent call of the same transaction may have changed the record.
        return naming(layout.name, () => matches(plan.query.condition, recordOf(row))) ? await decide(row) : undefined;
      } catch (error) {
        throw atRecord(context, row, error);
      }
    };
    const replacements = await scope.editAll(
      [...places].map((place) => ({ place, decide: decideIfMatching })),
      call,
    );
    return { visited: places.size, changed: replacements.filter((each) => each !== undefined).length };
  });
}
