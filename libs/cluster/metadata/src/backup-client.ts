import { createHash } from 'node:crypto';
import { type consensusV1, serviceDefinition } from '@synod/messages';
import { status, statusOf } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import type { CoordinationChange, Cut, LimitRecord, StampedChange } from './coordination-changes';
import type { EtcdCoordination } from './etcd-client';

const DIGEST_BYTES = 32;
const NEWLINE = 0x0a;

export interface TakenCut extends Cut {
  readonly limits: readonly LimitRecord[];
  /** Snapshot in etcd's format. */
  readonly pieces: AsyncIterable<Buffer> | Iterable<Buffer>;
}

/** Coordination service, as a backup reads it. */
export interface CoordinationSource {
  /** Passes the present state to `use`. */
  withCut<T>(use: (cut: TakenCut) => Promise<T>): Promise<T>;
  /**
   * Returns the changes from a cut until a timestamp. They end earlier if they are many, and later if they are a leap.
   * @param after undefined to get only a cut in the present
   * @throws {SynodError} `expired` if the history is compacted
   */
  changes(after: Cut | undefined, untilTs: bigint): Promise<{ cut: Cut; changes: StampedChange[] }>;
}

/** Error for a leader of release 0.5.0, which does not stamp its changes. It passes during a rolling upgrade. */
export class OlderLeader extends SynodError {
  constructor() {
    super(
      'unavailable',
      'a consensus member runs an earlier release, which cannot save coordination keys and users at one moment with the store; upgrade all members, use the command of that release, or add --store-only',
    );
  }
}

/** Client of the service `Backup`. Its calls fail with `permission-denied` without the role `root`, or with `OlderLeader`. */
export class BackupClient implements CoordinationSource {
  private readonly methods = serviceDefinition('synod.consensus.v1.Backup');

  constructor(private readonly etcd: Pick<EtcdCoordination, 'streamFromLeader'>) {}

  async withCut<T>(use: (cut: TakenCut) => Promise<T>): Promise<T> {
    using stream = await this.etcd.streamFromLeader(this.methods.TakeCut, {}).catch(explain);
    const { first, rest } = stream;
    return await use({ ...cutOf(first.cut), limits: JSON.parse(first.limits) as LimitRecord[], pieces: checked(rest) });
  }

  async changes(after: Cut | undefined, untilTs: bigint): Promise<{ cut: Cut; changes: StampedChange[] }> {
    const request = { ...(after && { after: cutToWire(after) }), untilTimestamp: String(untilTs) };
    using stream = await this.etcd.streamFromLeader(this.methods.ReadChanges, request).catch(explain);
    const lines = Buffer.concat(await Array.fromAsync(stream.rest, ({ piece }) => piece));
    const changes: StampedChange[] = [];
    for (let at = 0, end; (end = lines.indexOf(NEWLINE, at)) >= 0; at = end + 1) {
      const [ts, change] = JSON.parse(lines.toString('utf8', at, end)) as [string, CoordinationChange];
      changes.push({ ts: BigInt(ts), change });
    }
    return { cut: cutOf(stream.first.cut), changes };
  }
}

export function cutToWire({ ts, position }: Cut): consensusV1.Cut {
  return { timestamp: String(ts), ...position };
}

export function cutOf(cut: consensusV1.Cut__Output | null): Cut {
  if (cut === null) throw new SynodError('corrupt', 'the answer of the consensus leader has no cut');
  const { timestamp, revision, clusterRevision, authRevision, authEnabled } = cut;
  return { ts: BigInt(timestamp), position: { revision, clusterRevision, authRevision, authEnabled } };
}

/** Yields the pieces of a snapshot, and checks the digest at its end. */
async function* checked(messages: AsyncIterable<{ readonly piece: Buffer }>): AsyncGenerator<Buffer> {
  const digest = createHash('sha256');
  let held = Buffer.alloc(0);
  for await (const { piece } of messages) {
    const joined = Buffer.concat([held, piece]);
    digest.update(joined.subarray(0, -DIGEST_BYTES));
    held = joined.subarray(-DIGEST_BYTES);
    yield piece;
  }
  if (!held.equals(digest.digest()))
    throw new SynodError('unavailable', 'the snapshot was damaged on its way; try again');
}

function explain(error: unknown): never {
  const failure = statusOf(error);
  if (failure?.code === status.UNIMPLEMENTED) throw new OlderLeader();
  const isDenied = error instanceof SynodError && error.kind === 'permission-denied';
  if (!isDenied && failure?.details.includes('permission denied') !== true) throw error;
  throw new SynodError(
    'permission-denied',
    'saving coordination keys and users needs the role root; or add --store-only',
  );
}
