import { type ErrorKind, type ErrorReason, SynodError } from '@synod/runtime';

/** Value that a field cannot have. `naming` adds the collection. */
export class FieldError extends SynodError {
  constructor(field: string, problem: string, reason?: ErrorReason) {
    super('invalid-argument', `${field === '' ? 'the record' : `the field ${JSON.stringify(field)}`} ${problem}`, {
      ...(reason && { reason }),
      ...(field !== '' && { field }),
    });
  }
}

/** Mistake in a condition, or in the options of a query. `naming` adds the collection. */
export class QueryError extends SynodError {
  constructor(problem: string) {
    super('invalid-argument', problem);
  }
}

/** Returns an error whose message begins with the name of a collection. */
export function collectionError(
  collection: string,
  kind: ErrorKind,
  problem: string,
  details?: SynodError['details'],
): SynodError {
  return new SynodError(kind, `collection ${collection}: ${problem}`, { ...details, collection });
}

/** Runs `work`, and adds the name of a collection to a `FieldError` or a `QueryError`. */
export function naming<T>(collection: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw error instanceof FieldError || error instanceof QueryError
      ? collectionError(collection, error.kind, error.message, error.details)
      : error;
  }
}

/** Describes a refused value. Quotes no text, which may be a secret. */
export function describe(value: unknown): string {
  if (value == null || typeof value === 'number') return String(value);
  if (typeof value !== 'object') return `a ${typeof value}`;
  return `of type ${(value.constructor as { name?: string } | undefined)?.name ?? 'Object'}`;
}
