// A condition is a tree whose leaves test fields. The functions here build it in a normal form, so that the same question has
// the same text, however it was written. That text travels to the nodes, and stands in the definition of a partial index.
import { describe, FieldError } from '../field-error';
import { flatMapped } from '../flat-mapped';
import { type Fields, isPlain, stringifyName, stringifyValue } from '../record-json';
import { encodeElement, HIGHEST, NULL, type Packed } from '../tuple';
import { type SearchedWords, searchedWordsOf, type SearchOptions, wordsIn } from '../words/word-rule';
import { type ComparedField, elementsAt, textsAt, valuesAt } from './field-values';
import { foldElement, foldText } from './letter-case';
import { compareText, pointAt, type Range, rangeWith } from './ranges';
import { FREE_PATHS, RECORD_WORK_MAX, RecordWork, weightOf } from './record-work';
import { includesText } from './text-search';
import { doubtAbout, isCompound } from './unclear-paths';

export type Condition =
  | Test
  | WordsTest
  | ElementTest
  | { readonly kind: 'not'; readonly part: Condition }
  | Junction<'all'>
  | Junction<'any'>;

export interface Junction<Kind> {
  readonly kind: Kind;
  readonly parts: readonly Condition[];
}

/** Test that one value of a field must pass. `json` is its text, without the field. */
export type Test = ComparedField & { readonly json: string } & (
    | { readonly kind: 'values' | 'prefix'; readonly ranges: readonly Range[] }
    | { readonly kind: 'bounds'; readonly ranges: readonly Range[]; readonly lower: Limit; readonly upper: Limit }
    | { readonly kind: 'contains' | 'endsWith'; readonly text: string }
  );

/** Test that each word occurs in one of some fields. `json` is the text after `"$hasWords":`. */
export interface WordsTest extends SearchedWords {
  readonly kind: 'words';
  readonly fields: readonly string[];
  /** Text as the person has typed it. */
  readonly typed: string;
  readonly options: SearchOptions;
  /** Whether `SearchOptions.gaps` makes a difference for this text. */
  readonly hasGaps: boolean;
  readonly json: string;
}

/** Test that one object at a path matches a condition, as if it were a record. */
export interface ElementTest {
  readonly kind: 'some';
  readonly path: string;
  readonly part: Condition;
}

/** One end of a range. Without `json`, it is the end of all values of a type. */
interface Limit {
  readonly at: Packed;
  readonly type: Packed;
  readonly json?: string;
}

export type BoundName = 'gt' | 'gte' | 'lt' | 'lte';

export const EVERYTHING: Condition = { kind: 'all', parts: [] };
export const NOTHING: Condition = { kind: 'any', parts: [] };

const compoundPaths = new WeakMap<Condition, readonly string[]>();
/** Path of each comparison; none for a condition that has too few to be refused. */
const countedPaths = new WeakMap<Condition, readonly string[]>();

/** @throws {FieldError} if the answer depends on a path that can be read in two ways in this record, or needs too much work */
export function matches(condition: Condition, record: Fields): boolean {
  const answer = answerIfTooLarge(condition, record) ?? matchesAtAnyCost(condition, record);
  if (typeof answer === 'boolean') return answer;
  throw answer;
}

/** Returns the answer of `matches` without its limit on work, for a partial index. `checkIndexWork` has that limit for all indexes. */
export function matchesAtAnyCost(condition: Condition, record: Fields): boolean {
  const answer = answerOf(condition, record);
  if (typeof answer === 'boolean') return answer;
  throw answer;
}

/**
 * Evaluates a check. Unlike in a query, a comparison with an array must hold for every element; under `not` it must hold for none, as in a
 * query. So a record that meets a check also matches it. Returns the error if the answer depends on a path that can be read in two ways.
 */
export function holdsThroughout(condition: Condition, record: Fields): boolean | FieldError {
  const answer = answerOf(condition, record);
  return answer === true ? holdsForAll(condition, { record }) : answer;
}

function holdsForAll(condition: Condition, subject: Subject): boolean {
  if (condition.kind === 'all') return condition.parts.every((part) => holdsForAll(part, subject));
  if (condition.kind === 'any') {
    // Alternatives for one field, as in `anyOf(null, gte(0))`, are tried for each of its elements.
    const groups = Map.groupBy(condition.parts, (part) => soleFieldOf(part) ?? part);
    return [...groups].some(([field, parts]) =>
      typeof field === 'string' && parts.length > 1
        ? holdsForEach({ kind: 'any', parts }, field, subject)
        : holdsForAll(parts[0] as Condition, subject),
    );
  }
  return 'field' in condition ? holdsForEach(condition, condition.field, subject) : holds(condition, subject);
}

function holdsForEach(condition: Condition, field: string, subject: Subject): boolean {
  const values = valuesAt(subject.record, field);
  if (values.length === 1) return holds(condition, subject);
  return values.every((value) => holds(condition, { record: { [field]: [value] } }));
}

/** Returns the field of a condition that only compares the values of one. */
function soleFieldOf(condition: Condition): string | undefined {
  if ('field' in condition) return condition.field;
  if (condition.kind === 'not') return soleFieldOf(condition.part);
  const [field, ...others] = 'parts' in condition ? condition.parts.map(soleFieldOf) : [];
  return others.every((other) => other === field) ? field : undefined;
}

/** Reports whether `matches` refuses a record, or answers it only by its small fields. */
export function isUnclear(condition: Condition, record: Fields): boolean {
  if (answerIfTooLarge(condition, record) !== undefined) return true;
  return hasUnclearPath(condition, record) && typeof answerOf(condition, record) !== 'boolean';
}

/** Reads every path as `valuesAt` does, and refuses no record. The entries of a partial index follow this answer in every release. */
export function matchesAsIndexed(condition: Condition, record: Fields): boolean {
  return holds(condition, { record });
}

/** Returns the number of the first condition for which `matchesAsIndexed` holds, or -1. A part that they share is evaluated once. */
export function firstMatch(conditions: readonly { readonly condition: Condition }[], record: Fields): number {
  const subject = { record };
  if (conditions.length <= 1) return conditions.findIndex(({ condition }) => holds(condition, subject));
  const answers = new Map<Condition, boolean>();
  const partHolds = (part: Condition): boolean => answers.getOrInsertComputed(part, () => holds(part, subject));
  return conditions.findIndex(({ condition }) => conjunctsOf(condition).every(partHolds));
}

/**
 * Enforces the invariant `bounded-record-work`. Returns undefined if the whole condition may be evaluated. Otherwise returns false if its
 * small fields exclude the record, as they do that of another tenant, and else the error.
 */
export function answerIfTooLarge(condition: Condition, record: Fields): false | FieldError | undefined {
  const paths = condition === EVERYTHING ? [] : countedPaths.getOrInsertComputed(condition, countedPathsOf);
  if (paths.length === 0) return undefined;
  const work = new RecordWork(record);
  const refusal = work.refusal(paths, 'comparisons');
  if (refusal === undefined) return undefined;
  const isSmall = ({ field }: ComparedField): boolean => work.of(field) * paths.length <= RECORD_WORK_MAX;
  const excludes = (part: Condition): boolean => testsOf(part).every(isSmall) && answerOf(part, record) === false;
  return conjunctsOf(condition).some(excludes) ? false : refusal;
}

function countedPathsOf(condition: Condition): readonly string[] {
  const paths = testsOf(condition).map(({ field }) => field);
  return weightOf(paths) > FREE_PATHS ? paths : [];
}

/** Returns the paths of a condition that some record can make unclear. */
export function compoundPathsOf(condition: Condition): readonly string[] {
  if ('field' in condition) return isCompound(condition.field) ? [condition.field] : [];
  if ('parts' in condition && condition.parts.length === 0) return [];
  const known = compoundPaths.get(condition);
  if (known !== undefined) return known;
  const paths = [...new Set(testsOf(condition).map(({ field }) => field))].filter(isCompound);
  compoundPaths.set(condition, paths);
  return paths;
}

function hasUnclearPath(condition: Condition, record: Fields): boolean {
  return compoundPathsOf(condition).some((path) => doubtAbout(record, path) !== undefined);
}

function answerOf(condition: Condition, record: Fields): boolean | FieldError {
  if (!hasUnclearPath(condition, record)) return holds(condition, { record });
  const answer = decided(condition, { record });
  return typeof answer === 'boolean' ? answer : new FieldError(answer.field, answer.doubt);
}

/** Test whose path can be read in two ways. */
interface OpenTest {
  readonly field: string;
  readonly doubt: string;
}

/** Evaluates a condition as SQL does one with unknown values: an open test counts only if the other tests do not decide. */
function decided(condition: Condition, subject: Subject): boolean | OpenTest {
  if (!('parts' in condition) && condition.kind !== 'not') {
    for (const field of compoundPathsOf(condition)) {
      const doubt = doubtAbout(subject.record, field);
      if (doubt !== undefined) return { field, doubt };
    }
    return holds(condition, subject);
  }
  if (condition.kind === 'not') {
    const answer = decided(condition.part, subject);
    return typeof answer === 'boolean' ? !answer : answer;
  }
  const decisive = condition.kind === 'any';
  const answers = condition.parts.map((part) => decided(part, subject));
  return answers.includes(decisive) ? decisive : (answers.find((answer) => answer !== !decisive) ?? !decisive);
}

/** Record under test. Many tests of one large field convert it only once. */
interface Subject {
  readonly record: Fields;
  converted?: Map<string, string[]>;
  words?: Map<string, Set<string>>;
  elements?: Map<string, Subject[]>;
}

/** Number of elements or characters from which a field counts as large. */
const LARGE = 64;

function holds(condition: Condition, subject: Subject): boolean {
  if (condition.kind === 'all') return condition.parts.every((part) => holds(part, subject));
  if (condition.kind === 'any') return condition.parts.some((part) => holds(part, subject));
  if (condition.kind === 'not') return !holds(condition.part, subject);
  if (condition.kind === 'words') return hasWords(condition, subject);
  if (condition.kind === 'some')
    return elementsOf(subject, condition.path).some((element) => holds(condition.part, element));
  const values = convertedFor(condition, subject);
  if ('ranges' in condition) return values.some((element) => rangeWith(condition.ranges, element) !== undefined);
  if (condition.kind === 'contains') return values.some((text) => includesText(text, condition.text));
  return values.some((text) => text.endsWith(condition.text));
}

function hasWords({ fields, words, alternatives, prefix }: WordsTest, subject: Subject): boolean {
  const known = (subject.words ??= new Map<string, Set<string>>());
  const wordsAt = (field: string): Set<string> => {
    if (!known.has(field)) known.set(field, wordsIn(textsAt(subject.record, { field, ignoreCase: false })));
    return known.get(field) as Set<string>;
  };
  const occurs = (word: string): boolean => fields.some((field) => wordsAt(field).has(word));
  return (
    words.every(occurs) &&
    alternatives.every((pairs) => pairs.some(occurs)) &&
    (prefix === undefined || fields.some((field) => [...wordsAt(field)].some((word) => word.startsWith(prefix))))
  );
}

function elementsOf(subject: Subject, path: string): Subject[] {
  const known = (subject.elements ??= new Map<string, Subject[]>());
  if (!known.has(path))
    known.set(
      path,
      valuesAt(subject.record, path)
        .filter(isPlain)
        .map((record) => ({ record })),
    );
  return known.get(path) as Subject[];
}

function convertedFor(test: Test, subject: Subject): string[] {
  const known = subject.converted?.get(conversionName(test));
  if (known !== undefined) return known;
  const values = ('text' in test ? textsAt : elementsAt)(subject.record, test);
  if (values.length >= LARGE || values.some(({ length }) => length >= LARGE))
    (subject.converted ??= new Map()).set(conversionName(test), values);
  return values;
}

function conversionName(test: Test): string {
  return `${'text' in test} ${test.ignoreCase} ${test.field}`;
}

export function valuesTest(compared: ComparedField, values: readonly unknown[]): Condition {
  if (values.length === 0) return NOTHING;
  const { field, ignoreCase } = compared;
  const byElement = new Map<Packed, unknown>();
  for (const value of values) byElement.set(elementOf(compared, value), value);
  const elements = [...byElement.keys()].sort(compareText);
  const list = stringifyValue(elements.map((element) => byElement.get(element))).slice(1, -1);
  const operator = elements.length === 1 ? `"$equals":${list}` : `"$oneOf":[${list}]`;
  const json = elements.length === 1 && !ignoreCase ? list : operatorJson(compared, operator);
  return { kind: 'values', field, ignoreCase, json, ranges: elements.map(pointAt) };
}

export function textTest(compared: ComparedField, name: 'startsWith' | 'endsWith' | 'contains', text: unknown): Test {
  const { field, ignoreCase } = compared;
  if (typeof text !== 'string') throw new FieldError(field, `needs a text in ${name}, and got ${describe(text)}`);
  const start = elementOf(compared, text).slice(0, -1);
  const json = operatorJson(compared, `"$${name}":${JSON.stringify(text)}`);
  if (name !== 'startsWith') return { kind: name, field, ignoreCase, json, text: ignoreCase ? foldText(text) : text };
  return { kind: 'prefix', field, ignoreCase, json, ranges: [{ start, end: start + HIGHEST, isPoint: false }] };
}

/** A text without words matches nothing. If it matched everything, an empty search box could delete a collection. */
export function wordsTest(given: readonly string[], typed: string, options: SearchOptions): Condition {
  const loose = searchedWordsOf(typed, options);
  if (loose.words.length === 0 && loose.prefix === undefined) return NOTHING;
  const strict = /[^\0-\x7f]/.test(typed) ? searchedWordsOf(typed, { ...options, gaps: false }) : loose;
  const hasGaps = !new Set(loose.words).isSupersetOf(new Set(strict.words));
  const fields = [...new Set(given)].sort();
  const span = fields.length > 1 ? `,"$fields":${JSON.stringify(fields)}` : '';
  const json =
    JSON.stringify(typed) + span + (options.prefix ? ',"$prefix":true' : '') + (hasGaps ? ',"$gaps":true' : '');
  return { kind: 'words', fields, ...(hasGaps ? loose : strict), typed, options, hasGaps, json };
}

/** Returns a condition whose searches need all pairs of their runs. Indexes and checks have stored their conditions in that reading. */
export function withoutGaps(condition: Condition): Condition {
  return withTests(condition, (test) =>
    test.kind === 'words' && test.hasGaps ? wordsTest(test.fields, test.typed, { ...test.options, gaps: false }) : test,
  );
}

export function elementTest(path: string, part: Condition): Condition {
  return part === NOTHING ? NOTHING : { kind: 'some', path, part };
}

export function boundTest(compared: ComparedField, name: BoundName, value: unknown): Test {
  const element = elementOf(compared, value);
  const type = element.charAt(0);
  const at = name === 'gt' || name === 'lte' ? element + HIGHEST : element;
  const limit = { at, type, json: `"$${name}":${stringifyValue(value)}` };
  if (name === 'lt' || name === 'lte') return boundsTest(compared, [{ at: type, type }], [limit]);
  return boundsTest(compared, [limit], [{ at: String.fromCharCode(type.charCodeAt(0) + 1), type }]);
}

/** Returns the condition that all parts hold. The bounds of a field become one range, because an index can read only that. */
export function conjunction(given: readonly Condition[]): Condition {
  const parts: Condition[] = [];
  for (const part of flatMapped(given, conjunctsOf)) {
    const at =
      part.kind === 'bounds' ? parts.findIndex((other) => other.kind === 'bounds' && isSameField(other, part)) : -1;
    const other = at < 0 ? undefined : parts[at];
    if (part.kind !== 'bounds' || other?.kind !== 'bounds') parts.push(part);
    else parts[at] = boundsTest(part, [other.lower, part.lower], [other.upper, part.upper]);
  }
  if (parts.includes(NOTHING)) return NOTHING;
  if (parts.length <= 1) return parts[0] ?? EVERYTHING;
  return { kind: 'all', parts: parts.sort((a, b) => compareText(nameOf(a), nameOf(b))) };
}

export function disjunction(given: readonly Condition[]): Condition {
  const parts = given.flatMap((part) => (part.kind === 'any' ? part.parts : [part]));
  if (parts.includes(EVERYTHING)) return EVERYTHING;
  return parts.length <= 1 ? (parts[0] ?? NOTHING) : { kind: 'any', parts };
}

export function negation(part: Condition): Condition {
  if (part === EVERYTHING) return NOTHING;
  return part === NOTHING ? EVERYTHING : { kind: 'not', part };
}

/** Returns a condition in which each test is replaced. */
export function withTests(condition: Condition, replace: (test: Test | WordsTest) => Condition): Condition {
  if (condition.kind === 'not') return negation(withTests(condition.part, replace));
  if (condition.kind === 'some') return elementTest(condition.path, withTests(condition.part, replace));
  if (!('parts' in condition)) return replace(condition);
  const parts = condition.parts.map((part) => withTests(part, replace));
  return condition.kind === 'all' ? conjunction(parts) : disjunction(parts);
}

/** Reports whether a condition selects all records, or all that have a text, as `startsWith('')` does. */
export function narrowsNothing(condition: Condition): boolean {
  const acceptsAnyText = (test: Test | WordsTest): boolean =>
    test.kind === 'prefix' ? test.ranges[0]?.start.length === 1 : 'text' in test && test.text === '';
  return withTests(condition, (test) => (acceptsAnyText(test) ? EVERYTHING : test)) === EVERYTHING;
}

/** Returns the conditions that must all hold. */
export function conjunctsOf(condition: Condition): readonly Condition[] {
  return condition.kind === 'all' ? condition.parts : [condition];
}

/** Returns the searches in a condition, wherever they stand. */
export function wordsTestsOf(condition: Condition): WordsTest[] {
  if ('part' in condition) return wordsTestsOf(condition.part);
  if ('parts' in condition) return flatMapped(condition.parts, wordsTestsOf);
  return condition.kind === 'words' ? [condition] : [];
}

/** Returns each comparison of a field, with the field's whole path. */
export function testsOf(condition: Condition): readonly (Test | ComparedField)[] {
  if (condition.kind === 'words') return condition.fields.map((field) => ({ field, ignoreCase: false }));
  if (condition.kind === 'some') {
    const inner = testsOf(condition.part).map((test) => ({ ...test, field: `${condition.path}.${test.field}` }));
    return inner.length > 0 ? inner : [{ field: condition.path, ignoreCase: false }];
  }
  if (condition.kind === 'not') return testsOf(condition.part);
  return 'parts' in condition ? flatMapped(condition.parts, testsOf) : [condition];
}

function isSameField(a: ComparedField, b: ComparedField): boolean {
  return a.field === b.field && a.ignoreCase === b.ignoreCase;
}

/** Returns the JSON that `parseCondition` reads. */
export function conditionText(condition: Condition): string {
  const parts = conjunctsOf(condition);
  if (parts.length > 1 && new Set(parts.map(nameOf)).size < parts.length) return `{"$allOf":${bodyOf(condition)}}`;
  return `{${parts.map((part) => `${stringifyName(nameOf(part))}:${bodyOf(part)}`).join(',')}}`;
}

/** Returns the name under which a condition stands in its JSON object. A field that begins with a dollar sign gets another. */
function nameOf(condition: Condition): string {
  const escaped = (field = ''): string => (field.startsWith('$') ? `$${field}` : field);
  if ('field' in condition) return escaped(condition.field);
  if (condition.kind === 'some') return escaped(condition.path);
  if (condition.kind === 'words') return condition.fields.length > 1 ? '$hasWords' : escaped(condition.fields[0]);
  if (condition.kind === 'not') return 'field' in condition.part ? nameOf(condition.part) : '$not';
  return `$${condition.kind}Of`;
}

function bodyOf(condition: Condition): string {
  if ('field' in condition) return condition.json;
  if (condition.kind === 'some') return `{"$some":${conditionText(condition.part)}}`;
  if (condition.kind === 'words')
    return condition.fields.length > 1 ? condition.json : `{"$hasWords":${condition.json}}`;
  if (condition.kind !== 'not') return `[${condition.parts.map(conditionText).join(',')}]`;
  return 'field' in condition.part ? `{"$not":${condition.part.json}}` : conditionText(condition.part);
}

function boundsTest(compared: ComparedField, lowers: readonly Limit[], uppers: readonly Limit[]): Test {
  const { field, ignoreCase } = compared;
  const lower = lowers.reduce((a, b) => (a.at < b.at ? b : a));
  const upper = uppers.reduce((a, b) => (a.at > b.at ? b : a));
  if (lower.type === NULL || lowers.some(({ type }) => type !== lower.type))
    throw new FieldError(field, 'needs bounds of one type, which is not null');
  const json = operatorJson(compared, [lower.json, upper.json].filter(Boolean).join(','));
  const ranges = lower.at < upper.at ? [{ start: lower.at, end: upper.at, isPoint: false }] : [];
  return { kind: 'bounds', field, ignoreCase, json, ranges, lower, upper };
}

function operatorJson({ ignoreCase }: ComparedField, operators: string): string {
  return `{${operators}${ignoreCase ? ',"$ignoreCase":true' : ''}}`;
}

function elementOf({ field, ignoreCase }: ComparedField, value: unknown): Packed {
  // If this meant "any", a missing tenant would select the records of all tenants.
  if (value === undefined)
    throw new FieldError(field, 'is undefined: leave it out, or pass null to find missing values');
  const element = encodeElement(value, field);
  return ignoreCase ? foldElement(element) : element;
}
