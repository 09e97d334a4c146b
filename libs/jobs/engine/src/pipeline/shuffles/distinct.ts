// `distinct` makes the whole row the key. The value keeps the row's own order of fields, if that differs.
import type { Step } from '../plan/steps';
import { canonicalRow, decodeRow } from '../rows/row-json';
import { eachGroup, pairSender, rowIn, type Shuffle } from './shuffle';

export function distinctShuffle(step: Step): Shuffle {
  return {
    sender: (_side, emit) =>
      pairSender(emit, (row) => {
        const text = rowIn(step, row);
        const key = canonicalRow(row);
        return [key, text === key ? '' : text];
      }),
    reduce: (reduction) =>
      eachGroup(
        reduction,
        (values, take) => take(decodeRow((values.next().value as string) || reduction.groups.keyText)),
        (row) => row,
      ),
  };
}
