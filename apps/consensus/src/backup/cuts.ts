import { type CoordinationChange, type Cut, limitChangeOf } from '@synod/metadata';
import { type Store, SynodError } from '@synod/runtime';
import type { TimestampService } from '../cluster/timestamp-service';
import type { CoordinationHost } from '../coordination-host';
import type { StateSnapshot } from '../snapshot/state-snapshot';
import { entryOf, type Version } from '../state/key-space';
import type { Revision } from '../state/requests';
import { Journal, type Mark, type Position, positionText } from './journal';
import { authChanges, keyChange, limitsOf } from './records';

/** Size at which an answer ends before its time. */
const ANSWER_BYTES = 8 << 20;
/** Number of marks that the leader keeps, in about 20 MiB. With a lock a second, they last for half a day. */
const MARKS_MAX = 100_000;
/** Largest leap. It cannot be divided, so a longer one needs a full backup. */
const LEAP_BYTES_MAX = 64 << 20;

/** Changes up to a cut, each as a line of JSON. */
export interface ChangeLines {
  readonly cut: Cut;
  readonly lines: readonly string[];
}

/** State in the present. Its user releases the snapshot. */
interface Present<T> {
  readonly cut: Cut;
  readonly snapshot: StateSnapshot;
  readonly others: T;
}

/** Gives backups the state of the coordination service at timestamps of the store. Every method fails with `not-leader` on other members. */
export class Cuts {
  readonly journal: Journal;

  constructor(
    private readonly host: Pick<CoordinationHost, 'machine' | 'snapshots'> & {
      readonly alarms: { readonly isDisputed: boolean };
    },
    private readonly store: Store,
    private readonly timestamps: Pick<TimestampService, 'clock' | 'confirmed' | 'atOneInstant'>,
    marksMax: number = MARKS_MAX,
  ) {
    this.journal = new Journal(host.machine, store, () => timestamps.clock(), marksMax);
  }

  /** Opens a snapshot that has exactly the changes up to a new timestamp, with the settings and quotas. */
  take(): Promise<Present<CoordinationChange[]>> {
    return this.present(() => limitsOf(this.host.machine.keySpaces.cluster, this.store));
  }

  /**
   * Returns the changes after a cut, as the method `ReadChanges` describes them.
   * @throws {SynodError} `expired` if they are no longer known
   */
  async changes(after: Cut | undefined, untilTs: bigint): Promise<ChangeLines> {
    const { journal } = this;
    // Every change that is applied from now on has a later stamp than this timestamp.
    const { first: nowTs } = await this.timestamps.confirmed(1);
    this.checkUndisputed();
    if (journal.follow() === undefined) throw new SynodError('not-leader', 'this member no longer leads');
    if (after === undefined)
      return { cut: cutAt(nowTs, journal.after(nowTs)[0]?.before ?? journal.position), lines: [] };
    if (untilTs > nowTs || untilTs <= after.ts)
      throw new SynodError('invalid-argument', `the timestamp ${untilTs} does not lie between the cut and the present`);
    const [marks, { position }] = [journal.after(after.ts), journal];
    if (after.ts < journal.sinceTs && !this.isUnchanged(after, marks[0]?.before ?? position)) return this.leap(after);
    const due = marks.filter(({ ts }) => ts <= untilTs);
    const end = cutAt(untilTs, marks[due.length]?.before ?? position);
    if (due.length === 0) return { cut: end, lines: [] };
    return this.host.snapshots.with((snapshot) => linesOf(snapshot, due, end));
  }

  /** Reports whether nothing that a backup saves has changed between a cut and a later position. */
  private isUnchanged({ position: cut }: Cut, later: Position): boolean {
    const { revision, authRevision, authEnabled } = positionText(later);
    if (cut.revision !== revision || cut.authRevision !== authRevision || cut.authEnabled !== authEnabled) return false;
    // The cluster's own keys change all the time, and a quota may have come and gone. So their short history decides.
    const { cluster } = this.host.machine.keySpaces;
    const first = BigInt(cut.clusterRevision) + 1n;
    if (cluster.meta(this.store).compacted > first) return false;
    for (const version of cluster.versionsFrom(this.store, { revision: first, sub: 0 })) {
      if (version.place.revision > later.clusterRevision) break;
      if (limitChangeOf(version.version === 0n ? 'delete' : 'put', entryOf(version)) !== undefined) return false;
    }
    return true;
  }

  /** Returns all changes since a cut with the present as their timestamp. Invariant `unknown-times-are-a-leap`: no time is guessed. */
  private async leap(after: Cut): Promise<ChangeLines> {
    const { keySpaces, authSpace } = this.host.machine;
    const { cut, snapshot, others } = await this.present(() => [
      ...authChanges(authSpace, this.store),
      ...limitsOf(keySpaces.cluster, this.store),
    ]);
    try {
      const lines = new Lines();
      lines.add(cut.ts, { kind: 'leap', afterTs: String(after.ts) });
      for (const change of others) lines.add(cut.ts, change);
      for await (const version of versionsAfter(snapshot, BigInt(after.position.revision))) {
        lines.add(cut.ts, keyChange(version, snapshot.keySpace.lease(snapshot.reader, version.lease)?.ttlSeconds));
        if (lines.bytes > LEAP_BYTES_MAX) throw new SynodError('expired', 'too many coordination keys have changed');
      }
      lines.add(cut.ts, { kind: 'revision', revision: cut.position.revision });
      return { cut, lines: lines.all };
    } finally {
      snapshot.release();
    }
  }

  private checkUndisputed(): void {
    if (this.host.alarms.isDisputed)
      throw new SynodError('unavailable', 'the consensus members differ in their state; see "synod doctor"');
  }

  private async present<T>(read: () => T): Promise<Present<T>> {
    let opened: StateSnapshot | undefined;
    try {
      return await this.timestamps.atOneInstant((ts) => {
        this.checkUndisputed();
        opened = this.host.snapshots.open();
        return { cut: cutAt(ts, this.journal.position), snapshot: opened, others: read() };
      });
    } catch (error) {
      opened?.release();
      throw error;
    }
  }
}

class Lines {
  readonly all: string[] = [];
  bytes = 0;

  add(ts: bigint, change: CoordinationChange): void {
    const line = `${JSON.stringify([String(ts), change])}\n`;
    this.all.push(line);
    this.bytes += line.length;
  }
}

/** Joins marks with the history of the keys. */
async function linesOf(snapshot: StateSnapshot, marks: readonly Mark[], end: Cut): Promise<ChangeLines> {
  const lines = new Lines();
  let versions: AsyncGenerator<Version, void> | undefined;
  let lastTs = 0n;
  let next: Version | void;
  for (const { ts, before, revision, others = [], ttls } of marks) {
    if (lines.bytes >= ANSWER_BYTES && ts > lastTs) return { cut: cutAt(lastTs, before), lines: lines.all };
    lastTs = ts;
    for (const change of others) lines.add(ts, change);
    if (revision === before.revision) continue;
    versions ??= versionsAfter(snapshot, before.revision);
    for (
      next ??= (await versions.next()).value;
      next && next.place.revision <= revision;
      next = (await versions.next()).value
    ) {
      const change = keyChange(next, ttls?.get(next.lease));
      lines.add(ts, change.kind === 'key' && next.version === 1n ? { ...change, isNew: true } : change);
    }
    lines.add(ts, { kind: 'revision', revision: String(revision) });
  }
  return { cut: end, lines: lines.all };
}

/** Yields the changes of the clients' keys. Invariant `compacted-history-is-a-gap`. */
async function* versionsAfter(snapshot: StateSnapshot, revision: Revision): AsyncGenerator<Version, void> {
  if (snapshot.meta.compacted > revision + 1n)
    throw new SynodError('expired', `the coordination keys are compacted up to revision ${snapshot.meta.compacted}`);
  for await (const page of snapshot.history(revision + 1n)) yield* page;
}

function cutAt(ts: bigint, position: Position): Cut {
  return { ts, position: positionText(position) };
}
