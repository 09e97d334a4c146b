import type { Audience } from '@synod/messages';
import { Rights } from './rights';

export interface User {
  readonly kind: 'user';
  readonly name: string;
  readonly rights: Rights;
  /** Id of the job that calls on behalf of the user; undefined if the user calls directly. */
  readonly job?: string | undefined;
}

/** Verified identity of a caller. A cluster without users treats every caller as `anyone`, with all rights. */
export type Principal =
  User | { readonly kind: 'node'; readonly role: string; readonly nodeId: string } | { readonly kind: 'anyone' };

export type { Audience };

export function belongsTo(principal: Principal, audience: Audience): boolean {
  if (principal.kind === 'anyone') return true;
  const person = principal.kind === 'user' && principal.job === undefined;
  switch (audience) {
    case 'stranger':
      return true;
    case 'user':
      return person;
    case 'submitter':
      return person && principal.rights.jobs;
    case 'operator':
      return person && principal.rights.operate;
    case 'administrator':
      return person && principal.rights === Rights.ALL;
    case 'job':
      return principal.kind === 'user' && !person;
    case 'store-user':
      return principal.kind === 'user' && (principal.rights.allowsSome('read') || principal.rights.allowsSome('write'));
    default:
      return principal.kind === 'node' && principal.role === audience;
  }
}

/** Returns the name of a principal for logs and error messages. */
export function nameOf(principal: Principal): string {
  switch (principal.kind) {
    case 'anyone':
      return 'the caller';
    case 'node':
      return `${principal.role} node ${principal.nodeId}`;
    case 'user':
      return principal.job === undefined ? `user ${principal.name}` : `job ${principal.job} of user ${principal.name}`;
  }
}
