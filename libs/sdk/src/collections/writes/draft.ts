import type { Row } from '@synod/messages';
import { allEnded, type Draft, encodeDraft, FieldError, isPlain, naming, recordOf } from '@synod/records';
import { SynodError } from '@synod/runtime';
import type { RecordSchema } from '../../api/collections';
import { fieldText, hasCycle, isSame, type Path, withValues } from '../../schema/paths';
import { nullAsDateIn } from '../../schema/alterations';
import { omissionsOf } from '../../schema/omissions';
import { checkUpdate } from '../../schema/update';
import { type Issue, issuesText, type Trial } from '../../schema/validation';
import { type Context, hasKind } from '../context';
import { type DerivedDraft, derivedDraft, droppingError } from './derive';

// A record becomes a draft in three steps: `derive`, the schema, and the encoding. Invariant `given-values-are-kept`: a write fails if
// `derive` or the schema would drop a value that the caller has set.

/** Remedy for a schema that does not describe the stored record. */
const CONVERSION_ADVICE = 'convert input before the call, and compute fields in derive; see docs/develop/schemas.md';
/** Remedy for a value that was stored before the schema had a rule such as `toUpperCase`. */
const OLD_VALUE_ADVICE = 'if the value is older than the rule, correct it with migrate';

/**
 * Returns the draft of a new record.
 * @param row row that a put replaces
 */
export async function draftOf(context: Context, given: unknown, row?: Row): Promise<DerivedDraft> {
  const { derive } = context;
  if (derive === undefined) return checkedDraft(context, given, row);
  return derivedDraft(context, derive, { given, row }, (record) => checkedDraft(context, withValues(record), row));
}

/** Runs the schema on a new record. If the output differs, the schema runs on the output too, so that a conversion fails before any update. */
async function checkedDraft(context: Context, record: unknown, row: Row | undefined): Promise<Draft> {
  const { schema, conversions } = context;
  if (schema === undefined) return encoded(context, { value: record });
  // The comparison needs a copy, because a transform may change its argument.
  const input = naming(context.layout.name, () => hasCycle(record)) ? undefined : withValues(record);
  const answer = schema['~standard'].validate(record);
  const draft = encoded(context, 'then' in answer ? await answer : answer);
  if (isSame(draft.record, input)) return draft;
  const converted = await conversions.convertedField(schema, draft.record);
  if (converted !== undefined) throw conversionError(context, converted);
  const dated = nullAsDateIn(input, draft.record);
  if (dated !== undefined) throw nullAsDateError(context, dated);
  const [stripped] = omissionsOf(input ?? record, draft.record);
  if (stripped === undefined) return draft;
  if (row === undefined || !isPlain(input)) throw strippingError(context, stripped);
  // The caller may have read the record, and pass along the fields of a newer release. These stay, as they do in an update.
  return encoded(context, await checkedUpdate(context, schema, row, input));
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
export async function updatedDraft(context: Context, row: Row, given: unknown): Promise<DerivedDraft> {
  const { layout, schema, derive, declared } = context;
  const check = async (record: unknown): Promise<Draft> => {
    let result: Trial = { value: record };
    try {
      if (schema !== undefined) result = await checkedUpdate(context, schema, row, record);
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
async function checkedUpdate(context: Context, schema: RecordSchema, row: Row, given: unknown): Promise<Trial> {
  const verdict = await checkUpdate(schema, context.conversions, () => recordOf(row), given);
  switch (verdict.kind) {
    case 'valid':
      return { value: verdict.value };
    case 'invalid':
      if (verdict.unfit === undefined || verdict.refusal.thrown !== undefined) return verdict.refusal;
      throw refusalError(context, verdict.refusal.issues ?? [], verdict.unfit);
    case 'stripped':
      throw strippingError(context, verdict.field);
    case 'dated':
      throw nullAsDateError(context, verdict.field);
    case 'undone':
      throw droppingError(
        context,
        verdict.field,
        `the schema undoes the change of ${fieldText(verdict.field)}: ${CONVERSION_ADVICE}`,
      );
    case 'converted':
      throw conversionError(context, verdict.field, `${OLD_VALUE_ADVICE}; otherwise ${CONVERSION_ADVICE}`);
  }
}

function encoded(context: Context, { value, issues, thrown }: Trial): Draft {
  if (thrown !== undefined) throw thrown.error;
  if (issues !== undefined) throw refusalError(context, issues);
  return encodeDraft(context.layout, context.declared, value);
}

/** @param unfit field in which the stored record fails the schema too, as it does if the schema has converted its input */
function refusalError({ layout }: Context, issues: readonly Issue[], unfit?: Path): SynodError {
  const problem = `the record fails its schema: ${issuesText(issues)}`;
  const advice = unfit && `; ${mismatchText(unfit)}: correct it in the update, or ${CONVERSION_ADVICE}`;
  return layout.error('invalid-argument', problem + (advice ?? ''), { cause: issues });
}

function strippingError(context: Context, field: Path): SynodError {
  const problem =
    typeof field.at(-1) === 'number'
      ? `the schema removes an element of ${fieldText(field)}: filter the array before the call`
      : `the schema strips ${fieldText(field)}, so its value would be lost: correct the name, add the field to the schema, or leave it out`;
  return droppingError(context, field, problem);
}

function nullAsDateError(context: Context, field: Path): SynodError {
  const advice = 'pass a date, or let the schema accept null';
  return droppingError(context, field, `the schema turns null in ${fieldText(field)} into the year 1970: ${advice}`);
}

function conversionError({ layout }: Context, field: Path, advice = CONVERSION_ADVICE): SynodError {
  return layout.error('invalid-argument', `${mismatchText(field)}: ${advice}`);
}

function mismatchText(field: Path): string {
  return `the schema changes or refuses ${fieldText(field)} as it is stored`;
}
