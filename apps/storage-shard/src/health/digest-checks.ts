import { type ClientPorts, FailoverClient, type Routing, type ShardRouter } from '@synod/client';
import type { GroupMember } from '@synod/groups';
import { compareDigests } from '@synod/membership';
import { storageProtocol, type StorageRequest, type StorageResponse } from '@synod/messages';
import { type Cancel, type Probes, SynodError } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { BackgroundTask } from '../background-task';
import type { ShardReplicas } from '../replicas/shard-replicas';
import { digestCommand } from './digesting-machine';
import { nodeAt } from './node-target';

/** Default pause between two checks of all shards that a node leads. */
export const CHECK_PERIOD_US = 600_000_000;
/** Pause between two digest computations. Limits a node's corruption checks to 8 MiB or 8,000 rows per second. */
const STEP_PAUSE_US = 250_000;
/** Limit on waiting for a follower to apply the digest command. A slower follower is left out of the comparison. */
const ASK = { timeoutUs: 2_000_000, tryTimeoutUs: 2_000_000, idempotent: true };

interface MemberDigest extends GroupMember {
  readonly hash: bigint;
}

/**
 * Task that compares the replicas of the shards that this node leads, part by part (invariant `replicas-are-equal`). A replica that differs
 * from the majority is removed from its shard, and the planner then adds a new replica.
 */
export class DigestChecks implements BackgroundTask {
  /** Number of comparisons so far, by result. */
  readonly counts = { equal: 0, outvoted: 0, 'no-majority': 0 };
  private readonly nodes: FailoverClient<StorageRequest, StorageResponse>;
  /** Key at which each shard's digest check resumes after an interruption. */
  private readonly cursors = new Map<ShardId, Buffer>();
  private cancel: Cancel | undefined;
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
    this.nodes = new FailoverClient<StorageRequest, StorageResponse>(ports, storageProtocol());
  }

  start(): void {
    void this.run();
  }

  stop(): void {
    this.stopped = true;
    this.cancel?.();
    this.nodes.close();
  }

  /**
   * Answers the leader's request for a digest.
   * @throws {SynodError} `unavailable` if the replica does not run here, or has not applied the digest command yet
   */
  async answer({ shard, replicaId, instance }: StorageRequest & { kind: 'digest' }): Promise<StorageResponse> {
    const { groups, hosts } = this.node.replicas;
    const digest = hosts.get(shard)?.digesting.digestAt(instance);
    if (digest === undefined || groups.get(shard)?.status().replicaId !== replicaId)
      throw new SynodError(
        'unavailable',
        `replica ${replicaId} of shard ${shard} has no digest of instance ${instance} here`,
      );
    return { kind: 'digest', hash: (await digest).hash };
  }

  private async run(): Promise<never> {
    const { routing, replicas } = this.node;
    for (;;) {
      await this.pause(this.periodUs);
      if (!routing.store.upgraded) continue;
      // A node that restarts more often than a pass takes must not always check the same shards.
      const shards = [...replicas.hosts.keys()];
      const first = this.ports.random.below(shards.length + 1);
      for (const shard of [...shards.slice(first), ...shards.slice(0, first)]) await this.checkShard(shard);
    }
  }

  private async checkShard(shard: ShardId): Promise<void> {
    let start: Buffer | undefined = this.cursors.get(shard) ?? Buffer.alloc(0);
    try {
      while (start !== undefined && this.node.replicas.hosts.get(shard)?.leads === true) {
        start = await this.checkPart(shard, start);
        await this.pause(STEP_PAUSE_US);
      }
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      this.ports.log.warn('the check of a shard failed; the next pass tries again', { shard, error: error.message });
    }
  }

  /**
   * Compares one range of a shard's rows across replicas, beginning at `start`. Returns the start of the next range; undefined if the
   * shard's check has ended.
   */
  private async checkPart(shard: ShardId, start: Buffer): Promise<Buffer | undefined> {
    const { groups, hosts } = this.node.replicas;
    const group = groups.get(shard);
    const voters = group?.configuration.members.filter(({ learner }) => !learner) ?? [];
    if (group === undefined || voters.length < 2) return undefined;
    const proposed = await group.propose(digestCommand(start));
    if (proposed.kind !== 'applied') return undefined;
    const own = await hosts.get(shard)?.digesting.digestAt(proposed.instance);
    if (own === undefined) return undefined;
    const { replicaId } = group.status();
    const digests = await Promise.all(
      voters.map(async (voter) => {
        const hash = voter.replicaId === replicaId ? own.hash : await this.ask(shard, voter, proposed.instance);
        return hash === undefined ? [] : { ...voter, hash };
      }),
    );
    await this.judge(shard, digests.flat(), voters.length);
    if (own.next === undefined) this.cursors.delete(shard);
    else this.cursors.set(shard, own.next);
    return own.next;
  }

  private async ask(
    shard: ShardId,
    { nodeId = '', replicaId }: GroupMember,
    instance: number,
  ): Promise<bigint | undefined> {
    const address = this.node.routing.find('storage-shard', nodeId)?.address;
    if (address === undefined) return undefined;
    const answer = await this.nodes
      .ask(nodeAt(address), { kind: 'digest', shard, replicaId, instance }, ASK)
      .catch(() => undefined);
    return answer?.kind === 'digest' ? answer.hash : undefined;
  }

  private async judge(shard: ShardId, digests: readonly MemberDigest[], voterCount: number): Promise<void> {
    const { log, probes } = this.ports;
    if (digests.length < 2) return;
    const verdict = compareDigests(digests, voterCount);
    this.counts[verdict.kind]++;
    probes.sometimes(`digests-${verdict.kind}`);
    if (verdict.kind === 'equal') return;
    if (verdict.kind === 'no-majority')
      return log.error(
        'the replicas of a shard differ, and no majority agrees; see "The disk of a storage node" in docs/operations.md',
        { shard },
      );
    for (const { nodeId, replicaId } of verdict.odd) {
      log.error('a replica differs from the majority and will be rebuilt; check the disk and memory of its node', {
        shard,
        nodeId,
      });
      await this.node.router.request(shard, { kind: 'expel', shard, replicaId });
    }
  }

  /** Waits for some time. Never resolves after `stop`. */
  private pause(delayUs: number): Promise<void> {
    return new Promise((resolve) => {
      if (!this.stopped) this.cancel = this.ports.timers.after(delayUs, resolve);
    });
  }
}
