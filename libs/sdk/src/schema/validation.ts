import type { RecordSchema, SchemaResult } from '../api/declarations';
import { unmark } from './marks';
import { type Assignment, isSame, type Path, withValues } from './paths';

export type Issue = NonNullable<SchemaResult['issues']>[number];

/** Result of a schema for one input. */
export interface Trial extends SchemaResult {
  readonly thrown?: { readonly error: unknown };
}

/** Result of a schema for a record without the fields that a strict object has refused. */
interface LenientTrial extends Trial {
  readonly input: unknown;
}

/** Fields that zod, Valibot and ArkType add to an issue. Standard Schema cannot say that a field is unknown. */
interface VendorIssue extends Issue {
  readonly code?: unknown;
  readonly keys?: readonly string[];
  readonly expected?: unknown;
}

const ISSUES_MAX = 5;

/** Runs a schema over a copy of a record. A transform may throw for a value that it does not expect, so this counts as an issue. */
export async function trial(schema: RecordSchema, record: unknown): Promise<Trial> {
  try {
    const copy = withValues(record);
    unmark(copy);
    const { value, issues } = await schema['~standard'].validate(copy);
    return issues === undefined ? { value } : { issues };
  } catch (error) {
    return { issues: [{ message: String(error) }], thrown: { error } };
  }
}

/**
 * Runs a schema, and repeats the run without the fields that a strict object does not know. Some libraries report only one such field at a time.
 * @param first result of the schema for the whole record, if the caller has it
 * @param mayRemove reports whether a refused field may be left out
 */
export async function lenientTrial(
  schema: RecordSchema,
  record: unknown,
  first?: Trial,
  mayRemove: (path: Path) => boolean = () => true,
): Promise<LenientTrial> {
  let input = record;
  let result = first ?? (await trial(schema, record));
  for (;;) {
    const unknown = [...(result.issues ?? [])].flatMap(unknownFieldsOf).filter(mayRemove);
    const removals = unknown.map((path): Assignment => [path, undefined]);
    const rest = removals.length === 0 ? input : withValues(input, removals);
    if (isSame(rest, input)) return { ...result, input };
    input = rest;
    result = await trial(schema, input);
  }
}

function pathOf({ path = [] }: Issue): Path {
  return Array.from(path, (step) => {
    const key = typeof step === 'object' ? step.key : step;
    return typeof key === 'number' ? key : String(key);
  });
}

export function firstPathOf([issue]: readonly Issue[]): Path {
  return issue === undefined ? [] : pathOf(issue);
}

/** Returns the fields that a strict object has refused because it does not know them. */
export function unknownFieldsOf(issue: VendorIssue): Path[] {
  if (issue.code === 'unrecognized_keys') return (issue.keys ?? []).map((name) => [...pathOf(issue), name]);
  return issue.expected === 'never' || issue.expected === 'removed' ? [pathOf(issue)] : [];
}

export function issuesText(issues: readonly Issue[]): string {
  const lines = [...issues].slice(0, ISSUES_MAX).map((issue) => {
    const field = pathOf(issue).join('.');
    return field === '' ? issue.message : `${field}: ${issue.message}`;
  });
  return lines.join('; ');
}
