// A write passes five stages. Each has at most one queue.
//
//   1. admit    refuses above 1,024 writes of a shard, or 64 MiB of a node, in progress     `admit`
//   2. batch    collects the writes of one shard until it may have one more batch in flight `submit`
//   3. group    takes one batch from each shard; they share a timestamp request and a sync  group-commit.ts
//   4. window   waits while 2 MiB are in flight, or while the disk is congested             write-flow.ts
//   5. propose  latches the keys, then takes timestamps, then appends to the logs           `takeBatch`
//
// Between 1 and 2, the write waits for its keys at the gate. A command without a timestamp skips 2 and 3, and takes no latch (`append`).
//
// Invariants:
//   `prep-ts-after-locks`   Stage 5 keeps its order. A read that finds no latch then has a lower timestamp than the write.
//   `latch-until-applied`   A latch ends only with its batch or with the leadership, never at a time limit.
//   `proposed-in-its-term`  A timestamp is used only under the leadership that asked for it.
//   `deposed-leader-holds-no-write`  The end of the leadership answers every write that is not yet proposed.
//   `backlog-is-bounded`    Stage 1 bounds the bytes in all later queues.
import { type Probes, type Span, SynodError, type Traced, type Tracer } from '@synod/runtime';
import type { Key, Timestamp } from '@synod/two-phase-commit';
import type { ShardCommand } from '../../state/commands';
import type { ShardResult } from '../../state/shard-state-machine';
import type { Leadership, Term } from '../leadership';
import type { ReadyShard, WriteBatch, GroupCommit } from './group-commit';
import type { WriteFlow } from './write-flow';

/** Pending write. The pipeline assigns its timestamps before proposing it to the log. */
export interface UnstampedWrite {
  /** Keys that the write may change. They are visited only if a read meets the write. */
  readonly keys: Iterable<Key>;
  /** Whether the write may change keys that it cannot list. Every read of the shard then waits for it. */
  readonly latchesAllKeys?: true;
  readonly timestampCount: number;
  /** Total size of the keys and values. */
  readonly bytes: number;
  /**
   * Builds the command for the log.
   * @param firstTs first of the timestamps reserved for the command
   */
  stamp(firstTs: Timestamp): ShardCommand;
  /** Builds a command that the log needs directly before that of `stamp`, if any. */
  stampBefore?(firstTs: Timestamp): ShardCommand | undefined;
}

interface Queued extends Traced {
  readonly write: UnstampedWrite;
  /** Number of timestamps that the shard has rejected as too low. */
  stamps: number;
  readonly resolve: (result: ShardResult) => void;
  readonly reject: (error: unknown) => void;
}

/** Size limits of a batch. A batch is full when it reaches either limit. */
const BATCH_BYTES_MAX = 1 << 20;
const BATCH_TIMESTAMPS_MAX = 4_096;
/** Maximum number of timestamp requests per write. The write fails if the oracle keeps returning timestamps that are too low. */
const STAMPS_MAX = 3;

/** Carries the writes of one shard to its log. Batches in flight may share keys, because all checks happen in apply. */
export class WritePipeline implements ReadyShard {
  /** Latches of the batches in flight. Queued writes need no latch, because they have not requested timestamps yet. */
  latches: readonly BatchLatch[] = [];
  private readonly queue: Queued[] = [];
  /** Whether the shard waits for a group commit. */
  private hasJoined = false;
  private batchesInflight = 0;
  private admitted = 0;
  private readonly writeEnded = (): void => {
    this.admitted--;
  };

  constructor(
    private readonly leadership: Leadership,
    private readonly node: { readonly groupCommit: GroupCommit; readonly flow: WriteFlow },
    private readonly admittedMax: number,
    private readonly ports: { readonly probes: Probes; readonly tracer?: Tracer | undefined },
  ) {}

  /**
   * Runs the write of a client.
   * @throws {SynodError} `not-leader` or `overloaded`, without running the write
   */
  admit<T>(bytes: number, write: () => Promise<T>): Promise<T> {
    this.leadership.current();
    if (this.admitted >= this.admittedMax)
      throw new SynodError('overloaded', `${this.admitted} writes to this shard are in progress; back off`);
    const written = this.node.flow.admit(bytes, write);
    this.admitted++;
    written.then(this.writeEnded, this.writeEnded);
    return written;
  }

  /** Proposes a command that needs no timestamp. Returns the result once the command is applied. */
  append(command: ShardCommand, bytes: number): Promise<ShardResult> {
    return new Promise((resolve, reject) => {
      this.node.flow.schedule(bytes, () => this.leadership.propose(command).then(resolve, reject));
    });
  }

  /**
   * Assigns timestamps to a write and proposes it. Returns the result once the write is applied.
   * @throws {SynodError} `outcome-unknown` if the write may take effect. Any other kind means that the write had no effect.
   */
  submit(write: UnstampedWrite): Promise<ShardResult> {
    return new Promise((resolve, reject) => {
      this.queue.push({ write, stamps: 0, resolve, reject, span: this.ports.tracer?.active() });
      this.joinGroupCommit();
    });
  }

  /**
   * Wakes the reads that wait for batches in flight, and refuses the batches that still wait for timestamps. A node that has lost the
   * leadership may not reach the oracle either, and would keep its clients from the new leader.
   */
  releaseLatches(): void {
    for (const latch of this.latches) {
      if (latch.stage === 'stamping') this.fail(latch, this.leadership.notLeader());
      else latch.release();
    }
    this.latches = [];
  }

  takeBatch(): WriteBatch {
    let bytes = 0;
    let timestampCount = 0;
    let count = 0;
    while (count < this.queue.length && bytes < BATCH_BYTES_MAX && timestampCount < BATCH_TIMESTAMPS_MAX) {
      const { write } = this.queue[count++] as Queued;
      bytes += write.bytes;
      timestampCount += write.timestampCount;
    }
    const writes = this.queue.splice(0, count);
    const latch = new BatchLatch(writes);
    this.hasJoined = false;
    this.batchesInflight++;
    this.joinGroupCommit();
    let term: Term;
    return {
      writes,
      bytes,
      timestampCount,
      latch: () => {
        if (!this.leadership.leads) {
          this.fail(latch, this.leadership.notLeader());
          return false;
        }
        term = this.leadership.current();
        this.latches = [...this.latches, latch];
        return true;
      },
      propose: (firstTs, ended) => this.proposeBatch(latch, firstTs, term, ended),
      fail: (error) => this.fail(latch, error),
    };
  }

  private joinGroupCommit(): void {
    if (this.hasJoined || this.queue.length === 0) return;
    if (this.batchesInflight > 0 && this.batchesInflight >= this.node.groupCommit.depth) return;
    this.hasJoined = true;
    this.node.groupCommit.join(this);
  }

  private proposeBatch(latch: BatchLatch, firstTs: Timestamp, term: Term, ended: () => void): void {
    const { writes } = latch;
    if (latch.stage === 'stamping') latch.stage = 'proposed';
    let open = writes.length;
    const writeEnded = (): void => {
      if (--open > 0) return;
      this.endBatch(latch);
      ended();
    };
    let ts = firstTs;
    for (const queued of writes) {
      this.propose(queued, ts, term).then(
        (result) => {
          this.applied(queued, result);
          writeEnded();
        },
        (error: unknown) => {
          queued.reject(error);
          writeEnded();
        },
      );
      ts += BigInt(queued.write.timestampCount);
    }
  }

  private propose({ write, span }: Queued, ts: Timestamp, term: Term): Promise<ShardResult> {
    const { leadership } = this;
    try {
      // Invariant `proposed-in-its-term`: if another replica has led meanwhile, it may have served reads above this timestamp.
      leadership.assertStill(term);
      const command = write.stamp(ts);
      const before = write.stampBefore?.(ts);
      const first = before && this.proposeFor(span, before);
      const result = this.proposeFor(span, command);
      // Invariant `latch-until-applied`: the first command needs the latch even if the second is refused at once.
      return first === undefined ? result : Promise.allSettled([first, result]).then(() => result);
    } catch (error) {
      // An `async` method would wrap the promise of its result in two more.
      return Promise.reject(error); // oxlint-disable-line typescript/prefer-promise-reject-errors
    }
  }

  private proposeFor(span: Span | undefined, command: ShardCommand): Promise<ShardResult> {
    const { leadership } = this;
    const { tracer } = this.ports;
    if (tracer?.isTracing !== true) return leadership.propose(command);
    return tracer.within(span, () => leadership.propose(command));
  }

  private applied(queued: Queued, result: ShardResult): void {
    if (result.kind !== 'stale-timestamp') return queued.resolve(result);
    this.ports.probes.sometimes('write-stamped-again');
    if (++queued.stamps === STAMPS_MAX) queued.reject(oracleBehind(result.highestTs));
    else this.queue.push(queued);
  }

  private fail(latch: BatchLatch, error: unknown): void {
    for (const { reject } of latch.writes) reject(error);
    this.endBatch(latch);
  }

  private endBatch(latch: BatchLatch): void {
    if (latch.stage === 'ended') return;
    latch.stage = 'ended';
    latch.release();
    const index = this.latches.indexOf(latch);
    if (index >= 0) this.latches = this.latches.toSpliced(index, 1);
    this.batchesInflight--;
    this.joinGroupCommit();
  }
}

/** Batch in flight, as a read sees it. */
export type Latch = Readonly<Pick<BatchLatch, 'meets' | 'released' | 'isReleased'>>;

/**
 * In-memory lock that blocks reads of a batch's keys until the batch finishes. Most latches meet no read, so the set of keys and the promise
 * are made on demand.
 */
class BatchLatch {
  stage: 'stamping' | 'proposed' | 'ended' = 'stamping';
  private keySet: Set<Key> | undefined;
  private hasAllKeys: boolean | undefined;
  private promise: Promise<void> | undefined;
  private resolve: (() => void) | undefined;
  isReleased = false;

  constructor(readonly writes: readonly Queued[]) {}

  get keys(): ReadonlySet<Key> {
    if (this.keySet !== undefined) return this.keySet;
    this.keySet = new Set();
    for (const { write } of this.writes) for (const key of write.keys) this.keySet.add(key);
    return this.keySet;
  }

  /** Reports whether the batch may change a key of a read. @param overlaps reports whether the read touches one of some keys */
  meets(overlaps: (keys: ReadonlySet<Key>) => boolean): boolean {
    this.hasAllKeys ??= this.writes.some(({ write }) => write.latchesAllKeys);
    return this.hasAllKeys || overlaps(this.keys);
  }

  /** Promise that resolves when the batch is applied or has failed, or when the leadership ends (invariant `latch-until-applied`). */
  get released(): Promise<void> {
    if (this.isReleased) return Promise.resolve();
    return (this.promise ??= new Promise((resolve) => (this.resolve = resolve)));
  }

  release(): void {
    this.isReleased = true;
    this.resolve?.();
  }
}

export function oracleBehind(highestTs: Timestamp): SynodError {
  return new SynodError(
    'unavailable',
    `the oracle issues timestamps below ${highestTs}, which a shard has already used; ` +
      'if this lasts, check the clocks of the consensus members and whether their data comes from a backup',
  );
}
