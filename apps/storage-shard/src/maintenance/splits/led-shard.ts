import { SynodError } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { Term } from '../../leader/leadership';
import type { ShardHost } from '../../leader/shard-host';
import type { TaskNode } from '../replicas/shard-replicas';

/** Longest rest after a step. A step that has waited for an election says nothing about its cost. */
const REST_US_MAX = 200_000;
/** Amount of rows at which one step ends, unless clients write fast. */
export const STEP_BYTES = 1 << 20;
/** Highest factor by which a step grows. With one more value, it is still smaller than the largest transaction. */
export const SCALE_MAX = 6;
/** Factor by which the work must be faster than the shard's writers. A higher one ends a split sooner, but slows them more. */
export const LEAD = 1.5;
/** Assumed size of a written key. */
const KEY_BYTES = 64;

/** Returns about the bytes that a replica has written since its start. */
export function writtenBytesOf({ stateMachine: { memory } }: ShardHost): number {
  return memory.bytesWritten + KEY_BYTES * memory.versionsWritten;
}

/** Shard on which a long piece of work runs for as long as this node leads it. */
export class LedShard {
  private readonly term: Term;
  private restedAtUs: number;
  /** Written bytes that the steps so far have made up for. */
  private matchedBytes: number;
  private scaledAtBytes: number;

  constructor(
    readonly host: ShardHost,
    private readonly runs: LedShards,
  ) {
    this.term = host.leadership.current();
    this.restedAtUs = host.parts.ports.clock.monotonicUs();
    this.matchedBytes = this.scaledAtBytes = writtenBytesOf(host);
  }

  /** @throws {SynodError} if the work must end. The rows that it has just read may then be incomplete. */
  check(): void {
    this.host.leadership.assertStill(this.term);
    if (this.runs.isStopped) throw new SynodError('unavailable', 'the node is stopping');
  }

  /** Returns the factor by which the next step must grow to keep its lead over what clients have written during the step before. */
  nextScale(): number {
    const writtenBytes = writtenBytesOf(this.host) - this.scaledAtBytes;
    this.scaledAtBytes += writtenBytes;
    return Math.min(SCALE_MAX, Math.max(1, (LEAD * writtenBytes) / STEP_BYTES));
  }

  /** Leaves the node to its clients for as long as the work has taken since the last rest, unless they would outrun it. */
  async rest(): Promise<void> {
    const { clock, timers } = this.host.parts.ports;
    const writtenBytes = writtenBytesOf(this.host);
    this.matchedBytes = Math.min(writtenBytes, this.matchedBytes + STEP_BYTES / LEAD);
    const us = this.matchedBytes < writtenBytes ? 0 : Math.min(REST_US_MAX, clock.monotonicUs() - this.restedAtUs);
    await new Promise<void>((resolve) => timers.after(Math.ceil(us), resolve));
    this.restedAtUs = clock.monotonicUs();
    this.check();
  }
}

/** Runs at most one piece of work for each shard. After a failure, the owner starts the work again at a later tick. */
export class LedShards {
  readonly running = new Set<ShardId>();
  isStopped = false;

  constructor(private readonly node: TaskNode) {}

  async run(host: ShardHost, work: (led: LedShard) => Promise<void>): Promise<void> {
    const { shard, ports } = host.parts;
    if (this.running.has(shard) || this.isStopped) return;
    this.running.add(shard);
    try {
      await work(new LedShard(host, this));
    } catch (error) {
      if (error instanceof SynodError) ports.log.debug('a split was interrupted', { shard, reason: error.message });
      else this.fail(error);
    }
    this.running.delete(shard);
  }

  private fail(error: unknown): void {
    // Closing the store ends running reads with an error.
    if (!this.isStopped) this.node.options.failed(error);
  }
}
