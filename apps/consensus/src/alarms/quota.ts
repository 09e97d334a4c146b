import { DiskReserve } from '@synod/membership';
import { type Clock, type Log, Ticker, type Timers } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import { EtcdError } from '../state/errors';
import type { Alarms } from './alarms';
import type { HistoryLimit } from './history-limit';
import type { LiveBytes } from './live-bytes';
import type { MemberRoom } from './member-room';

/** Interface that measures a member's storage. */
export interface StorageGauge {
  /** Returns the size of the store's files, and the number of bytes that count against the quota. */
  usage(liveBytes: number): { readonly fileBytes: number; readonly inUseBytes: number };
  /** Returns the free bytes on the data folder's file system. */
  freeBytes(): Promise<number>;
}

export interface QuotaLimits {
  /** Maximum number of live bytes in the store; Infinity if there is no quota. */
  readonly quotaBytes: number;
  /** Reserved space on the file system, in bytes. Requests that add data must not use this space. */
  readonly reserveBytes: number;
}

/** Intervals between two measurements. While nothing is written, only other programs can use up the disk. */
const MEASURE_PERIODS = { busyUs: 500_000, idleUs: 1_000_000 };
/** Estimated log and store overhead per request, in bytes. */
const OVERHEAD_BYTES = 512;
/** Threshold for clearing a NOSPACE alarm, as a fraction of the quota. The margin keeps the alarm from flapping. */
const RESUME_QUOTA_PART = 0.9;
/**
 * Fraction of the quota at which the store counts as full. If a write is rejected for lack of space while the store is full, the member
 * also raises the NOSPACE alarm.
 */
const FULL_QUOTA_PART = 0.95;

/**
 * Enforces a member's storage quota and its reserve of free disk space.
 *
 * Rejects writes that do not fit. A full store raises the NOSPACE alarm, which makes all members reject requests that add data. A
 * full disk raises it only if the other members form no quorum with room.
 *
 * Invariant `reserve-is-for-making-room`: requests that add data never use the reserve.
 */
export class Quota implements BackgroundTask {
  private usage: { readonly fileBytes: number; readonly inUseBytes: number };
  private readonly reserve: DiskReserve;
  /** Total bytes of the requests admitted since the store's size was last measured. */
  private admittedBytes = 0;
  /** Whether commands were applied since the store's size was last measured. */
  private hasApplied = false;
  private isDiskFull = false;
  private changing = false;
  private measuring = false;
  private readonly ticker: Ticker;
  private stopped = false;

  constructor(
    private readonly ports: { readonly clock: Clock; readonly timers: Timers; readonly log: Log },
    private readonly gauge: StorageGauge,
    private readonly live: LiveBytes,
    private readonly limits: QuotaLimits,
    private readonly alarms: Alarms,
    private readonly room: MemberRoom,
    /** Returns this member's etcd member id, which identifies it in alarms; 0n while it is not a member. */
    private readonly self: () => bigint,
    /** Default compaction; undefined if the operator has chosen how much history to keep. */
    private readonly history?: Pick<HistoryLimit, 'makeRoom'>,
  ) {
    this.reserve = new DiskReserve(gauge, limits.reserveBytes, ports.log);
    live.recount();
    this.usage = gauge.usage(live.value);
    this.ticker = new Ticker(ports, MEASURE_PERIODS, () => {
      if (!this.measuring) void this.measure();
      return false;
    });
    this.ticker.wake();
    void this.measure();
  }

  /** Size of the store's files and of its live data, as last measured. */
  get stored(): { readonly fileBytes: number; readonly inUseBytes: number } {
    return this.usage;
  }

  get quotaBytes(): number {
    return this.limits.quotaBytes;
  }

  /** Number of bytes that the store may grow. While an alarm stands, it is counted from the size at which the alarm would end. */
  get freeBytes(): number {
    return (this.alarms.isRaised('no-space') ? RESUME_QUOTA_PART : 1) * this.limits.quotaBytes - this.live.value;
  }

  /**
   * Checks a write request against the quota and the free disk space, and reserves space for it.
   * @throws {EtcdError} `no-space` if the request does not fit; `too-many-requests` if it may fit after a compaction that is under way
   * @throws {SynodError} `unavailable` if it will fit once another member leads
   */
  admit(requestBytes: number): void {
    this.ticker.wake();
    const bytes = requestBytes + OVERHEAD_BYTES;
    const { reserve, room } = this;
    if (this.usedBytes + bytes > this.limits.quotaBytes) this.makeRoom(bytes);
    const fitsDisk = reserve.fits(bytes);
    if (this.usedBytes + bytes > this.limits.quotaBytes || room.isBlocked || (!fitsDisk && room.isNeeded)) {
      if (this.isFull(FULL_QUOTA_PART)) this.change('raise');
      throw new EtcdError('no-space');
    }
    if (fitsDisk) reserve.take(bytes);
    else room.checkMayWrite();
    this.admittedBytes += bytes;
  }

  applied(): void {
    this.hasApplied = true;
    this.ticker.wake();
  }

  reloaded(): void {
    this.live.recount();
    this.ticker.wake();
  }

  stop(): void {
    this.stopped = true;
    this.live.stop();
    this.ticker.stop();
  }

  private get usedBytes(): number {
    return this.usage.inUseBytes + this.admittedBytes;
  }

  /** Invariant `history-leaves-room`: by default, history causes neither an alarm nor the error `no-space`. */
  private makeRoom(bytes: number): void {
    if (this.history === undefined) return;
    // The admitted requests may have replaced values that a compaction has removed since.
    if (this.hasApplied) this.measureStore();
    if (this.usedBytes + bytes > this.limits.quotaBytes && this.history.makeRoom())
      throw new EtcdError('too-many-requests');
  }

  private measureStore(): void {
    this.usage = this.gauge.usage(this.live.value);
    this.admittedBytes = 0;
    this.hasApplied = false;
  }

  private isFull(quotaPart: number): boolean {
    if (this.isDiskFull && this.room.isNeeded) return true;
    return this.usedBytes >= quotaPart * this.limits.quotaBytes && this.history?.makeRoom() !== true;
  }

  private get hasRoomAgain(): boolean {
    if (!this.live.isCounted) return false;
    return (
      this.usage.inUseBytes < RESUME_QUOTA_PART * this.limits.quotaBytes &&
      (this.reserve.hasRoomAgain || this.room.canBeSpared)
    );
  }

  private async measure(): Promise<void> {
    this.measuring = true;
    await this.reserve.measure();
    this.measuring = false;
    if (this.stopped) return;
    this.reportDisk();
    const before = this.usage;
    this.measureStore();
    if (this.isFull(1)) this.change('raise');
    else if (this.hasRoomAgain) this.change('clear');
    // The store's size follows the writes with a delay.
    const isSettled = this.usage.inUseBytes === before.inUseBytes && !this.changing;
    if (!isSettled || !this.hasRoomAgain || this.isDiskFull) this.ticker.wake();
  }

  private reportDisk(): void {
    const { reserve } = this;
    const { freeBytes, reserveBytes } = reserve;
    const isFull = this.isDiskFull ? !reserve.hasRoomAgain : reserve.isInUse;
    if (isFull && !this.isDiskFull) this.ports.log.warn('no space left: this node takes no new data', { freeBytes });
    if (!isFull && this.isDiskFull)
      this.ports.log.info('there is space again: this node takes new data', { freeBytes });
    this.isDiskFull = isFull;
    this.room.measured({ freeBytes, reserveBytes, isFull });
  }

  private change(action: 'raise' | 'clear'): void {
    const member = this.self();
    const raised = this.alarms.stored.find((alarm) => alarm.member === member && alarm.type === 'no-space');
    // Clear the alarm only if a member raised it automatically. Only an operator may clear an alarm that an operator raised.
    const wanted = action === 'raise' ? raised === undefined : raised?.automatic === true;
    // An absent member would never see its change. The leader ends its alarm.
    if (!wanted || this.changing || member === 0n || this.room.isAbsent) return;
    this.changing = true;
    void this.propose(action, member).then(() => (this.changing = false));
  }

  private async propose(action: 'raise' | 'clear', member: bigint): Promise<void> {
    const { alarms, ports } = this;
    // A member that cannot follow the log must not stop the others. It would raise the alarm again whenever the leader has ended it.
    if (action === 'raise' && (await alarms.list().catch(() => undefined)) === undefined) return;
    if (this.stopped || (action === 'raise' && !this.isFull(FULL_QUOTA_PART))) return;
    const { inUseBytes } = this.usage;
    const fields = { inUseBytes, quotaBytes: this.limits.quotaBytes, freeBytes: this.reserve.freeBytes };
    if (action === 'raise') ports.log.warn('no space left: rejecting requests that add data', fields);
    else ports.log.info('there is space again: accepting requests that add data', fields);
    await alarms.changeAutomatically(action, { member, type: 'no-space' });
  }
}
