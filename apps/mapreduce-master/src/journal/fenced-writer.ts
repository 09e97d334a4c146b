import { type Compare, type Coordination, jobKeys, type Operation } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import type { Ports } from '../ports';
import { pause, RETRY_US } from '../waiting';
import { GroupCommit } from './group-commit';

/** Maximum number of operations in a transaction. With values of 16 KiB, a transaction stays below the default limits of etcd. */
const OPERATIONS_MAX = 64;
/** Time for which a leader retries a failed transaction. After that, the leader steps down, because another master may be able to write. */
const PATIENCE_US = 5_000_000;

/** Returns a transaction condition that is true until another master takes over. */
export function epochIs(epoch: number): Compare {
  return { key: jobKeys.epoch, target: 'version', equals: BigInt(epoch) };
}

/** Returns the error for the callers of a master that has stopped leading. */
export function deposed(): SynodError {
  return new SynodError('unavailable', 'this master no longer leads; send the request again');
}

/**
 * Writes to the coordination store for the leader of one epoch. Invariant `journal-is-fenced`: operations take effect in order, at most
 * once, and never after the next epoch has begun.
 */
export class FencedWriter {
  /** Reason why the latest transaction failed. Cleared when a retry succeeds. */
  obstacle: string | undefined;
  private readonly batches: GroupCommit<Operation>;

  /**
   * @param sequence number of transactions that earlier leaders have written
   * @param term aborted at the end of the epoch, possibly by this writer
   * @param lease lease of the leader; the writer retries for at least its length
   */
  constructor(
    private readonly ports: Pick<Ports, 'clock' | 'timers' | 'log'> & { readonly coordination: Coordination },
    readonly epoch: number,
    private sequence: bigint,
    private readonly term: AbortController,
    private readonly lease: { readonly lengthUs: number } = { lengthUs: 0 },
  ) {
    this.batches = new GroupCommit(ports.timers, async (batch) => {
      for (const operations of transactionsOf(batch)) await this.commit(operations);
    });
  }

  write(operation: Operation): void {
    this.batches.add(operation);
  }

  /** Commits all earlier operations. @throws {SynodError} `unavailable` if the epoch ends first */
  flush(): Promise<void> {
    return this.batches.flush();
  }

  private async commit(operations: readonly Operation[]): Promise<void> {
    const { clock, log } = this.ports;
    const { signal } = this.term;
    // A transaction with an unknown outcome is sent again. The sequence number stops a late copy from overwriting newer entries.
    const request = {
      compare: [epochIs(this.epoch), { key: jobKeys.sequence, target: 'version', equals: this.sequence++ }],
      success: [...operations, { kind: 'put', key: jobKeys.sequence, value: Buffer.alloc(0) }],
      failure: [{ kind: 'range', key: jobKeys.epoch }],
    } as const;
    let deadlineUs: number | undefined;
    while (!signal.aborted) {
      try {
        const { succeeded, ranges } = await this.ports.coordination.transaction(request);
        this.obstacle = undefined;
        // Within the epoch, only an earlier copy of this transaction can have changed the sequence number.
        if (succeeded || ranges[0]?.[0]?.version === BigInt(this.epoch)) return;
        this.term.abort();
      } catch (error) {
        if (!(error instanceof SynodError)) throw error;
        if (this.obstacle === undefined)
          log.warn('the journal cannot be written; trying again', { error: error.message });
        this.obstacle = `the journal cannot be written: ${error.message}`;
        deadlineUs ??= clock.monotonicUs() + Math.max(PATIENCE_US, this.lease.lengthUs);
        if (clock.monotonicUs() >= deadlineUs) this.term.abort();
        await pause(this.ports.timers, RETRY_US, signal);
      }
    }
    throw deposed();
  }
}

/**
 * Divides operations into etcd transactions. Operations that touch the same key may need separate transactions, because etcd rejects a
 * transaction that puts a key and also makes another change to that key.
 */
function* transactionsOf(operations: readonly Operation[]): Generator<Operation[]> {
  let current: Operation[] = [];
  for (const operation of operations) {
    if (current.length === OPERATIONS_MAX || current.some((earlier) => overlap(earlier, operation))) {
      yield current;
      current = [];
    }
    current.push(operation);
  }
  yield current;
}

function overlap(a: Operation, b: Operation): boolean {
  return covers(a, b.key) || covers(b, a.key);
}

function covers(operation: Operation, key: Buffer): boolean {
  const end = operation.kind === 'put' ? undefined : operation.rangeEnd;
  return end === undefined ? key.equals(operation.key) : key.compare(operation.key) >= 0 && key.compare(end) < 0;
}
