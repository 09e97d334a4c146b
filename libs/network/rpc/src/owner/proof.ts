// Any account can listen on a port and register it as a master. So a client sends no secret, but a signature that fits only one request
// to one address, for a minute.
import { timingSafeEqual } from 'node:crypto';
import type { CalledMethod } from '@synod/runtime';
import type { CallContext } from '../server/call-context';
import type { OwnerSecret } from './owner-secret';
import { existingSecrets } from './secret-file';

export const PROOF_HEADER = 'synod-proof';
const LIFETIME_SECONDS = 60;

/**
 * Returns the metadata that proves a call to come from this account; empty if the account has no secret.
 * @param address advertised address of the node
 */
export function proveOwner<Request>(
  address: string,
  method: Pick<CalledMethod<Request, unknown>, 'path' | 'requestSerialize'>,
  request: Request,
  secrets: readonly OwnerSecret[] = existingSecrets(),
  nowMs = Date.now(),
): Record<string, string> {
  if (secrets.length === 0) return {};
  const seconds = String(Math.floor(nowMs / 1_000));
  const bytes = method.requestSerialize(request);
  const signatures = secrets.map((secret) => secret.sign(headingOf(address, method.path, seconds), bytes));
  return { [PROOF_HEADER]: [seconds, ...signatures].join('.') };
}

/**
 * Reports whether a call has a valid proof.
 * @param address advertised address of this node
 */
export function isProven(
  secret: OwnerSecret,
  address: string,
  call: Pick<CallContext, 'method' | 'metadata' | 'requestBytes'>,
  nowMs = Date.now(),
): boolean {
  const [seconds = '', ...signatures] = call.metadata(PROOF_HEADER)?.split('.') ?? [];
  const isFresh = Math.abs(nowMs / 1_000 - Number(seconds)) <= LIFETIME_SECONDS;
  if (!isFresh || call.requestBytes === undefined) return false;
  const expected = Buffer.from(secret.sign(headingOf(address, call.method, seconds), call.requestBytes));
  return signatures
    .map((signature) => Buffer.from(signature))
    .some((given) => given.length === expected.length && timingSafeEqual(given, expected));
}

function headingOf(address: string, path: string, seconds: string): string {
  return `${address}${path}\n${seconds}\n`;
}
