import type { Row } from '@synod/messages';
import {
  allEnded,
  copyOfStored,
  type Draft,
  encodeDraft,
  FieldError,
  type Fields,
  isPlain,
  naming,
  recordOf,
} from '@synod/records';
import { SynodError } from '@synod/runtime';
import { carryOverOf, covers, markIfUnfit } from '../../schema/carry-over';
import { fieldText, hasCycle, isSame, type Path, withValues } from '../../schema/paths';
import { nullAsDateIn } from '../../schema/alterations';
import { unmark } from '../../schema/marks';
import { omissionsOf } from '../../schema/omissions';
import type { Schemas } from '../../schema/unknown-fields';
import { checkUpdate } from '../../schema/update';
import { type Issue, issuesText, type Trial, unknownFieldsOf } from '../../schema/validation';
import { type Context, hasKind } from '../context';
import { checksRecords } from '../record-type';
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

/** Returns the draft of a put with the fields of the replaced row that the schema does not know. */
export function draftOver(context: Context, draft: Draft, row: Row | undefined): Draft | Promise<Draft> {
  const schemas = schemasOf(context);
  if (schemas === undefined || row === undefined) return draft;
  const stored = { record: recordOf(row), row };
  if (covers(draft.record, stored.record)) return draft;
  return carryOverOf(schemas, stored, draft.record).then(async ({ restored, unplaced }) => {
    if (unplaced !== undefined) throw unplacedError(context, unplaced);
    return restored.length === 0 ? draft : encoded(context, await checkedUpdate(context, row, draft.record));
  });
}

/**
 * Returns the record of a row for the function of an update.
 * @param stored the record, if the caller has parsed it. A copy costs less than a second parse.
 */
export async function argumentOf(context: Context, row: Row, stored?: Fields): Promise<Fields> {
  const schemas = schemasOf(context);
  const record = stored === undefined ? recordOf(row) : copyOfStored(stored);
  if (schemas !== undefined) await markIfUnfit(schemas, { record, row });
  return record;
}

/** Returns undefined if the handle knows every field, because nothing checks its records. */
export function schemasOf({ schema, reader }: Context): Schemas | undefined {
  if (schema === undefined || !checksRecords(schema)) return undefined;
  const shape = reader.known?.definition.shape;
  return { schema, storedShape: typeof shape === 'object' ? shape : undefined };
}

/** Reports whether a record was refused for a field that the schema does not know. The row that it replaces may have that field. */
export function dependsOnRow(error: unknown): boolean {
  if (!hasKind(error, 'invalid-argument')) return false;
  return error.details.reason === 'value-dropped' || (Array.isArray(error.cause) && refusesUnknown(error.cause));
}

function refusesUnknown(issues: readonly Issue[] = []): boolean {
  return [...issues].some((issue) => unknownFieldsOf(issue).length > 0);
}

/** Runs the schema on a new record. If the output differs, the schema runs on the output too, so that a conversion fails before any update. */
async function checkedDraft(context: Context, record: unknown, row: Row | undefined): Promise<Draft> {
  const { schema, conversions } = context;
  if (schema === undefined) return encoded(context, { value: record });
  // The comparison needs a copy, because a transform may change its argument.
  const input = naming(context.layout.name, () => hasCycle(record)) ? undefined : withValues(record);
  const answer = schema['~standard'].validate(unmark(input) ? withValues(input) : record);
  const result = 'then' in answer ? await answer : answer;
  // The caller may have read the record, and pass along the fields of a newer release. These stay, as they do in an update.
  const mayPassAlong = row !== undefined && isPlain(input);
  if (mayPassAlong && refusesUnknown(result.issues)) return encoded(context, await checkedUpdate(context, row, input));
  const draft = encoded(context, result);
  if (isSame(draft.record, input)) return draftOver(context, draft, row);
  const converted = await conversions.convertedField(schema, draft.record);
  if (converted !== undefined) throw conversionError(context, converted);
  const dated = nullAsDateIn(input, draft.record);
  if (dated !== undefined) throw nullAsDateError(context, dated);
  const [stripped] = omissionsOf(input ?? record, draft.record);
  if (stripped === undefined) return draftOver(context, draft, row);
  if (!mayPassAlong) throw strippingError(context, stripped);
  return encoded(context, await checkedUpdate(context, row, input));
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
  const draft =
    schema === undefined && derive === undefined
      ? encodeDraft(layout, declared, given)
      : await checkedUpdateDraft(context, row, given);
  if (draft.place === layout.placeOf(row.key)) return draft;
  const advice = 'delete the record and insert a new one, in a transaction';
  throw layout.error('invalid-argument', `an update cannot change the key (${declared.key.join(', ')}); ${advice}`);
}

function checkedUpdateDraft(context: Context, row: Row, given: unknown): Promise<DerivedDraft> {
  const { layout, derive } = context;
  const check = async (record: unknown): Promise<Draft> => {
    let result: Trial;
    try {
      result = await checkedUpdate(context, row, record);
    } catch (error) {
      throw error instanceof FieldError ? layout.error(error.kind, error.message) : error;
    }
    return encoded(context, result);
  };
  return derive === undefined ? check(given) : derivedDraft(context, derive, { given, row }, check);
}

/** Returns the record to store, or the schema's refusal. */
async function checkedUpdate(context: Context, row: Row, given: unknown): Promise<Trial> {
  const schemas = schemasOf(context);
  if (schemas === undefined) return { value: given };
  const verdict = await checkUpdate(schemas, context.conversions, { record: recordOf(row), row }, given);
  switch (verdict.kind) {
    case 'valid':
      return { value: verdict.value };
    case 'invalid':
      if (verdict.unfit === undefined || verdict.refusal.thrown !== undefined) return verdict.refusal;
      throw refusalError(context, verdict.refusal.issues ?? [], verdict.unfit);
    case 'stripped':
      throw strippingError(context, verdict.field);
    case 'unplaced':
      throw unplacedError(context, verdict.field);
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

function unplacedError(context: Context, field: Path): SynodError {
  return droppingError(
    context,
    field,
    `${fieldText(field)} is stored, but not in the schema, and the write replaces or moves its object, so its value would be lost: ` +
      'add the field to the schema, or change the object in the function of an update, as a copy such as { ...line, quantity }',
  );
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
