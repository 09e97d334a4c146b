import { BatchSpacing, type Cancel, type Clock, type Timers, type Traced, type Tracer } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { TimestampSource } from '../ports';
import type { WriteFlow } from './write-flow';

/** Writes of one shard that share a log entry. */
export interface WriteBatch {
  readonly writes: readonly Traced[];
  readonly bytes: number;
  readonly timestampCount: number;
  /** Latches the keys. Returns false, and ends the batch, if the node does not lead the shard. */
  latch(): boolean;
  /** Proposes the writes. Calls `ended` once each has its outcome. */
  propose(firstTs: Timestamp, ended: () => void): void;
  /** Ends the batch without proposing it. */
  fail(error: unknown): void;
}

/** Shard with queued writes and room for a batch in flight. */
export interface ReadyShard {
  takeBatch(): WriteBatch;
}

/** Size limits of a group commit. It is full when it reaches either limit. */
const GROUP_COMMIT_BYTES_MAX = 1 << 20;
const GROUP_COMMIT_TIMESTAMPS_MAX = 1 << 16;
/** Size from which a group commit does not delay the next one. Its bytes then cost more than its messages and its sync. */
const LARGE_GROUP_COMMIT_BYTES = 128 << 10;
/** Maximum time for which writes wait for the previous group commit, so that a shard without a majority does not block the others. */
const GROUP_COMMIT_WAIT_US_MAX = 20_000;
/** Time without a timestamp from which clients are told of the wait. It is shorter than the time until a request's first heartbeat. */
const REPORTED_WAIT_US = 100_000;

/**
 * Group commit for all shards that a node leads. It takes one batch from every shard with queued writes. The batches share one
 * timestamp request, one message to each peer, one sync, and one answer to each client. Writes that arrive meanwhile form the next one.
 * Far from the peers or the oracle, group commits overlap (`BatchSpacing`).
 * Source: DeWitt et al., "Implementation Techniques for Main Memory Database Systems", SIGMOD 1984, §5.2.
 */
export class GroupCommit {
  /** Shards for the next group commit, in the order of their arrival. */
  private readonly ready: ReadyShard[] = [];
  /** Batches of the group commit for which the next one waits. */
  private awaited: readonly WriteBatch[] | undefined;
  private cancelWait: Cancel | undefined;
  private scheduled = false;
  /** First timestamp of the group commit that was proposed last. */
  private proposedTs: Timestamp = 0n;
  /** Number of unanswered requests for timestamps, and the time since which there have been some, but no answer. */
  private readonly stamping = { count: 0, sinceUs: 0 };
  private readonly spacing: BatchSpacing;

  constructor(
    private readonly timestamps: TimestampSource,
    private readonly flow: WriteFlow,
    private readonly ports: { readonly clock: Clock; readonly timers: Timers; readonly tracer?: Tracer | undefined },
    roundTripUs: () => number,
  ) {
    this.spacing = new BatchSpacing(ports.clock, roundTripUs, GROUP_COMMIT_WAIT_US_MAX);
  }

  /** Number of batches that a shard may have in flight. */
  get depth(): number {
    return this.spacing.depth;
  }

  /** Returns a sentence for the errors of clients while writes wait for the oracle. */
  obstacle(): string | undefined {
    const { count, sinceUs } = this.stamping;
    const waitedUs = this.ports.clock.monotonicUs() - sinceUs;
    if (count === 0 || waitedUs < REPORTED_WAIT_US) return undefined;
    return `its writes had waited ${Math.round(waitedUs / 1_000)} ms for a timestamp from the consensus leader`;
  }

  /** Adds a shard to the next group commit. The shard must not join again before its batch is taken. */
  join(shard: ReadyShard): void {
    this.ready.push(shard);
    this.startSoon();
  }

  private startSoon(): void {
    if (this.scheduled || this.ready.length === 0) return;
    const { timers } = this.ports;
    if (this.awaited !== undefined) {
      this.cancelWait ??= timers.after(this.spacing.waitUs, () => this.stopWaiting());
      return;
    }
    this.scheduled = true;
    timers.after(0, () => this.start());
  }

  private stopWaiting(): void {
    this.cancelWait?.();
    this.awaited = this.cancelWait = undefined;
    this.startSoon();
  }

  private start(): void {
    const batches: WriteBatch[] = [];
    let bytes = 0;
    let timestampCount = 0;
    while (this.ready.length > 0 && bytes < GROUP_COMMIT_BYTES_MAX && timestampCount < GROUP_COMMIT_TIMESTAMPS_MAX) {
      const batch = (this.ready.shift() as ReadyShard).takeBatch();
      batches.push(batch);
      bytes += batch.bytes;
      timestampCount += batch.timestampCount;
    }
    this.scheduled = false;
    if (bytes < LARGE_GROUP_COMMIT_BYTES) this.awaited = batches;
    const startUs = this.spacing.started();
    // The group commit waits for the disk before it latches its keys, so reads do not wait with it.
    this.flow.schedule(bytes, () => this.run(batches, startUs));
    this.startSoon();
  }

  /** Stamps and proposes the batches. Resolves when all have ended, and never rejects. */
  private run(all: readonly WriteBatch[], startUs: number): Promise<void> {
    return new Promise((resolve) => {
      // Invariant `prep-ts-after-locks`: latch first. A read that finds no latch then has a lower timestamp than the batch.
      const batches = all.filter((batch) => batch.latch());
      const end = (): void => {
        this.spacing.ended(startUs);
        if (this.awaited === all) this.stopWaiting();
        resolve();
      };
      if (batches.length === 0) end();
      else this.stampAndPropose(batches, end);
    });
  }

  /** Invariant `proposed-in-timestamp-order`: a group commit that another one has overtaken takes new timestamps. */
  private stampAndPropose(batches: readonly WriteBatch[], end: () => void): void {
    const proposedBefore = this.proposedTs;
    const { stamping } = this;
    if (stamping.count++ === 0) stamping.sinceUs = this.ports.clock.monotonicUs();
    this.stamp(batches).then(
      (firstTs) => {
        if (--stamping.count > 0) stamping.sinceUs = this.ports.clock.monotonicUs();
        // A low timestamp that nothing has overtaken comes from an oracle that has gone back. The shards deal with that.
        if (firstTs < this.proposedTs && this.proposedTs !== proposedBefore) return this.stampAndPropose(batches, end);
        this.proposedTs = firstTs;
        propose(batches, firstTs, end);
      },
      (error: unknown) => {
        stamping.count--;
        for (const batch of batches) batch.fail(error);
        end();
      },
    );
  }

  private stamp(batches: readonly WriteBatch[]): Promise<Timestamp> {
    let count = 0;
    for (const batch of batches) count += batch.timestampCount;
    const { tracer } = this.ports;
    if (tracer?.isTracing !== true) return this.timestamps.next(count);
    const writes = batches.flatMap((batch) => batch.writes);
    return tracer.shared(writes, () => this.timestamps.next(count));
  }
}

function propose(batches: readonly WriteBatch[], firstTs: Timestamp, ended: () => void): void {
  let open = batches.length;
  const batchEnded = (): void => {
    if (--open === 0) ended();
  };
  let ts = firstTs;
  for (const batch of batches) {
    batch.propose(ts, batchEnded);
    ts += BigInt(batch.timestampCount);
  }
}
