import { type Condition, holdsThroughout, testsOf } from '../conditions/condition';
import { parseCondition } from '../conditions/condition-json';
import { WorkLimit } from '../conditions/record-work';
import type { Definition } from '../definition';
import type { Draft } from '../draft';
import { FieldError, naming } from '../field-error';
import type { Layout } from '../layout';
import type { Fields } from '../record-json';
import type { DeclaredCheck } from '../rule';

const conditions = new WeakMap<DeclaredCheck, Condition>();
const workLimits = new WeakMap<readonly DeclaredCheck[], WorkLimit>();

export function conditionOfCheck(check: DeclaredCheck): Condition {
  return conditions.getOrInsertComputed(check, ({ condition }) => parseCondition(condition));
}

/**
 * Enforces the invariant `checks-hold` for one write.
 * @throws {SynodError} `invalid-argument`
 */
export function enforceChecks(layout: Layout, { key, checks }: Definition, { place, json, record }: Draft): void {
  if (checks === undefined) return;
  naming(layout.name, () => workLimits.getOrInsertComputed(checks, workLimitOf).check(record, json.length));
  for (const check of checks) {
    const answer = holdsThroughout(conditionOfCheck(check), record);
    if (answer === true) continue;
    const reason = answer === false ? check.condition : answer.message;
    const problem = `the record ${layout.keyText(key, place)} fails the check ${check.name}: ${reason}`;
    throw layout.error('invalid-argument', problem, { reason: 'check-failed', rule: check.name });
  }
}

/** Reports whether a stored record meets one of the checks of a definition, within the limit on their work. */
export function meetsCheck(checks: readonly DeclaredCheck[], check: DeclaredCheck, record: Fields): boolean {
  try {
    workLimits.getOrInsertComputed(checks, workLimitOf).check(record);
  } catch (error) {
    if (error instanceof FieldError) return false;
    throw error;
  }
  return holdsThroughout(conditionOfCheck(check), record) === true;
}

function workLimitOf(checks: readonly DeclaredCheck[]): WorkLimit {
  const paths = checks.flatMap((check) => testsOf(conditionOfCheck(check)).map(({ field }) => field));
  return new WorkLimit(paths, 'comparisons in checks');
}
