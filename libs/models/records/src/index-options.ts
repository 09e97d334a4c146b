import { SynodError } from '@synod/runtime';
import { conditionText, EVERYTHING, NOTHING, withoutGaps } from './conditions/condition';
import { parseCondition } from './conditions/condition-json';
import { checkFieldName, conditionOf } from './conditions/operators';
import { asDeclared, type DeclaredIndex, hasDirections, INDEX_FIELDS_MAX, type INDEX_LISTS } from './definition';

/** Largest JSON of a `where`. The conditions of all indexes must fit into the definition's row, which every transaction reads. */
export const WHERE_BYTES_MAX = 4 << 10;

/**
 * Checks the options of an index, and returns the index with their stored form. An option without an effect is left out.
 * @throws {SynodError} `invalid-argument`
 */
export function withIndexOptions(
  { name, fields, unique }: Pick<DeclaredIndex, 'name' | 'fields' | 'unique'>,
  given: { readonly [Option in 'where' | (typeof INDEX_LISTS)[number]]?: unknown },
): DeclaredIndex {
  const where = given.where === undefined ? undefined : storedCondition(given.where, `indexes.${name}.where`);
  const listed = (option: keyof typeof given): readonly string[] =>
    listedFields(fields, `indexes.${name}.${option}`, given[option]);
  const index = asDeclared({
    name,
    fields,
    unique,
    ...(where !== undefined && { where }),
    ignoreCase: listed('ignoreCase'),
    descending: listed('descending'),
    nullsHigh: listed('nullsHigh'),
    words: given.words === undefined ? [] : fieldSet(given.words, `indexes.${name}.words`),
    stores: given.stores === undefined ? [] : fieldSet(given.stores, `indexes.${name}.stores`),
  });
  if (index.words !== undefined && (unique || hasDirections(index)))
    throw invalid(`indexes.${name} has words, so it can neither be unique nor have a direction`);
  if (index.words !== undefined && index.stores !== undefined)
    throw invalid(`indexes.${name} has words, so it cannot have stores: each word would repeat the stored fields`);
  return index;
}

/** Sorts the fields, because their order has no meaning to the program. */
function fieldSet(given: unknown, option: string): string[] {
  if (!Array.isArray(given) || given.length === 0 || given.length > INDEX_FIELDS_MAX)
    throw invalid(`${option} must be an array of 1 to ${INDEX_FIELDS_MAX} field names`);
  for (const field of given) checkFieldName(field, option);
  return [...new Set(given as string[])].sort();
}

/**
 * Returns the text in which a definition stores a condition; undefined if the condition matches every record.
 * @param given a condition, or its JSON as `describe` returns it
 */
export function storedCondition(given: unknown, option: string): string | undefined {
  try {
    // Every writer parses the stored text, so a text that cannot be parsed must fail here.
    const condition = withoutGaps(
      parseCondition(typeof given === 'string' ? given : conditionText(conditionOf(given))),
    );
    if (condition === EVERYTHING) return undefined;
    if (condition === NOTHING) throw invalid('the condition matches no record');
    const text = conditionText(condition);
    if (Buffer.byteLength(text) <= WHERE_BYTES_MAX) return text;
    throw invalid(`the condition has ${Buffer.byteLength(text)} bytes as JSON: at most ${WHERE_BYTES_MAX}`);
  } catch (error) {
    throw error instanceof SynodError
      ? new SynodError('invalid-argument', `in ${option}, ${error.message}`, error.details)
      : error;
  }
}

function listedFields(fields: readonly string[], option: string, given: unknown = false): readonly string[] {
  if (typeof given === 'boolean') return given ? fields : [];
  if (Array.isArray(given) && given.every((field) => fields.includes(field as string)))
    return fields.filter((field) => given.includes(field));
  throw invalid(`${option} must be true, false, or an array with some of the fields ${JSON.stringify(fields)}`);
}

function invalid(message: string): SynodError {
  return new SynodError('invalid-argument', message);
}
