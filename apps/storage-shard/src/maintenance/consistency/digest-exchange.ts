import { type ClientPorts, FailoverClient } from '@synod/routing';
import type { GroupMember } from '@synod/groups';
import { storageProtocol, type StorageRequest, type StorageResponse } from '@synod/messages';
import { callWithin, SynodError } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { TaskNode } from '../replicas/shard-replicas';
import { digestCommand } from '../../state/digesting-machine';
import { groupOf } from '../../state/shard-groups';
import { nodeAt } from '../replicas/peer-addresses';

/** Time limit for a follower to apply the `digest` command. A follower that takes longer is left out of the replica comparison. */
const ASK = { tryTimeoutUs: 2_000_000 } as const;

type DigestRequest = StorageRequest & { kind: 'digest' };
type Digest = StorageResponse & { kind: 'digest' };

/** Digests of one part of a shard, all from the same log position. */
export interface PartDigests {
  /** Log position of the digests. */
  readonly instance: number;
  /** One digest for each voter that has answered. */
  readonly digests: readonly (GroupMember & Digest)[];
  readonly voterCount: number;
  /** Time that the leader's hashing took. */
  readonly workUs: number;
  /** First key of the next part to compare; undefined at the end of the shard. */
  readonly next: Buffer | undefined;
}

/** Collects digests as the leader of a shard, and provides digests as a follower. */
export class DigestExchange {
  private readonly nodes: FailoverClient<StorageRequest, StorageResponse>;

  constructor(
    private readonly ports: ClientPorts,
    private readonly node: TaskNode,
    /** Reports whether a shard's learner counts as a voter here, because it is about to replace one. */
    private readonly includesLearner: (shard: ShardId) => boolean,
  ) {
    this.nodes = new FailoverClient<StorageRequest, StorageResponse>(
      { ...ports, routes: node.routing.routes },
      storageProtocol(),
    );
  }

  /**
   * Makes all voters hash a part of the shard, from the key `start` on. Returns undefined if the shard has only one voter, or if the digest
   * command fails.
   * @param detail `rows` to collect the hashed rows too. The caller must pause the shard's writes, because those rows are read later.
   * @param parts number of consecutive parts that one digest covers
   */
  async collect(
    shard: ShardId,
    start: Buffer,
    detail: 'hashes' | 'rows' = 'hashes',
    parts = 1,
  ): Promise<PartDigests | undefined> {
    const { groups, hosts } = this.node.replicas;
    const group = groups.get(shard);
    const voters = group?.configuration.members.filter(({ learner }) => !learner || this.includesLearner(shard)) ?? [];
    if (group === undefined || voters.length < 2) return undefined;
    const proposed = await group.proposeAll(Array<Buffer>(parts).fill(digestCommand(start)));
    if (proposed.kind !== 'applied') return undefined;
    // A read makes the leader announce the chosen command now. The followers of an idle shard would otherwise wait for a tick.
    void group.readBarrier();
    const { instance } = proposed;
    const appliedUs = this.ports.clock.monotonicUs();
    const own = await hosts.get(shard)?.digesting.digestAt(instance);
    if (own === undefined) return undefined;
    const workUs = this.ports.clock.monotonicUs() - appliedUs;
    const digests = await Promise.all(
      voters.map(async (voter) => {
        const request = {
          kind: 'digest',
          shard,
          replicaId: voter.replicaId,
          instance,
          ...(detail === 'rows' && { rowsFrom: start }),
        } as const;
        const asked = voter.replicaId === group.status().replicaId ? this.answer(request) : this.ask(voter, request);
        const answer = await asked.catch(() => undefined);
        return answer === undefined ? [] : { ...voter, ...answer };
      }),
    );
    return { instance, digests: digests.flat(), voterCount: voters.length, next: own.next, workUs };
  }

  /**
   * Answers the leader's request for a digest.
   * @throws {SynodError} `unavailable` if the replica does not run here, or has not applied the digest command yet
   */
  async answer({ shard, replicaId, instance, rowsFrom }: DigestRequest): Promise<Digest> {
    const { groups, hosts } = this.node.replicas;
    const digesting = hosts.get(shard)?.digesting;
    const digest = digesting?.digestAt(instance);
    const status = groups.get(shard)?.status();
    if (digest === undefined || status?.replicaId !== replicaId)
      throw new SynodError(
        'unavailable',
        `replica ${replicaId} of shard ${shard} has no digest of instance ${instance} here`,
      );
    const [{ hash }, listing] = await Promise.all([digest, rowsFrom && digesting?.list(rowsFrom)]);
    return { kind: 'digest', hash, snapshotThrough: status.snapshotThrough, ...(listing && { listing }) };
  }

  /** Reports whether the nodes of all other voters of a shard answer heartbeats, and follow its log. */
  areResponsive(shard: ShardId): boolean {
    const { groups, replication } = this.node.replicas;
    const group = groups.get(shard);
    return (group?.configuration.members ?? []).every(
      (member) =>
        member.learner ||
        member.replicaId === group?.status().replicaId ||
        replication.takesPart(groupOf(shard), member),
    );
  }

  close(): void {
    this.nodes.close();
  }

  private async ask(voter: GroupMember, request: DigestRequest): Promise<Digest | undefined> {
    // Waiting for a node that is down would cost the whole time limit for each part.
    if (!this.node.replicas.replication.takesPart(groupOf(request.shard), voter)) return undefined;
    const address = this.node.routing.find('storage-shard', voter.nodeId ?? '')?.address;
    const call = callWithin(this.ports.clock, ASK.tryTimeoutUs);
    return address === undefined ? undefined : this.nodes.ask(nodeAt(address), request, call, ASK);
  }
}
