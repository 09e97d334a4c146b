import { statusOf } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import type { Failure } from './api';

/** Describes an error for the page. */
export function failureOf(error: unknown): Failure {
  if (!(error instanceof SynodError)) return { kind: 'internal', message: String(error) };
  const isRefusal = error.kind === 'permission-denied' || error.kind === 'unauthenticated';
  // Every node would refuse alike, so the address of the node that did is noise.
  const message = (isRefusal ? statusOf(error)?.details : undefined) ?? error.message;
  const { reason } = error.details;
  return { kind: error.kind, message, ...(reason && { reason }) };
}

export function isKind(error: unknown, kind: SynodError['kind']): boolean {
  return error instanceof SynodError && error.kind === kind;
}
