import type { Footprint } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import type { TxnHandle } from '@synod/two-phase-commit';
import { ownedTxnId } from './ownership';
import { nameOf, type Principal, type User } from './principal';
import type { KeyUse } from './rights';

/**
 * Admission of one request. The handler uses the permit to check the keys of the request before looking anything up. The checks restrict
 * users only: a node that a method admits is trusted with all keys.
 */
export class Permit {
  /** Permit of every request in a cluster without users. */
  static readonly OPEN = new Permit({ kind: 'anyone' }, () => undefined);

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
    if (this.user?.rights.allows(use, key) === false)
      this.deny(`${use} a key of this request`, grantHint(`--${use} PREFIX`));
  }

  /**
   * Checks that the whole range `[start, end)` is readable. An empty `end` means that the range has no end.
   * @throws {SynodError} `permission-denied`
   */
  checkScan(start: Uint8Array, end: Uint8Array): void {
    if (this.user?.rights.allowsScan(start, end) === false)
      this.deny('read the whole range', grantHint('--read PREFIX'));
  }

  /**
   * Checks the keys of a commit. Reads count too, because their validation reveals versions and takes locks.
   * @throws {SynodError} `permission-denied`
   */
  checkFootprint({ reads, ranges, writes }: Footprint): void {
    if (this.user === undefined) return;
    for (const { key } of reads) this.checkKey('read', key);
    for (const { start, end } of ranges) this.checkScan(start, end);
    for (const { key } of writes) this.checkKey('write', key);
  }

  /**
   * Checks that the caller may commit or abort a transaction. Both store a decision record, so a user who may only read is refused.
   * @throws {SynodError} `permission-denied`
   */
  checkOwnTxn({ id }: TxnHandle): void {
    if (this.user === undefined) return;
    if (!this.user.rights.allowsSome('write')) this.deny('decide transactions', grantHint('--write PREFIX'));
    if (id !== ownedTxnId(id, this.user.name)) this.deny('use the transaction of another user');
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

/** Returns the remedy for a missing right. */
export function grantHint(flags: string): string {
  return `an administrator can grant the right with \`synod role grant ROLE ${flags}\``;
}
