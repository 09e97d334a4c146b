import type { ClientPorts, Routing, ShardRouter } from '@synod/client';
import { compareDigests } from '@synod/membership';
import { type Cancel, type Probes, SynodError } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { BackgroundTask } from '../background-task';
import type { ShardReplicas } from '../replicas/shard-replicas';
import { DigestExchange, type PartDigests } from './digest-exchange';

/** Default pause between two checks of all shards that a node leads. */
export const CHECK_PERIOD_US = 600_000_000;
/** Pause between two digests in the periodic replica comparison. The pause limits the comparison to 8 MiB or 8,000 rows per second. */
const STEP_PAUSE_US = 250_000;
/** Delay before a replica move retries a comparison of the voters. A retry is needed if a voter's digest was missing or did not match. */
const RETRY_US = 1_000_000;

/** Progress of a comparison of a shard's voters. */
interface Pass {
  readonly shard: ShardId;
  /** First key of the next part to compare; undefined at the end of the shard. */
  readonly start: Buffer | undefined;
  /** Whether all voters had identical rows in every key range before `start`. */
  readonly equal: boolean;
  /** Log position of the newest snapshot that any voter had installed when the comparison began. */
  readonly snapshotThrough?: number;
  /** Digests of the most recently compared key range. Present only if all these digests were equal. */
  readonly agreed?: PartDigests | undefined;
}

/**
 * Task that compares the replicas of each shard that this node leads, one key range at a time (invariant `replicas-are-equal`). A replica
 * that differs from the majority is removed from its shard, and the planner then adds a new replica.
 *
 * A replica that has installed a snapshot may have copied corrupt data from the sender. Such a replica does not count toward the majority
 * until a comparison of the whole shard has found the same data on all voters (decision 0044).
 */
export class DigestChecks implements BackgroundTask {
  /** Number of comparisons so far, by result. */
  readonly counts = { equal: 0, outvoted: 0, 'no-majority': 0 };
  readonly exchange: DigestExchange;
  /** Log position of each shard's newest verified snapshot. Includes only the replica comparisons that this node has run itself. */
  private readonly verified = new Map<ShardId, number>();
  /**
   * Shards whose replicas are being compared for a replica move. The periodic comparison skips these shards, because it would overwrite the
   * digests that the move needs.
   */
  private readonly moving = new Set<ShardId>();
  private readonly pauses = new Set<Cancel>();
  private stopped = false;

  constructor(
    private readonly ports: ClientPorts & { readonly probes: Probes },
    private readonly node: {
      readonly replicas: ShardReplicas;
      readonly routing: Routing;
      readonly router: ShardRouter;
    },
    private readonly periodUs = CHECK_PERIOD_US,
  ) {
    this.exchange = new DigestExchange(ports, node, (shard) => this.moving.has(shard));
  }

  start(): void {
    void this.run();
  }

  stop(): void {
    this.stopped = true;
    for (const cancel of this.pauses) cancel();
    this.exchange.close();
  }

  /**
   * Returns the log position of a shard's newest verified snapshot, or 0 if there is none. An installed snapshot counts as verified once a
   * later comparison of the whole shard has found the same data on all voters.
   */
  verifiedThrough(shard: ShardId): number {
    return Math.max(this.verified.get(shard) ?? 0, this.node.routing.reportOf(shard)?.verifiedThrough ?? 0);
  }

  /**
   * Compares all rows of all voters, without a rate limit. Retries each key range until the voters' digests match.
   * @param leaving id of the replica that the replica move will remove
   * @returns true once all key ranges have matched; false as soon as `isWanted` returns false
   */
  async proveEqual(shard: ShardId, leaving: number, isWanted: () => boolean): Promise<boolean> {
    this.moving.add(shard);
    let pass: Pass = { shard, start: Buffer.alloc(0), equal: true };
    while (pass.start !== undefined && isWanted()) {
      const next = await this.checkPart(pass, pass.start);
      if (next?.agreed !== undefined && this.canSpare(shard, leaving, next.agreed)) pass = next;
      else if (isWanted()) await this.pause(RETRY_US);
    }
    this.moving.delete(shard);
    return pass.start === undefined && isWanted();
  }

  private async run(): Promise<never> {
    const { routing, replicas } = this.node;
    for (;;) {
      await this.pause(this.periodUs);
      if (!routing.store.supports('replica-digests')) continue;
      // A node that restarts more often than a pass takes must not always check the same shards.
      const shards = [...replicas.hosts.keys()];
      const first = this.ports.random.below(shards.length + 1);
      for (const shard of [...shards.slice(first), ...shards.slice(0, first)]) await this.checkShard(shard);
    }
  }

  /**
   * Compares a shard's replicas at a limited rate. Resumes where the last comparison stopped, even if a previous leader began that
   * comparison.
   */
  private async checkShard(shard: ShardId): Promise<void> {
    const { replicas } = this.node;
    const start = await replicas.hosts.get(shard)?.digesting.nextStart();
    let pass: Pass | undefined = { shard, start, equal: start?.length === 0 };
    while (pass?.start !== undefined && replicas.leads(shard) && !this.moving.has(shard)) {
      pass = await this.checkPart(pass, pass.start);
      await this.pause(STEP_PAUSE_US);
    }
  }

  /** Compares one part of a shard. Returns the updated progress; undefined after a failure. */
  private async checkPart(pass: Pass, start: Buffer): Promise<Pass | undefined> {
    const { shard } = pass;
    try {
      const part = await this.exchange.collect(shard, start);
      if (part === undefined) return undefined;
      const agreed = (await this.judge(shard, part)) ? part : undefined;
      const equal = pass.equal && agreed?.digests.length === part.voterCount;
      const snapshotThrough = pass.snapshotThrough ?? Math.max(...part.digests.map((each) => each.snapshotThrough));
      if (equal && part.next === undefined) this.verified.set(shard, snapshotThrough);
      return { shard, start: part.next, equal, snapshotThrough, agreed };
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      this.ports.log.warn('the check of a shard failed and will be repeated', { shard, error: error.message });
      return undefined;
    }
  }

  /**
   * Compares the voters' digests, and removes each replica that differs from the majority. Returns true if at least two voters answered and
   * all digests are equal.
   */
  private async judge(shard: ShardId, { digests, voterCount }: PartDigests): Promise<boolean> {
    const { log, probes } = this.ports;
    if (digests.length < 2) return false;
    const marked = digests.map((each) => ({ ...each, isCopy: this.isCopy(shard, each) }));
    const verdict = compareDigests(marked, voterCount);
    this.counts[verdict.kind]++;
    probes.sometimes(`digests-${verdict.kind}`);
    if (verdict.kind === 'equal') return true;
    if (verdict.kind === 'no-majority') {
      const hashes = marked.map(
        ({ nodeId, hash, isCopy }) => `${nodeId}=${hash.toString(16)}${isCopy ? ' (copy)' : ''}`,
      );
      log.error(
        'the replicas of a shard differ, and no majority agrees, so all are kept; see "The disk of a storage node" in docs/operations.md',
        { shard, digests: hashes.join(', ') },
      );
      return false;
    }
    for (const { nodeId, replicaId } of verdict.odd) {
      log.error('a replica differs from the majority and will be rebuilt; check the disk and memory of its node', {
        shard,
        nodeId,
      });
      await this.node.router.request(shard, { kind: 'expel', shard, replicaId });
    }
    return false;
  }

  /**
   * Reports whether the voter `leaving` can be removed safely, given matching digests. Every other voter must have sent a digest. If
   * `leaving` sent none, at least two digests must come from trusted replicas. A replica is untrusted if its data comes from an unverified
   * snapshot.
   */
  private canSpare(shard: ShardId, leaving: number, { digests, voterCount }: PartDigests): boolean {
    if (digests.length === voterCount) return true;
    const staying = digests.filter(({ replicaId }) => replicaId !== leaving);
    return staying.length === voterCount - 1 && staying.filter((each) => !this.isCopy(shard, each)).length >= 2;
  }

  private isCopy(shard: ShardId, { snapshotThrough }: { readonly snapshotThrough: number }): boolean {
    // The previous release does not report its snapshots, so any replica may be a copy during an upgrade.
    if (!this.node.routing.store.supports('outvoting')) return true;
    return snapshotThrough > this.verifiedThrough(shard);
  }

  /** Waits for some time. Never resolves after `stop`. */
  private pause(delayUs: number): Promise<void> {
    return new Promise((resolve) => {
      if (this.stopped) return;
      const cancel = this.ports.timers.after(delayUs, () => {
        this.pauses.delete(cancel);
        resolve();
      });
      this.pauses.add(cancel);
    });
  }
}
