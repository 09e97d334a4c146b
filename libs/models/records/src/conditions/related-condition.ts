// A condition with `has` has two layers. The planner and the nodes get only the first, a plain `Condition` that every match meets. The
// client tests the second, which is the rest. So whatever takes a plain condition, such as an index or a check, can never meet a `has`.
import { type Condition, conjunction, disjunction, EVERYTHING, matches, testsOf } from './condition';
import type { Fields } from '../record-json';
import { callOf, checkLimit, conditionOf, emptySearchUnderNot, isOperator, Operator, WRITTEN_MAX } from './operators';

/** Test that a record has a related record, or has none. */
export interface HasTest<Relation> {
  readonly kind: 'has';
  readonly relation: Relation;
  readonly isNegated: boolean;
  /** Side that the caller wants to be read first. */
  readonly lead: 'parent' | 'related' | undefined;
}

/** Condition with at least one `has`, or a plain part of it. Each `not` has moved down to the leaves. */
export type RelatedCondition<Relation> =
  | HasTest<Relation>
  | { readonly kind: 'own'; readonly condition: Condition }
  | { readonly kind: 'all' | 'any'; readonly parts: readonly RelatedCondition<Relation>[] };

export interface DividedCondition<Relation> {
  readonly condition: Condition;
  /** Parts that must hold too. */
  readonly related: readonly RelatedCondition<Relation>[];
  /** Whether a search without words may make the condition match nothing. Its negation is refused. */
  readonly hasEmptySearch?: boolean;
}

/**
 * Checks and divides a condition of a program.
 * @param bind checks the arguments of a `has`
 * @throws {QueryError}
 */
export function dividedCondition<Relation>(
  given: unknown,
  bind: (
    operands: readonly unknown[],
  ) => Pick<HasTest<Relation>, 'relation' | 'lead'> & { readonly hasEmptySearch: boolean },
): DividedCondition<Relation> {
  let partCount = 0;
  let hasEmptySearch = false;
  const noteEmptySearch = (): void => {
    hasEmptySearch = true;
  };
  /** Returns undefined for a part without `has`. */
  const divide = (part: unknown, isNegated: boolean, depth: number): RelatedCondition<Relation> | undefined => {
    if (depth > WRITTEN_MAX.depth) checkLimit('depth', depth);
    if (++partCount > WRITTEN_MAX.parts) checkLimit('tests', partCount);
    const [name, operands = []] = isOperator(part) ? callOf(part) : [];
    if (name === 'has') {
      const { relation, lead, hasEmptySearch: isEmpty } = bind(operands);
      if (isEmpty && isNegated) throw emptySearchUnderNot();
      if (isEmpty) noteEmptySearch();
      return { kind: 'has', isNegated, relation, lead };
    }
    if (name === 'not' && operands.length === 1) return divide(operands[0], !isNegated, depth + 1);
    if (name !== 'allOf' && name !== 'anyOf') return undefined;
    const divided = operands.map((operand) => divide(operand, isNegated, depth + 1));
    const plain = operands.filter((_, at) => divided[at] === undefined);
    if (plain.length === operands.length) return undefined;
    const joined = new Operator(name, plain);
    const own = {
      kind: 'own',
      condition: conditionOf(isNegated ? new Operator('not', [joined]) : joined, noteEmptySearch),
    } as const;
    const kind = (name === 'allOf') === isNegated ? 'any' : 'all';
    return { kind, parts: [...(plain.length > 0 ? [own] : []), ...divided.filter((each) => each !== undefined)] };
  };
  const whole = divide(given, false, 0);
  if (whole === undefined) {
    const condition = conditionOf(given, noteEmptySearch);
    return { condition, related: [], hasEmptySearch };
  }
  const parts = conjunctsIn(whole);
  checkLimit('tests', ownPartsOf(parts).flatMap(testsOf).length);
  return {
    condition: conjunction(parts.map(relaxed)),
    related: parts.filter(({ kind }) => kind !== 'own'),
    hasEmptySearch,
  };
}

/** Returns the `has` in some parts, in the order of their writing. */
export function hasTestsOf<Relation>(parts: readonly RelatedCondition<Relation>[]): HasTest<Relation>[] {
  return parts.flatMap((part) => ('parts' in part ? hasTestsOf(part.parts) : part.kind === 'has' ? [part] : []));
}

/** Returns the plain conditions in some parts. */
export function ownPartsOf(parts: readonly RelatedCondition<unknown>[]): Condition[] {
  return parts.flatMap((part) =>
    'parts' in part ? ownPartsOf(part.parts) : part.kind === 'own' ? part.condition : [],
  );
}

/**
 * Evaluates a condition as far as it can. Returns the answer, or else the first `has` on which it may depend.
 * @param known returns whether the record has a related record; undefined if that is not read yet
 * @throws {FieldError} as `matches` does
 */
export function answerOrOpenTest<Relation>(
  part: RelatedCondition<Relation>,
  record: Fields,
  known: (test: HasTest<Relation>) => boolean | undefined,
): boolean | HasTest<Relation> {
  if (part.kind === 'own') return matches(part.condition, record);
  if (part.kind === 'has') {
    const isFound = known(part);
    return isFound === undefined ? part : isFound !== part.isNegated;
  }
  const decisive = part.kind === 'any';
  let open: HasTest<Relation> | undefined;
  for (const each of part.parts) {
    const answer = answerOrOpenTest(each, record, known);
    if (answer === decisive) return decisive;
    if (typeof answer === 'object') open ??= answer;
  }
  return open ?? !decisive;
}

function conjunctsIn<Relation>(part: RelatedCondition<Relation>): RelatedCondition<Relation>[] {
  const isConjunction = 'parts' in part && (part.kind === 'all' || part.parts.length === 1);
  return isConjunction ? part.parts.flatMap(conjunctsIn) : [part];
}

/** Returns a plain condition that holds wherever a part does. */
function relaxed(part: RelatedCondition<unknown>): Condition {
  if (part.kind === 'own') return part.condition;
  if (part.kind === 'has') return EVERYTHING;
  const parts = part.parts.map(relaxed);
  return part.kind === 'all' ? conjunction(parts) : disjunction(parts);
}
