import { invariant } from '@synod/invariant';
import { EtcdError } from '../state/errors';
import type { ApplyResult } from '../state/results';

/**
 * Returns the result of a successful command.
 * @throws {EtcdError} if the state machine rejected the command
 */
export function resultOf<K extends ApplyResult['kind']>(
  kind: K,
  result: ApplyResult,
): Extract<ApplyResult, { readonly kind: K }> {
  if (result.kind === 'refused') throw new EtcdError(result.error);
  invariant(result.kind === kind, 'result-fits-its-command', () => `${result.kind} of a ${kind}`);
  return result as Extract<ApplyResult, { readonly kind: K }>;
}
