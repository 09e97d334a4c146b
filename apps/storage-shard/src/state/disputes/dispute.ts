import { checkedKeysOf, type Ruling, writesOf } from '@synod/messages';
import { ByteReader, ByteWriter, FORMATS, SynodError } from '@synod/runtime';
import type { Key, ShardId, TxnHandle, Work } from '@synod/two-phase-commit';
import type { ShardCommand } from '../commands';
import { keyBytes, keyText, keyName } from '../rows/key-text';
import type { LockTable } from '../rows/lock-table';
import { laterRelease, readValue, type Value, writeValue } from '../rows/row-codec';
import { ROWS } from '../rows/shard-rows';
import { keyOfSubject, keySubject, sessionSubject, type Subject, txnSubject, WHOLE_SHARD } from './subject';

/** Key of the row that stores the open dispute, without the shard's prefix. */
export const DISPUTE_ROW = Buffer.of(ROWS.dispute);
/** Maximum memory for the subjects of a dispute, in bytes. A larger dispute stops the whole shard. */
const SUBJECTS_BYTES_MAX = 512 << 10;
/** Estimated memory for a subject beside its characters, in bytes. */
const SUBJECT_BYTES = 32;

/** Set of subjects that takes a bounded amount of memory. When it is full, it stands for the whole shard. */
export class Subjects {
  private readonly all = new Set<Subject>();
  private bytes = 0;

  constructor(subjects: Iterable<Subject> = []) {
    for (const subject of subjects) this.add(subject);
  }

  add(subject: Subject): void {
    if (this.all.has(subject)) return;
    this.bytes += SUBJECT_BYTES + subject.length;
    this.all.add(this.bytes > SUBJECTS_BYTES_MAX ? WHOLE_SHARD : subject);
  }

  has(subject: Subject): boolean {
    return this.all.has(subject);
  }

  covers(subject: Subject): boolean {
    return this.all.has(subject) || this.all.has(WHOLE_SHARD);
  }

  list(): Subject[] {
    return [...this.all];
  }
}

/**
 * Rows in which the replicas of a shard differ without a majority. The dispute is a row of the shard, so every leader and every snapshot
 * has it.
 *
 * Invariant `disputed-rows-are-not-served`: no answer depends on a disputed row.
 * Invariant `disputed-rows-stay-unchanged`: no command changes a disputed key, so the recorded variants stay current.
 */
export class Dispute {
  /** Disputed keys of users. */
  readonly keys: readonly Key[];

  constructor(
    private readonly shard: ShardId,
    readonly subjects: Subjects,
    /** Operator's choice that the leader is carrying out. */
    readonly ruling?: Ruling,
  ) {
    this.keys = subjects.list().flatMap((subject) => keyOfSubject(subject) ?? []);
  }

  static decode(shard: ShardId, row: Value): Dispute | undefined {
    if (row === undefined) return undefined;
    const from = new ByteReader(row, 'dispute');
    const format = from.byte();
    if (format !== FORMATS.disputeRows) throw laterRelease('dispute', format);
    const subjects = new Subjects(Array.from({ length: from.varint() }, () => keyText(from.blob())));
    const ruling = from.isAtEnd ? undefined : { nodeId: from.blob().toString(), key: readValue(from) };
    from.end();
    return new Dispute(shard, subjects, ruling);
  }

  encode(): Buffer {
    const subjects = this.subjects.list();
    const to = new ByteWriter().byte(FORMATS.disputeRows).varint(subjects.length);
    for (const subject of subjects) to.blob(keyBytes(subject));
    if (this.ruling !== undefined) writeValue(to.blob(Buffer.from(this.ruling.nodeId)), this.ruling.key);
    return to.finish();
  }

  get wholeShard(): boolean {
    return this.subjects.covers(WHOLE_SHARD);
  }

  /** @throws {SynodError} `disputed` if one of the keys is disputed */
  checkKeys(keys: readonly Key[]): void {
    const key = keys.find((each) => this.subjects.covers(keySubject(each)));
    if (key !== undefined) throw this.error(keyName(key));
  }

  /** @throws {SynodError} `disputed` if a key in `[start, end)` is disputed, even a key that this replica lacks */
  checkRange(start: Buffer, end: Buffer | undefined): void {
    this.checkSpan(keyText(start), end && keyText(end));
  }

  /** @throws {SynodError} `disputed` if the records of the transaction are disputed */
  checkTxn(txn: TxnHandle): void {
    if (this.subjects.covers(txnSubject(txn))) throw this.error(`the outcome of transaction ${txn.id}`);
  }

  /** @throws {SynodError} `disputed` if the attempt has read or wants to write a disputed key */
  checkWork({ attempt, reads, writes, ranges = [] }: Work<unknown>): void {
    this.checkKeys([...reads, ...writes].map(({ key }) => key));
    for (const { start, end } of ranges) this.checkSpan(start, end);
    this.checkTxn(attempt.txn);
  }

  /**
   * Returns the part of a command that the leader may propose. Expiry and garbage collection go on without the disputed rows.
   * @throws {SynodError} `disputed` if the command needs a disputed row
   */
  admit(command: ShardCommand, locks: LockTable): ShardCommand {
    if (command.kind === 'overwrite') return command;
    if (this.wholeShard) throw this.error('every key');
    const isFree = (key: Buffer): boolean => !this.subjects.covers(keySubject(keyText(key)));
    const checkIntents = (txn: TxnHandle): void => this.checkKeys(locks.prepared(txn)?.exclusive ?? []);
    switch (command.kind) {
      case 'mutate': {
        const { session: id, owner, mutations } = command.batch;
        this.checkKeys(writesOf(mutations).map(({ key }) => keyText(key)));
        this.checkKeys(checkedKeysOf(mutations).map(keyText));
        // As after the expiry of a session, the client opens another session.
        if (this.subjects.covers(sessionSubject({ id, owner })))
          throw new SynodError(
            'failed-precondition',
            `session ${id} is disputed at shard ${this.shard}; open a new one`,
          );
        return command;
      }
      case 'prepare':
      case 'stamped-prepare':
      case 'commit-one-phase':
        this.checkWork(command.work);
        checkIntents(command.work.attempt.txn);
        return command;
      case 'decide':
      case 'resolve':
        this.checkTxn(command.txn);
        if ((command.kind === 'decide' ? command.proposal : command.outcome).state === 'committed')
          checkIntents(command.txn);
        return command;
      case 'expire':
        return { ...command, keys: command.keys.filter(isFree) };
      case 'collect':
        return {
          ...command,
          versions: command.versions.filter(({ key }) => isFree(key)),
          txns: command.txns.filter((txn) => !this.subjects.covers(txnSubject(txn))),
        };
      case 'split':
        throw this.error('a row of the split');
      case 'drop-range':
        this.checkRange(command.start, command.end);
        return command;
      case 'forget-drops':
      case 'hold':
      case 'raise-floor':
        return command;
    }
  }

  private checkSpan(start: Key, end: Key | undefined): void {
    if (this.wholeShard) throw this.error('every key');
    this.checkKeys(this.keys.filter((key) => key >= start && (end === undefined || key < end)));
  }

  private error(what: string): SynodError {
    // `keyName` leaves the control characters above ASCII as they are.
    const safe = what.replace(/[\x7f-\x9f]/g, (control) => `\\u00${control.charCodeAt(0).toString(16)}`);
    return new SynodError(
      'disputed',
      `${safe} is disputed: the replicas of shard ${this.shard} differ, and no majority shows which is right; an operator must run "synod disputes"`,
    );
  }
}
