import type { Row } from '@synod/messages';
import { type Change, type Draft, encodeDraft, FieldError, recordOf } from '@synod/records';
import { SynodError } from '@synod/runtime';
import { allEnded } from '@synod/store-client';
import { type Context, hasKind, warnOnce } from '../context';
import { validateUpdate } from '../schema/update';
import { issuesText, type Trial } from '../schema/validation';

/** Validates and encodes a new record. */
export async function draftOf(context: Context, given: unknown): Promise<Draft> {
  const answer = context.schema?.['~standard'].validate(given) ?? { value: given };
  return encoded(context, 'then' in answer ? await answer : answer);
}

/** Validates and encodes new records. An error names the position of the first bad one. */
export function draftsOf(context: Context, records: readonly unknown[]): Promise<Draft[]> {
  const drafts = records.map((record, at) =>
    draftOf(context, record).catch((error: unknown) => {
      if (!hasKind(error, 'invalid-argument')) throw error;
      throw new SynodError(error.kind, `${error.message} (at records[${at}])`, error.details);
    }),
  );
  return allEnded(drafts);
}

/** Validates and encodes the record that a change has made of a row. */
export async function updatedDraft(context: Context, row: Row, given: unknown, { assigned }: Change): Promise<Draft> {
  const { layout, schema, declared } = context;
  let result: Trial = { value: given };
  try {
    const warn = (text: string): void => warnOnce(context, text);
    if (schema !== undefined)
      result = await validateUpdate(schema, {
        stored: recordOf(row),
        given,
        assigned,
        clock: context.waits.clock,
        warn,
      });
  } catch (error) {
    throw error instanceof FieldError ? layout.error(error.kind, error.message) : error;
  }
  const draft = encoded(context, result);
  if (draft.place === layout.placeOf(row.key)) return draft;
  const advice = 'delete the record and insert a new one, in a transaction';
  throw layout.error('invalid-argument', `an update cannot change the key (${declared.key.join(', ')}); ${advice}`);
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
