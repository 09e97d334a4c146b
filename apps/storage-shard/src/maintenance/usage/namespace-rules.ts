import { fencedNamespace, type StorageRequest } from '@synod/messages';
import type { StoreSettings } from '@synod/metadata';

type Rule = typeof fencedNamespace;

/** Returns the first of some namespaces in which a rule refuses a write of a request. */
export function refusedBy(rule: Rule, request: StorageRequest, namespaces: Parameters<Rule>[1]): string | undefined {
  if (request.kind === 'prepare' || request.kind === 'commit-one-phase') return rule(request, namespaces);
  if (request.kind === 'increment') {
    const writes = request.increments.map(({ key }) => ({ key, value: undefined, by: 0 }));
    return rule({ reads: [], writes }, namespaces);
  }
  for (const mutation of request.kind === 'mutate' ? request.mutations : []) {
    const name = rule(mutation, namespaces);
    if (name !== undefined) return name;
  }
  return undefined;
}

/** Returns all namespaces whose fence refuses a write of a request. */
export function fencesMetBy(request: StorageRequest, fenced: NonNullable<StoreSettings['fenced']>): string[] {
  return fenced.filter((name) => refusedBy(fencedNamespace, request, new Set([name])) !== undefined);
}
