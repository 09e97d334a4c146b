// The draft of a put depends on the record that it replaces if the collection has `derive`, or if the schema does not know one of its fields.
// The put then needs the key first. But `derive` or the schema may set the key, or normalize it.
//   1. If the caller has passed a key, the put reads that record, and computes its draft. Most puts end here.
//   2. If the key was missing, or the draft has another one, the put reads the record with the draft's key, and computes the draft again.
// Any other put has its draft at once, and only adds the stored fields that the schema does not know.
// As in an update, the key of a stored record cannot change.
import type { Expiry, Row } from '@synod/messages';
import { type Draft, type Edit, type Fields, isPlain, type Place, type Replacement } from '@synod/records';
import { type Context, hasKind } from '../context';
import { copyOfRecord } from './derive';
import { dependsOnRow, draftOf, draftOver } from './draft';

export interface Put {
  readonly record: unknown;
  readonly expiry: Expiry;
  /** Function that throws if the put must not replace a row. It gets no draft if that has failed. */
  readonly check: (place: Place, row: Row | undefined, draft?: Draft) => void;
}

type RunEdit = (edit: Edit) => Promise<Replacement | undefined>;

/** Stores a record in place of the one with its key, and returns it as stored. */
export async function putRecord(context: Context, put: Put, run: RunEdit): Promise<Fields> {
  const { record, expiry, check } = put;
  // A draft that is computed after a read needs a copy, because the caller may change the record meanwhile.
  if (context.derive !== undefined) return putAfterRead(context, copyOfRecord(context, record), put, run);
  const copy = context.schema !== undefined && isPlain(record) ? copyOfRecord(context, record) : undefined;
  let draft: Draft;
  try {
    draft = await draftOf(context, record);
  } catch (error) {
    if (copy !== undefined && dependsOnRow(error)) return putAfterRead(context, copy, put, run);
    throw error;
  }
  const decide: Edit['decide'] = (row) => {
    check(draft.place, row, draft);
    const whole = draftOver(context, draft, row);
    return 'then' in whole ? whole.then((it) => ({ draft: it, expiry })) : { draft: whole, expiry };
  };
  return (await run({ place: draft.place, decide }))?.draft?.record as Fields;
}

async function putAfterRead(context: Context, given: Fields, { expiry, check }: Put, run: RunEdit): Promise<Fields> {
  const { layout, declared } = context;
  /** Draft for the case that the record is missing. It is computed once, because `derive` or the schema may draw a random key. */
  let fresh: Draft | undefined;
  const draftFor = async (row: Row | undefined): Promise<Draft> =>
    row === undefined
      ? (fresh ??= await draftOf(context, copyOfRecord(context, given)))
      : draftOf(context, copyOfRecord(context, given), row);

  /** Returns undefined if the place is free, and the draft belongs to another one. */
  const putAt = async (place: Place): Promise<Fields | undefined> => {
    const decide = async (row: Row | undefined): Promise<Replacement | undefined> => {
      const draft = await draftFor(row).catch((error: unknown) => {
        // An outdated copy of the record has outdated derived fields. The caller of a conditional put must hear of the version.
        if (dependsOnRow(error)) check(place, row);
        throw error;
      });
      if (draft.place === place) {
        check(place, row, draft);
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
