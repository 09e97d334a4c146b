// Facts that follow from a condition. Any field may be an array, so two tests of one field can hold for different elements. Their ranges
// are therefore never intersected.
import { HIGHEST, isText } from '../tuple';
import { type Condition, conditionText, negation } from './condition';
import type { ComparedField } from './field-values';
import { foldElement } from './letter-case';
import { complementOf, liesWithin, type Range, unionOf } from './ranges';

/** Ranges in which every matching record has a value of some field. */
export interface Restriction {
  readonly ranges: readonly Range[];
  /** Origin of the ranges. An exclusion comes from `not`, and mostly leaves many records. */
  readonly kind: (typeof KINDS)[number];
  /** Part of the condition that holds for every record with a value in the ranges, if there is one. */
  readonly settles: Condition | undefined;
}

/** Kinds of restrictions, narrowest first. */
const KINDS = ['points', 'ranges', 'exclusion'] as const;

/** Restrictions that took work to derive, by field. The planner asks again for each index and each branch. */
const derived = new WeakMap<Condition, Map<string, Restriction | undefined>>();

/** Returns the narrowest restriction that a condition puts on a field; undefined if a matching record may have any value. */
export function restrictionOf(condition: Condition, compared: ComparedField): Restriction | undefined {
  if (condition.kind === 'all') return narrowestOf(condition.parts, compared);
  if (condition.kind === 'words') return undefined;
  if ('field' in condition) {
    if (condition.field !== compared.field || 'text' in condition) return undefined;
    if (condition.ignoreCase === compared.ignoreCase)
      return { ranges: condition.ranges, kind: condition.kind === 'values' ? 'points' : 'ranges', settles: condition };
  }
  const name = `${compared.ignoreCase} ${compared.field}`;
  const known = derived.get(condition) ?? new Map<string, Restriction | undefined>();
  if (!known.has(name)) derived.set(condition, known.set(name, derive(condition, compared)));
  return known.get(name);
}

/** Reports whether every record that matches `given` also matches `wanted`. It may miss a true implication, but never claims a false one. */
export function implies(given: Condition, wanted: Condition): boolean {
  if (wanted.kind === 'all') return wanted.parts.every((part) => implies(given, part));
  if (given.kind === 'any') return given.parts.every((part) => implies(part, wanted));
  if (wanted.kind === 'any' && wanted.parts.some((part) => implies(given, part))) return true;
  if (given.kind === 'all') return given.parts.some((part) => isWithin(part, wanted));
  return isWithin(given, wanted);
}

/** Compares two conditions without searching their parts, which could take exponential time. */
function isWithin(given: Condition, wanted: Condition): boolean {
  if (given.kind === 'not' && wanted.kind === 'not') return isWithin(wanted.part, given.part);
  if (!('ranges' in wanted)) return given.kind === wanted.kind && conditionText(given) === conditionText(wanted);
  const restriction = restrictionOf(given, wanted);
  return restriction !== undefined && liesWithin(restriction.ranges, wanted.ranges);
}

function narrowestOf(parts: readonly Condition[], compared: ComparedField): Restriction | undefined {
  let best: Restriction | undefined;
  for (const part of parts) {
    const next = restrictionOf(part, compared);
    if (next === undefined) continue;
    const gain =
      best && (KINDS.indexOf(best.kind) - KINDS.indexOf(next.kind) || best.ranges.length - next.ranges.length);
    if (gain === undefined || gain > 0) best = next;
  }
  return best;
}

function derive(condition: Condition, compared: ComparedField): Restriction | undefined {
  if (condition.kind === 'some') {
    if (!compared.field.startsWith(`${condition.path}.`)) return undefined;
    const inner = restrictionOf(condition.part, {
      ...compared,
      field: compared.field.slice(condition.path.length + 1),
    });
    // An entry does not tell which element has its value.
    return inner && { ...inner, settles: undefined };
  }
  if (condition.kind === 'not') {
    const excluded = restrictionOf(condition.part, compared);
    if (excluded?.settles !== condition.part)
      return condition.part.kind === 'any' ? narrowestOf(condition.part.parts.map(negation), compared) : undefined;
    return { ranges: complementOf(excluded.ranges), kind: 'exclusion', settles: undefined };
  }
  if (condition.kind === 'any') {
    const branches = condition.parts.map((part) => restrictionOf(part, compared));
    if (!branches.every((branch) => branch !== undefined)) return undefined;
    return {
      ranges: unionOf(branches.flatMap(({ ranges }) => ranges)),
      kind: KINDS.findLast((kind) => branches.some((branch) => branch.kind === kind)) ?? 'points',
      settles: branches.every(({ settles }, at) => settles === condition.parts[at]) ? condition : undefined,
    };
  }
  return 'ranges' in condition ? inOtherCase(condition) : undefined;
}

/** Returns the restriction of a test for an index that treats letter case in the other way. */
function inOtherCase(test: Extract<Condition, { ranges: unknown }>): Restriction | undefined {
  const kind = test.kind === 'values' ? 'points' : 'ranges';
  if (!test.ranges.some(({ start }) => isText(start))) return { ranges: test.ranges, kind, settles: test };
  if (test.ignoreCase || test.kind === 'bounds') return undefined;
  const folded = test.ranges.map(({ start, isPoint }) => ({
    start: foldElement(start),
    end: foldElement(start) + HIGHEST,
    isPoint,
  }));
  return { ranges: unionOf(folded), kind, settles: undefined };
}
