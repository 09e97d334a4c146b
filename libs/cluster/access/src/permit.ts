import {
  type Claim,
  collectionOf,
  type Footprint,
  isJobRowKey,
  isOrderedKey,
  jobRowKey,
  Namespace,
  queueNameOf,
} from '@synod/messages';
import { type Cancel, prefixEnd, SynodError } from '@synod/runtime';
import type { TxnHandle } from '@synod/two-phase-commit';
import { ownedTxnId } from './ownership';
import { nameOf, type Principal, type User } from './principal';
import { type KeyUse, Rights } from './rights';

/** Length of a key that an error shows. */
const SHOWN_KEY_BYTES = 320;

/** Effect that a call has had so far. */
export type Effect = 'none' | 'possible';

/** Adds the call of a permit to the open calls of its guard. */
export type Follow = (permit: Permit, end: (error: SynodError) => void) => Cancel;

/**
 * Access rights of one admitted request. The handler must check the request's keys against these rights before it looks up any data. Only
 * users are restricted; an admitted node may access all keys.
 */
export class Permit {
  /** Permit that allows everything. Used for all requests in a cluster without users. */
  static readonly OPEN = new Permit({ kind: 'anyone' }, () => undefined);

  /** User who made the request; undefined if the caller is a node or the cluster has no users. */
  user: User | undefined;
  /** Checks that were made since `follow`; undefined before. */
  private checks: ((present: Permit) => void)[] | undefined;
  private effect: Effect = 'possible';

  constructor(
    readonly principal: Principal,
    private readonly refused: (error: SynodError) => void,
    private readonly addOpenCall?: Follow,
  ) {
    this.user = principal.kind === 'user' ? principal : undefined;
  }

  /**
   * Keeps the permit of a call that may last current. Calls `end` once the caller would no longer be admitted, or would fail one of the
   * checks that are made from now on.
   * @returns the function to call when the call is over
   */
  follow(end: (error: SynodError) => void): Cancel {
    if (this.addOpenCall === undefined) return () => undefined;
    this.checks = [];
    return this.addOpenCall(this, end);
  }

  /** Whether a call that is cut off now must report an unknown outcome. */
  get mayHaveEffect(): boolean {
    return this.effect === 'possible';
  }

  /** Notes that the call has written nothing, or that it is about to write. Without a note, an effect counts as possible. */
  noteEffect(effect: Effect): void {
    if (this.user !== undefined) this.effect = effect;
  }

  /**
   * Takes over the rights of a newer permit of the same caller, and repeats the checks with them.
   * @throws {SynodError} `permission-denied`
   */
  renew(present: Permit): void {
    this.user = present.user;
    for (const check of this.checks ?? []) check(present);
  }

  /** @throws {SynodError} `permission-denied` unless the user has the right to operate */
  checkOperator(action: string): void {
    if (this.user?.rights.operate === false) this.deny(action, grantHint('--operate'));
    this.checks?.push((present) => present.checkOperator(action));
  }

  /**
   * Checks that the user may access a key. Only a job itself may write the rows that store its progress; no role grants that right.
   * @throws {SynodError} `permission-denied`
   */
  checkKey(use: KeyUse, key: Uint8Array): void {
    if (this.user === undefined) return;
    if (use === 'write' && isJobRowKey(key) && !this.jobRights().allows(use, key))
      this.deny('write a key that is reserved for the progress of a job', 'choose another prefix');
    if (!this.user.rights.allows(use, key) && !this.jobRights().allows(use, key))
      this.denyKeys(use, Buffer.from(key), 'the key');
    this.checks?.push((present) => present.checkKey(use, key));
  }

  /**
   * Checks that the user may access the whole range `[start, end)`. An empty `end` means that the range has no end.
   * @throws {SynodError} `permission-denied`
   */
  checkScan(start: Uint8Array, end: Uint8Array, use: KeyUse = 'read'): void {
    if (this.user?.rights.allowsScan(start, end, use) !== false || this.jobRights().allowsScan(start, end, use)) {
      this.checks?.push((present) => present.checkScan(start, end, use));
      return;
    }
    const first = Buffer.from(start);
    const isPrefix = prefixEnd(first)?.equals(end) ?? end.length === 0;
    this.denyKeys(use, first, isPrefix ? 'the prefix' : 'the whole range from');
  }

  /**
   * Checks that the user may access all keys of a commit. This includes the keys that were only read: the commit locks them and reveals
   * whether they have changed.
   * @throws {SynodError} `permission-denied`
   */
  checkFootprint({ reads, ranges, writes }: Footprint): void {
    if (this.user === undefined) return;
    for (const { key } of reads) this.checkKey('read', key);
    for (const { start, end } of ranges) this.checkScan(start, end);
    for (const { key, by } of writes) {
      this.checkKey('write', key);
      // A failed increment reveals something about the value.
      if (by !== undefined) this.checkKey('read', key);
    }
  }

  /** Reports whether the user may write every key of a claim. Other claims would let a reader hold up writers. */
  mayClaim({ key, end }: Claim): boolean {
    if (this.user === undefined) return true;
    const rights = isJobRowKey(key) ? this.jobRights() : this.user.rights;
    return end === undefined ? rights.allows('write', key) : rights.allowsScan(key, end, 'write');
  }

  /**
   * Checks that the caller may commit or abort a transaction. Read-only users are rejected, because even an abort writes a decision record.
   * @throws {SynodError} `permission-denied`
   */
  checkOwnTxn({ id }: TxnHandle): void {
    if (this.user === undefined) return;
    if (!this.user.rights.allowsSome('write')) this.deny('decide transactions', grantHint('--write PREFIX'));
    if (id !== ownedTxnId(id, this.user.name)) this.deny('use the transaction of another user');
  }

  /**
   * Logs a rejected call and throws `permission-denied`.
   * @param action text that completes the message "… may not …". The text is logged, so it must contain no keys, values or secrets.
   */
  deny(action: string, remedy?: string): never {
    const error = this.denial(action, remedy);
    this.refused(error);
    throw error;
  }

  /**
   * Denies a key, or a range by its first key. Only the caller learns which keys they were; the log must not have them.
   * @param noun text before the key in the error
   */
  private denyKeys(use: KeyUse, key: Buffer, noun: string): never {
    const { named, unnamed, flags } = deniedIn(use, key, noun);
    this.refused(this.denial(`${use} ${unnamed} of this request`, grantHint(flags)));
    throw this.denial(`${use} ${named}`, grantHint(flags));
  }

  private denial(action: string, remedy: string | undefined): SynodError {
    const message = `${nameOf(this.principal)} may not ${action}`;
    return new SynodError('permission-denied', remedy === undefined ? message : `${message}; ${remedy}`);
  }

  /** Returns the extra rights of a job, in addition to its owner's rights. A job may read and write the rows that store its progress. */
  private jobRights(): Rights {
    const job = this.user?.job;
    return new Rights(job === undefined ? [] : [{ kind: 'store', prefix: jobRowKey(job), use: 'read-write' }]);
  }
}

interface Denied {
  readonly named: string;
  /** Text for the log, without keys and names. */
  readonly unnamed: string;
  /** Flags of `synod role grant` that would allow the access. */
  readonly flags: string;
}

function deniedIn(use: KeyUse, key: Buffer, noun: string): Denied {
  const namespace = Namespace.ofKey(key, isOrderedKey(key) ? 'collections' : 'keys');
  if (namespace.isDefault) return deniedThing(use, key, noun);
  const { named, unnamed, flags } = deniedThing(use, isOrderedKey(key) ? key : namespace.keys.remove(key), noun);
  return { named: `${named} in the namespace ${namespace.name}`, unnamed, flags: `--namespace NAME ${flags}` };
}

/** Describes denied keys. Users of a collection or a queue never see its keys, so these go by their names. */
function deniedThing(use: KeyUse, key: Buffer, noun: string): Denied {
  if (isOrderedKey(key)) {
    const qualified = collectionOf(key);
    const collection = qualified && Namespace.split(qualified).name;
    const named = collection === undefined ? 'the collections' : `the collection ${JSON.stringify(collection)}`;
    return { named, unnamed: 'a collection', flags: use === 'read' ? '--read-collection NAME' : '--collection NAME' };
  }
  const queue = queueNameOf(key);
  if (queue !== undefined)
    return { named: `the queue ${JSON.stringify(queue)}`, unnamed: 'a queue', flags: '--queue NAME' };
  const text = key.subarray(0, SHOWN_KEY_BYTES).toString() + (key.length > SHOWN_KEY_BYTES ? '…' : '');
  return { named: `${noun} ${JSON.stringify(text)}`, unnamed: 'a key', flags: `--${use} PREFIX` };
}

/** Returns advice for an error message on how to obtain a missing right. */
export function grantHint(flags: string): string {
  return `an administrator can grant the right with \`synod role grant ROLE ${flags}\``;
}
