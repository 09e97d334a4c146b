import type { Row } from '@synod/messages';
import { allEnded, type Change, type Draft, encodeDraft, FieldError, recordOf } from '@synod/records';
import { SynodError } from '@synod/runtime';
import type { RecordSchema } from '../../api/collections';
import { searchIfNeeded } from '../../deprecated/schema-search';
import { fieldText, isSame, type Path } from '../../schema/paths';
import { checkUpdate, convertedField, erasure } from '../../schema/update';
import { issuesText, type Trial, trial } from '../../schema/validation';
import { type Context, hasKind, warnOnce } from '../context';
import { CONVERSION_ADVICE, conversionError, derivedDraft } from './derive';

// A record becomes a draft in three steps: `derive`, the schema, and the encoding.

/**
 * Returns the draft of a new record.
 * @param row row that a put replaces; only `derive` reads it
 */
export async function draftOf(context: Context, given: unknown, row?: Row): Promise<Draft> {
  const { schema, derive } = context;
  if (derive === undefined) {
    const answer = schema?.['~standard'].validate(given) ?? { value: given };
    return encoded(context, 'then' in answer ? await answer : answer);
  }
  return derivedDraft(context, derive, { given, row }, async (record) => {
    const draft = encoded(context, schema === undefined ? { value: record } : await trial(schema, record));
    if (schema === undefined || isSame(draft.record, record)) return draft;
    // Without this check, a converting schema would fail only at the first update.
    const converted = await convertedField(schema, draft.record);
    if (converted !== undefined) throw conversionError(context, converted);
    return draft;
  });
}

/** Returns the drafts of new records. An error names the position of the first bad one. */
export function draftsOf(context: Context, records: readonly unknown[]): Promise<Draft[]> {
  const drafts = records.map((record, at) =>
    draftOf(context, record).catch((error: unknown) => {
      if (!hasKind(error, 'invalid-argument')) throw error;
      throw new SynodError(error.kind, `${error.message} (at records[${at}])`, error.details);
    }),
  );
  return allEnded(drafts);
}

/** Returns the draft of the record that a change has made of a row. */
export async function updatedDraft(
  context: Context,
  row: Row,
  given: unknown,
  change: Pick<Change, 'assigned'>,
): Promise<Draft> {
  const { layout, schema, derive, declared } = context;
  const check = async (record: unknown): Promise<Draft> => {
    let result: Trial = { value: record };
    try {
      if (schema !== undefined) result = await checkedUpdate(context, schema, row, record, change);
    } catch (error) {
      throw error instanceof FieldError ? layout.error(error.kind, error.message) : error;
    }
    return encoded(context, result);
  };
  const draft = await (derive === undefined ? check(given) : derivedDraft(context, derive, { given, row }, check));
  if (draft.place === layout.placeOf(row.key)) return draft;
  const advice = 'delete the record and insert a new one, in a transaction';
  throw layout.error('invalid-argument', `an update cannot change the key (${declared.key.join(', ')}); ${advice}`);
}

/** Returns the record to store, or the schema's refusal. */
async function checkedUpdate(
  context: Context,
  schema: RecordSchema,
  row: Row,
  given: unknown,
  { assigned }: Pick<Change, 'assigned'>,
): Promise<Trial> {
  const verdict = await checkUpdate(schema, () => recordOf(row), given);
  const isPlainlyValid = verdict.kind === 'valid' && !verdict.stripped?.fields.length;
  if (!isPlainlyValid && context.derive === undefined) {
    const update = { stored: recordOf(row), given, assigned, clock: context.waits.clock };
    const found = await searchIfNeeded(schema, update, verdict, (field) => warnOfSearch(context, field));
    if (found !== undefined) return found;
  }
  switch (verdict.kind) {
    case 'valid':
      return { value: verdict.value };
    case 'invalid':
      return verdict.refusal;
    case 'erasing':
      throw erasure(verdict.field);
    case 'converted':
      throw conversionError(context, verdict.field);
  }
}

/** Warns once for each collection, however many of its fields need the search. */
function warnOfSearch(context: Context, field: Path): void {
  const { layout, searched } = context;
  if (searched.has(layout.name)) return;
  searched.add(layout.name);
  const effect = "so an update must guess the schema's input, which is deprecated and can store a wrong value";
  warnOnce(context, `the schema converts, computes or removes ${fieldText(field)}, ${effect}: ${CONVERSION_ADVICE}`);
}

function encoded({ layout, declared }: Context, { value, issues, advice, thrown }: Trial): Draft {
  if (thrown !== undefined) throw thrown.error;
  if (issues !== undefined)
    throw layout.error(
      'invalid-argument',
      `the record fails its schema: ${issuesText(issues)}${advice ? `; ${advice}` : ''}`,
      { cause: issues },
    );
  return encodeDraft(layout, declared, value);
}
