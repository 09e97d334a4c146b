import type { RecordSchema, SchemaResult } from '../api/collections';
import { type Path, withValues } from './paths';

export type Issue = NonNullable<SchemaResult['issues']>[number];

/** Result of a schema for one input. */
export interface Trial extends SchemaResult {
  readonly thrown?: { readonly error: unknown };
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
    const { value, issues } = await schema['~standard'].validate(withValues(record));
    return issues === undefined ? { value } : { issues };
  } catch (error) {
    return { issues: [{ message: String(error) }], thrown: { error } };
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
