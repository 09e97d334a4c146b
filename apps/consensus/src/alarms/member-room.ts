import type { DiskReading, Room } from '@synod/groups';
import { SynodError } from '@synod/runtime';
import { CONSENSUS_GROUP } from '../membership/bootstrap-protocol';

export const ABSENT_REASON = 'the disk of this member is full, so the other members go on without it';

/**
 * Effects of full disks on one member; see `Room`. An absent member still forwards writes. Its state is stale, so it ends whatever depends
 * on that state as unavailable, and clients go to another member.
 */
export class MemberRoom {
  /** Whether this member's disk was full at the latest reading. */
  isFull = false;
  private readonly waiting = new Set<(error: SynodError) => void>();

  constructor(
    /** Undefined for a member without peers that report their disks. */
    private readonly room?: Room,
    private readonly fullChanged?: (isFull: boolean) => void,
  ) {}

  get isAbsent(): boolean {
    return this.room?.isAbsent(CONSENSUS_GROUP) === true;
  }

  /** Whether the other members form a quorum with room. */
  get canBeSpared(): boolean {
    return this.room?.canBeSpared(CONSENSUS_GROUP) === true;
  }

  /** Whether this member's lack of room must stop new data. A full follower with broken links cannot tell that from its own view. */
  get isNeeded(): boolean {
    return this.room === undefined || this.isBlocked || (!this.isFull && !this.canBeSpared);
  }

  /** Whether a full member must vote, so that no member may add data. */
  get isBlocked(): boolean {
    return this.room?.blockerOf(CONSENSUS_GROUP) !== undefined;
  }

  measured(reading: DiskReading): void {
    this.room?.measured(reading);
    if (this.isAbsent) for (const fail of this.waiting) fail(absent());
    if (reading.isFull === this.isFull) return;
    this.isFull = reading.isFull;
    this.fullChanged?.(reading.isFull);
  }

  /** @throws {SynodError} `unavailable` if this member is absent */
  checkPresent(): void {
    if (this.isAbsent) throw absent();
  }

  /** @throws {SynodError} `unavailable` if this member leads, and has too little room to add data until it has handed over */
  checkMayWrite(): void {
    if (this.room?.isLow === true && !this.isAbsent)
      throw new SynodError('unavailable', 'the disk of this member is full, and it is handing over its leadership');
  }

  /** Waits for work that follows this member's state. Rejects with `unavailable` if the member is or becomes absent. */
  whilePresent<T>(work: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.checkPresent();
      const done = work();
      this.waiting.add(reject);
      void done.finally(() => this.waiting.delete(reject)).then(resolve, reject);
    });
  }
}

function absent(): SynodError {
  return new SynodError('unavailable', ABSENT_REASON);
}
