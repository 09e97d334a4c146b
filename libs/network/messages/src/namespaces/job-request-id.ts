import { createHash } from 'node:crypto';
import type { Namespace } from './namespace';

/** Keeps the same request id of a job in two namespaces apart. The hash keeps it within the master's limit. */
export function jobRequestIdIn(namespace: Namespace, requestId: string): string {
  if (namespace.isDefault || requestId === '') return requestId;
  return namespace.qualify(createHash('sha256').update(requestId).digest('hex'));
}
