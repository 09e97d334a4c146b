// The first run of a function may take two shortcuts, if its `Habit` allows them.
//   early reads   the function begins before its timestamp has arrived
//   guesses       an insert takes its rows for absent, and its definition for unchanged
// Neither produces an outcome of its own. If one fails, the run does not count, and the function runs again without shortcuts.
import type { ReadVersion } from '@synod/messages';
import type { VersionedValue } from '@synod/routing';
import { type Cancel, SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { readInParts } from '../snapshot-reader';
import { EarlyReads, type ReadKeys } from './early-reads';
import type { Habit } from './habits';

/** Timestamp of a transaction, which may still be on its way. */
export interface Beginning {
  readonly ts: () => Timestamp | undefined;
  readonly arrival: Promise<Timestamp>;
  /** Highest timestamp that the client had before the transaction began. */
  readonly knownTs: Timestamp;
}

/**
 * Shortcuts of one run. A run that takes none still teaches the habit.
 *
 * Invariant `guesses-are-checked`: the function gets no further row, and its caller no result or error, before a read or the commit has
 * confirmed every guess.
 */
export class Shortcuts {
  private readonly early: EarlyReads | undefined;
  private readonly unchecked: ReadVersion[] = [];
  private checking: Promise<void> | undefined;
  private mayGuess: boolean;
  /** Whether the function has waited for a read, and so for its timestamp. */
  private hasWaited = false;
  /** Cancels the timer that runs from the first insert to the end of the function. */
  private cancelTimer: Cancel | undefined;
  private hasFailed = false;

  constructor(
    private readonly readKeys: ReadKeys,
    private readonly habit: Habit,
    private readonly beginning: Beginning,
  ) {
    if (beginning.ts() === undefined)
      this.early = new EarlyReads(readKeys, habit, beginning.knownTs, beginning.arrival);
    this.mayGuess = habit.guesses;
  }

  get hasBegunEarly(): boolean {
    return this.early !== undefined;
  }

  /** Whether the run has anything that `mayCommit` or `holdsWithoutCommit` could refuse. */
  get areTaken(): boolean {
    return this.hasBegunEarly || this.unchecked.length > 0;
  }

  /**
   * Returns the timestamp. If it has not arrived, the run goes on with an older one, and does not count. An error could reject a promise
   * that the function does not await yet, which ends the process.
   */
  timestamp(): Timestamp {
    if (!this.hasWaited) this.habit.endEarlyReads();
    const ts = this.beginning.ts();
    if (ts !== undefined) return ts;
    this.hasFailed = true;
    this.mayGuess = false;
    return this.beginning.knownTs;
  }

  /** Notes that the run depends on the exact snapshot of its timestamp. Returns a promise only if the timestamp has not arrived. */
  needSnapshot(): Promise<unknown> | undefined {
    this.habit.endEarlyReads();
    void this.early?.confirm();
    return this.beginning.ts() === undefined ? this.beginning.arrival : undefined;
  }

  /** Notes that an insert has succeeded. A function that then waits, or inserts again, does more than its source text shows. */
  noteInsert(): void {
    if (this.cancelTimer === undefined) this.cancelTimer = this.habit.endGuessesAfterTurn();
    else this.habit.endGuesses();
  }

  noteEnd(): void {
    this.noteWait();
    this.cancelTimer?.();
  }

  /** Notes that a read was answered. An early run has its timestamp from then on too. */
  noteWait(): void {
    this.hasWaited = true;
  }

  noteDuplicate(): void {
    this.habit.endGuesses();
  }

  /** Notes that the commit was refused because of a key. A changed definition says nothing about the function. */
  noteRefusal(cause: Buffer | undefined): void {
    if (cause !== undefined && this.unchecked.some(({ key, version }) => version === 0n && key.equals(cause)))
      this.habit.endGuesses();
  }

  /** Takes the live versions of rows for granted. Returns false if the caller must read them. */
  tryGuess(rows: readonly ReadVersion[]): boolean {
    const ts = this.beginning.ts() ?? this.beginning.knownTs;
    // A definition may be newer than the snapshot.
    if (!this.mayGuess || rows.some(({ version }) => version > ts)) return false;
    for (const row of rows) this.unchecked.push(row);
    return true;
  }

  /** Ends both shortcuts before a locking read, which may move the snapshot. */
  async beforeLock(): Promise<void> {
    this.mayGuess = false;
    await this.needSnapshot();
    await this.afterGuesses(Promise.resolve());
  }

  /** @param movedTs timestamp to which a locking read moves the snapshot */
  read(keys: readonly Buffer[], movedTs: Timestamp | undefined): Promise<VersionedValue[]> {
    return this.afterGuesses(this.fetch(keys, movedTs));
  }

  scan<T>(ts: Timestamp, scan: (ts: Timestamp) => Promise<T>): Promise<T> {
    return this.afterGuesses(this.early?.at(ts, scan) ?? scan(ts));
  }

  /** Reports whether the run may be committed. The commit checks the remaining guesses. */
  async mayCommit(): Promise<boolean> {
    return (await this.early?.confirmation) !== false && !this.hasFailed;
  }

  /** Reports whether the run counts although nothing commits. */
  async holdsWithoutCommit(): Promise<boolean> {
    await this.checkGuesses();
    return this.mayCommit();
  }

  private fetch(keys: readonly Buffer[], movedTs?: Timestamp): Promise<VersionedValue[]> {
    const { early, beginning } = this;
    // Only an early run can lack its timestamp.
    if (early === undefined) return this.readKeys(keys, movedTs ?? (beginning.ts() as Timestamp));
    return early
      .tryRead(keys)
      .then(
        async (values) => values ?? early.at(movedTs ?? (await beginning.arrival), (ts) => this.readKeys(keys, ts)),
      );
  }

  private afterGuesses<T>(reading: Promise<T>): Promise<T> {
    if (this.unchecked.length === 0) return reading;
    return Promise.all([reading, this.checkGuesses()]).then(([result]) => {
      if (this.hasFailed) throw runsAgain();
      return result;
    });
  }

  private async checkGuesses(): Promise<void> {
    while (this.unchecked.length > 0 && !this.hasFailed)
      await (this.checking ??= this.readGuesses().finally(() => (this.checking = undefined)));
  }

  private async readGuesses(): Promise<void> {
    const keys = this.unchecked.map(({ key }) => key);
    const values = await readInParts(keys, (part) => this.fetch(part)).catch(unlessDenied);
    const isRight = ({ value, version }: VersionedValue, at: number): boolean =>
      (value === undefined ? 0n : version) === this.unchecked[at]?.version;
    if (values?.every(isRight) === true) {
      this.unchecked.splice(0, keys.length);
      return;
    }
    this.hasFailed = true;
    this.habit.endGuesses();
  }
}

/** The next run reports a missing right at the insert, where the function expects it. */
function unlessDenied(error: unknown): undefined {
  if (!(error instanceof SynodError) || error.kind !== 'permission-denied') throw error;
}

function runsAgain(): SynodError {
  return new SynodError('conflict', "this run of the transaction's function does not count; the function runs again");
}
