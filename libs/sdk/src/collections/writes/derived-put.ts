// A put under `derive` needs the record that it replaces, and so its key. But `derive` or the schema may set the key, or normalize it.
//   1. If the caller has passed a key, the put reads that record, and computes its draft. Most puts end here.
//   2. If the key was missing, or the draft has another one, the put reads the record with the draft's key, and computes the draft again.
// As in an update, the key of a stored record cannot change.
import type { Expiry, Row } from '@synod/messages';
import type { Draft, Edit, Fields, Place, Replacement } from '@synod/records';
import { type Context, hasKind } from '../context';
import { copyOfRecord } from './derive';
import { draftOf } from './draft';

export interface Put {
  readonly record: unknown;
  readonly expiry: Expiry;
  /** Function that throws if the put must not replace a row. */
  readonly check: (place: Place, row: Row | undefined) => void;
}

/** Stores a record in place of the one with its key, and returns it as stored. */
export async function putDerived(
  context: Context,
  { record, expiry, check }: Put,
  run: (edit: Edit) => Promise<Replacement | undefined>,
): Promise<Fields> {
  const { layout, declared } = context;
  // The draft is computed after a read, and the caller may change the record meanwhile.
  const given = copyOfRecord(context, record);
  /** Draft for the case that the record is missing. It is computed once, because `derive` or the schema may draw a random key. */
  let fresh: Draft | undefined;
  const draftFor = async (row: Row | undefined): Promise<Draft> =>
    row === undefined ? (fresh ??= await draftOf(context, given)) : draftOf(context, given, row);

  /** Returns undefined if the place is free, and the draft belongs to another one. */
  const putAt = async (place: Place): Promise<Fields | undefined> => {
    const decide = async (row: Row | undefined): Promise<Replacement | undefined> => {
      const draft = await draftFor(row);
      if (draft.place === place) {
        check(place, row);
        return { draft, expiry };
      }
      if (row === undefined) return undefined;
      const [stored, computed] = [place, draft.place].map((each) => layout.keyText(declared.key, each));
      throw layout.error(
        'invalid-argument',
        `derive or the schema changes the key of the record ${stored} to ${computed}`,
      );
    };
    return (await run({ place, decide }))?.draft?.record;
  };

  const givenPlace = placeIn(context, given);
  const written = givenPlace === undefined ? undefined : await putAt(givenPlace);
  return written ?? ((await putAt((await draftFor(undefined)).place)) as Fields);
}

/** Returns undefined if the record has no valid key yet. */
function placeIn({ layout, declared }: Context, record: Fields): Place | undefined {
  try {
    return layout.recordPlace(declared.key, record);
  } catch (error) {
    if (hasKind(error, 'invalid-argument')) return undefined;
    throw error;
  }
}
