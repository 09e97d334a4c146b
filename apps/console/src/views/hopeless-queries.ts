// A misspelt field, or a date without its tag, makes a valid query that finds nothing. The checks here name that cause. They run at each
// refresh, so they never scan: where a query's usual limit leaves the answer open, the result stands.
import {
  dividedCondition,
  type Fields,
  isPlain,
  parseQuery,
  parseRecord,
  recordShapeOf,
  testsOf,
} from '@synod/records';
import { SynodError } from '@synod/runtime';
import { type Client, gte, not, type RecordCondition } from '@synod/sdk';
import { isSearch, type RecordQuery } from '../api';
import { unknownField } from './known-fields';
import { QUERY_MS, relationsOf } from './record-query';

const RELATION_KINDS = ['$one', '$many', '$countOf', '$sumOf', '$minOf', '$maxOf'];
const FIRST_DATE = new Date(-8.64e15);
/** Beginning of a JSON string that reads as a date, outside the tag `$date`. */
const UNTAGGED_DATE = /(?<!"\$date":)"\d{4}-\d\d-\d\d/;

/** Refuses the condition of an empty list if it names an unknown field, or compares dates with a text. */
export async function refuseHopelessCondition(synod: Client, request: RecordQuery): Promise<void> {
  const written = parseQuery(conditionJsonOf(request)).bind(() => undefined).condition;
  const { condition } = dividedCondition(written, () => ({ relation: {}, lead: undefined, hasEmptySearch: false }));
  const { collection } = request;
  for (const test of testsOf(condition)) {
    const json = 'json' in test ? test.json : '';
    // A test for null expects that records lack the field.
    if (!json.includes('null')) await requireField(synod, collection, test.field);
    if (UNTAGGED_DATE.test(json) && (await isMet(synod, collection, { [test.field]: gte(FIRST_DATE) })) === true)
      throw new SynodError(
        'invalid-argument',
        `the field ${JSON.stringify(test.field)} holds dates, and no text matches a date; write {"$date":"2030-01-31T00:00:00Z"}`,
      );
  }
}

/** Refuses a relation that joins by an unknown field. The query must have run, so that its relations are well-formed. */
export async function refuseHopelessRelations(synod: Client, request: RecordQuery): Promise<void> {
  const written = [parseRecord(conditionJsonOf(request)), relationsOf(request)];
  for (const [collection, path] of joinedFields(request.collection, written))
    await requireField(synod, collection, path);
}

function conditionJsonOf(request: RecordQuery): string {
  return 'where' in request || isSearch(request.condition) ? '{}' : request.condition.trim() || '{}';
}

/** Lists both sides of each `on` in a part of a query of `collection`. */
function* joinedFields(collection: string, json: unknown): Generator<[collection: string, path: string]> {
  if (Array.isArray(json)) for (const each of json) yield* joinedFields(collection, each);
  if (!isPlain(json)) return;
  const related = RELATION_KINDS.map((kind) => json[kind]).find((name) => typeof name === 'string');
  if (related !== undefined && isPlain(json['on'])) {
    for (const [path, parentPath] of Object.entries(json['on'])) {
      yield [related, path];
      if (typeof parentPath === 'string') yield [collection, parentPath];
    }
  }
  yield* joinedFields(related ?? collection, Object.values(json));
}

async function requireField(synod: Client, name: string, path: string): Promise<void> {
  const collection = await synod.collection(name, undefined, { raw: true });
  const info = await collection.describe();
  const declared = [info.key, ...info.indexes.flatMap(({ fields, words = [] }) => [fields, words])].flat();
  if (declared.includes(path) || recordShapeOf(info)?.fieldAt(path)?.types !== undefined) return;
  // In an empty collection, no name can give a wrong result.
  if ((await isMet(synod, name, { [path]: not(null) })) === false && (await isMet(synod, name, {})) === true)
    throw unknownField(name, path);
}

/** Reports whether a record meets a condition. Returns undefined if only a scan could tell, or the condition does not fit the field. */
async function isMet(synod: Client, name: string, condition: Fields): Promise<boolean | undefined> {
  const collection = await synod.collection(name, undefined, { raw: true });
  try {
    return (await collection.find(condition as RecordCondition<Fields>).count({ limit: 1, timeoutMs: QUERY_MS })) > 0;
  } catch (error) {
    if (!(error instanceof SynodError)) throw error;
    if (error.details.reason === 'scan-needed' || error.kind === 'invalid-argument') return undefined;
    throw error;
  }
}
