import { SynodError } from '@synod/runtime';
import { nameOf, type Principal, type User } from './principal';
import type { KeyUse } from './rights';

/**
 * Admission of one request. The handler uses the permit to check the keys of the request before looking anything up. The checks restrict
 * users only: a node that a method admits is trusted with all keys.
 */
export class Permit {
  /** The calling user; undefined for a node, and in a cluster without users. */
  readonly user: User | undefined;

  constructor(
    readonly principal: Principal,
    private readonly refused: (error: SynodError) => void,
  ) {
    this.user = principal.kind === 'user' ? principal : undefined;
  }

  /** @throws {SynodError} `permission-denied` */
  checkKey(use: KeyUse, key: Uint8Array): void {
    if (this.user?.rights.allows(use, key) === false) this.deny(`${use} a key of this request`, grantHint(use));
  }

  /**
   * Checks that the whole range `[start, end)` is readable. An empty `end` means that the range has no end.
   * @throws {SynodError} `permission-denied`
   */
  checkScan(start: Uint8Array, end: Uint8Array): void {
    if (this.user?.rights.allowsScan(start, end) === false) this.deny('read the whole range', grantHint('read'));
  }

  /**
   * Logs a refusal and throws `permission-denied`.
   * @param action words that follow "may not"; they reach the log, so they must contain no keys, values or secrets
   */
  deny(action: string, remedy?: string): never {
    const message = `${nameOf(this.principal)} may not ${action}`;
    const error = new SynodError('permission-denied', remedy === undefined ? message : `${message}; ${remedy}`);
    this.refused(error);
    throw error;
  }
}

function grantHint(use: KeyUse): string {
  return `an administrator can grant the right with \`synod role grant ROLE --${use} PREFIX\``;
}
