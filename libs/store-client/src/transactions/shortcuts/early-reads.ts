import type { ReadVersion } from '@synod/messages';
import type { VersionedValue } from '@synod/routing';
import { SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { readInParts } from '../snapshot-reader';
import type { Habit } from './habits';

export type ReadKeys = (keys: readonly Buffer[], ts: Timestamp, newest?: true) => Promise<VersionedValue[]>;

/**
 * Reads of a run that has begun before its timestamp. They ask for the newest rows.
 *
 * Invariant `early-reads-are-one-snapshot`: the function gets such rows only if none is newer than `knownTs`. Each was then unchanged from
 * `knownTs` until its read, so together they are the state at the transaction's start. They may still differ from the state at its
 * timestamp. The function therefore gets rows of that timestamp only after the early ones are confirmed there.
 */
export class EarlyReads {
  private readonly shown: ReadVersion[] = [];
  /** Whether the early rows hold at the timestamp. Once it is set, no read is early any more. */
  confirmation: Promise<boolean> | undefined;

  /** @param knownTs timestamp that the client had before the transaction began */
  constructor(
    private readonly readKeys: ReadKeys,
    private readonly habit: Habit,
    readonly knownTs: Timestamp,
    private readonly beginning: Promise<Timestamp>,
  ) {}

  /** Returns the newest rows once the timestamp has arrived too; undefined if the keys must be read at the timestamp. */
  async tryRead(keys: readonly Buffer[]): Promise<VersionedValue[] | undefined> {
    if (this.confirmation !== undefined) return undefined;
    const { knownTs } = this;
    const [values] = await Promise.all([this.readKeys(keys, knownTs, true).catch(unlessExpired), this.beginning]);
    if (values === undefined || values.some(({ version }) => version > knownTs)) {
      this.habit.pauseEarlyReads();
      return undefined;
    }
    if (this.confirmation !== undefined) return undefined; // A concurrent read has gone on to the timestamp.
    for (const [at, { version }] of values.entries()) this.shown.push({ key: keys[at] as Buffer, version });
    return values;
  }

  /**
   * Reads at a timestamp. If an early row has changed, the run does not count, and goes on at `knownTs`, where all its rows hold. An error
   * would end it sooner, but would reject promises that the function may not await yet.
   */
  async at<T>(ts: Timestamp, read: (ts: Timestamp) => Promise<T>): Promise<T> {
    const [holds, result] = await Promise.all([this.confirm(), read(ts)]);
    return holds ? result : read(this.knownTs);
  }

  /** Ends the early reads, and reports whether they hold at the timestamp. Never rejects. */
  confirm(): Promise<boolean> {
    return (this.confirmation ??= this.readAgain().catch(() => false));
  }

  private async readAgain(): Promise<boolean> {
    const keys = this.shown.map(({ key }) => key);
    if (keys.length === 0) return true;
    const ts = await this.beginning;
    const values = await readInParts(keys, (part) => this.readKeys(part, ts));
    return this.shown.every(({ version }, at) => values[at]?.version === version);
  }
}

/** After a long idle time, the known timestamp lies below the safe point. A missing row may then be a recent deletion. */
function unlessExpired(error: unknown): undefined {
  if (!(error instanceof SynodError) || error.kind !== 'expired') throw error;
}
