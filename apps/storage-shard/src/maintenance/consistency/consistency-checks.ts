import type { ClientPorts, ShardRouter } from '@synod/routing';
import { compareDigests } from '@synod/membership';
import { type Cancel, type Probes, SynodError } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import type { BackgroundTask } from '../background-task';
import type { DisputeKeeper, Listings } from '../../leader/dispute-keeper';
import type { TaskNode } from '../replicas/shard-replicas';
import { groupOf } from '../../state/shard-groups';
import { DigestExchange, type PartDigests } from './digest-exchange';
import { type Proof, Proofs } from './proofs';

/** Default pause between two checks of all shards that a node leads. */
export const CHECK_PERIOD_US = 600_000_000;
/** Pause between two digests in the periodic replica comparison. The pause limits the comparison to 8 MiB or 8,000 rows per second. */
const STEP_PAUSE_US = 250_000;
/** Delay before a comparison at full speed retries a part. A retry is needed if a voter's digest was missing or did not match. */
const RETRY_US = 1_000_000;
/** Number of times that `compareAll` tries a part before it goes on without a voter. */
const TRIES_MAX = 3;
/** Number of parts that a comparison at full speed covers with one exchange, which takes two round trips. */
const PARTS_AT_ONCE = 8;
/** Number of shards without a write since their last periodic check that a node checks again in one period. They take turns. */
const UNCHANGED_SHARDS_MAX = 16;

/** Returns the row at which a comparison goes on that has reached `row`; undefined to end it. */
type Seek = (row: Buffer) => Promise<Buffer | undefined>;

/** Progress of a comparison of a shard's voters. */
interface Check {
  readonly shard: ShardId;
  /** First key of the next part to compare; undefined at the end of the shard. */
  readonly start: Buffer | undefined;
  /** Whether all voters had identical rows in every key range before `start`. */
  readonly equal: boolean;
  /** Whether all voters took part in every key range before `start`. */
  readonly allAnswered: boolean;
  /** Whether rows before `start` may have been left out. Such a comparison proves nothing about the whole shard. */
  readonly hasGaps?: boolean;
  readonly proof?: Proof;
  /** Number of parts that are still to be compared one by one, because their common digest did not match. */
  readonly singleCount?: number;
  /** Digests of the most recently compared key range. Present only if all these digests were equal. */
  readonly agreed?: PartDigests | undefined;
}

/**
 * Task that compares the replicas of each shard that this node leads, one key range at a time (invariant `replicas-are-equal`). A replica
 * that differs from the majority is rebuilt. Without a majority, the differing rows become a dispute.
 *
 * A replica that has installed a snapshot may have copied corrupt data from the sender. Such a replica does not count toward the majority
 * until a comparison of the whole shard has found the same data on all voters (decision 0044).
 */
export class ConsistencyChecks implements BackgroundTask {
  /** Number of comparisons so far, by result. */
  readonly counts = { equal: 0, outvoted: 0, 'no-majority': 0 };
  readonly exchange: DigestExchange;
  readonly proofs: Proofs;
  /** Shards that are being compared for a replica move. */
  private readonly moving = new Set<ShardId>();
  /** Shards that `compareAll` is comparing. */
  private readonly hurried = new Set<ShardId>();
  /** Newest write of each shard at the periodic check that last found it equal, oldest check first. */
  private readonly checkedTs = new Map<ShardId, Timestamp | undefined>();
  private readonly pauses = new Set<Cancel>();
  private stopped = false;

  constructor(
    private readonly ports: ClientPorts & { readonly probes: Probes },
    private readonly node: TaskNode & { readonly router: ShardRouter },
    private readonly periodUs = CHECK_PERIOD_US,
  ) {
    this.exchange = new DigestExchange(ports, node, (shard) => this.moving.has(shard));
    this.proofs = new Proofs(node);
  }

  start(): void {
    void this.run();
  }

  configurationChanged(shard: ShardId): void {
    this.proofs.noteRebuilds(shard);
  }

  stop(): void {
    this.stopped = true;
    for (const cancel of this.pauses) cancel();
    this.exchange.close();
  }

  /** Reports whether a comparison of the shard runs at full speed. */
  isBusy(shard: ShardId): boolean {
    return this.moving.has(shard) || this.hurried.has(shard);
  }

  /** Compares all rows of a shard once, without a rate limit. Returns which voters took part throughout. */
  async compareAll(shard: ShardId): Promise<'all-voters' | 'some-voters' | 'interrupted'> {
    if (this.proofs.addIfAlone(shard)) return 'all-voters';
    const check = await this.hurry(shard);
    if (check === undefined) return 'interrupted';
    return check.allAnswered ? 'all-voters' : 'some-voters';
  }

  /** Compares the rows to which `seek` leads, if all voters run and no other comparison does. Reports whether they are equal. */
  async findsEqual(shard: ShardId, seek: Seek): Promise<boolean> {
    if (this.proofs.addIfAlone(shard)) return true;
    if (this.isBusy(shard) || this.isDisputed(shard) || !this.exchange.areResponsive(shard)) return false;
    return (await this.hurry(shard, seek))?.equal === true;
  }

  private async hurry(shard: ShardId, seek?: Seek): Promise<Check | undefined> {
    this.hurried.add(shard);
    let check: Check | undefined = { shard, start: Buffer.alloc(0), equal: true, allAnswered: true };
    try {
      for (let tries = 1; check?.start !== undefined;) {
        const next: Check | undefined = await this.checkPart(check, check.start);
        const missesVoter = check.allAnswered && next?.allAnswered === false && this.exchange.areResponsive(shard);
        if ((next === undefined || missesVoter) && tries++ < TRIES_MAX && this.node.replicas.leads(shard))
          await this.pause(RETRY_US);
        else [check, tries] = [next, 1];
        if (seek !== undefined && check?.start !== undefined)
          check = { ...check, start: await seek(check.start), hasGaps: true };
      }
    } finally {
      this.hurried.delete(shard);
    }
    return check;
  }

  /**
   * Compares all rows of all voters, at full speed unless clients keep the node busy. Retries each key range until the voters' digests match.
   * @param leaving id of the replica that the replica move will remove
   * @returns true once all key ranges have matched; false as soon as `isWanted` returns false or rows are disputed
   */
  async proveEqual(shard: ShardId, leaving: number, isWanted: () => boolean): Promise<boolean> {
    const goesOn = (): boolean => isWanted() && !this.isDisputed(shard);
    this.moving.add(shard);
    let check: Check = { shard, start: Buffer.alloc(0), equal: true, allAnswered: true };
    while (check.start !== undefined && goesOn()) {
      const next = await this.checkPart(check, check.start);
      if (next?.agreed !== undefined && this.canSpare(shard, leaving, next.agreed)) check = next;
      else if (goesOn()) await this.pause(RETRY_US);
      let pauseUs = this.node.replicas.replication.movePauseUs(groupOf(shard), next?.agreed?.workUs ?? 0);
      // A repair of the shard must not wait for the whole pause.
      for (; pauseUs > 0 && check.start !== undefined && goesOn(); pauseUs -= RETRY_US)
        await this.pause(Math.min(pauseUs, RETRY_US));
    }
    this.moving.delete(shard);
    return check.start === undefined && goesOn();
  }

  private async run(): Promise<never> {
    const { replicas } = this.node;
    for (;;) {
      await this.pause(this.periodUs);
      const unchanged = [...this.checkedTs].filter(
        ([shard, ts]) => replicas.leads(shard) && replicas.hosts.get(shard)?.stateMachine.highestTs === ts,
      );
      const skipped = new Map(unchanged.slice(UNCHANGED_SHARDS_MAX));
      // A node that restarts more often than a check takes must not always check the same shards.
      const shards = [...replicas.hosts.keys()].filter((shard) => !skipped.has(shard));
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
    const highestTs = replicas.hosts.get(shard)?.stateMachine.highestTs;
    const start = await replicas.hosts.get(shard)?.digesting.nextStart();
    let check: Check | undefined = { shard, start, equal: start?.length === 0, allAnswered: true };
    while (check?.start !== undefined && replicas.leads(shard) && !this.isBusy(shard)) {
      check = await this.checkPart(check, check.start);
      await this.pause(STEP_PAUSE_US);
    }
    this.checkedTs.delete(shard);
    if (check?.equal === true && check.start === undefined) this.checkedTs.set(shard, highestTs);
  }

  /** Compares one part of a shard. Returns the updated progress; undefined after a failure. */
  private async checkPart(check: Check, start: Buffer): Promise<Check | undefined> {
    const { shard } = check;
    const disputes = this.node.replicas.hosts.get(shard)?.disputes;
    try {
      // A ruling must not cover rows that are found after the operator has chosen.
      return await disputes?.exclusively(async () =>
        disputes.dispute?.ruling ? undefined : this.comparePart(check, start, disputes),
      );
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      this.ports.log.warn('the check of a shard failed and will be repeated', { shard, error: error.message });
      return undefined;
    }
  }

  private async comparePart(check: Check, start: Buffer, disputes: DisputeKeeper): Promise<Check | undefined> {
    const { shard } = check;
    const { part, singleCount } = await this.collect(check, start);
    if (part === undefined || part.digests.length < 2) return undefined;
    const { digests, voterCount } = part;
    const proof = check.proof ?? {
      snapshotThrough: Math.max(...digests.map((each) => each.snapshotThrough)),
      highestId: Math.max(...digests.map((each) => each.replicaId)),
    };
    // A learner takes part only while its move compares, so it may miss the later parts.
    const hasNewest = digests.some(({ replicaId }) => replicaId >= proof.highestId);
    const allAnswered = check.allAnswered && digests.length === voterCount && hasNewest;
    const verdict = compareDigests(
      digests.map((each) => ({ ...each, isCopy: this.isCopy(shard, each) })),
      voterCount,
    );
    this.counts[verdict.kind]++;
    this.ports.probes.sometimes(`digests-${verdict.kind}`);
    if (verdict.kind === 'equal') {
      // Equal replicas prove nothing during a dispute. A snapshot may have replaced the right copy.
      const equal = check.equal && allAnswered && disputes.dispute === undefined;
      if (equal && part.next === undefined && check.hasGaps !== true) this.proofs.add(shard, proof);
      return { shard, start: part.next, equal, allAnswered, proof, singleCount, agreed: part };
    }
    let { next } = part;
    // After an upgrade, every replica may have a few wrong rows. Removing the first odd replica would leave no majority for the others.
    const needsAll =
      verdict.kind === 'no-majority' || disputes.dispute !== undefined || this.proofs.isOwedAfterUpgrade(shard);
    if (needsAll) next = await disputes.record(() => this.list(shard, start));
    else await this.expel(shard, part.instance, verdict.odd);
    return { shard, start: next, equal: false, allAnswered, proof, singleCount };
  }

  /** Collects digests from `start` on. A digest of several parts counts only if it matches: a verdict needs the digests of a single part. */
  private async collect(
    { shard, singleCount = 0 }: Check,
    start: Buffer,
  ): Promise<{ part: PartDigests | undefined; singleCount: number }> {
    if (singleCount === 0 && this.isBusy(shard)) {
      const part = await this.exchange.collect(shard, start, 'hashes', PARTS_AT_ONCE);
      if (part === undefined) return { part, singleCount };
      const isComplete = part.digests.length === part.voterCount || !this.exchange.areResponsive(shard);
      if (isComplete && compareDigests(part.digests, part.voterCount).kind === 'equal') return { part, singleCount };
    }
    return { part: await this.exchange.collect(shard, start), singleCount: (singleCount || PARTS_AT_ONCE) - 1 };
  }

  private async list(shard: ShardId, start: Buffer): Promise<Listings> {
    const { digests = [], voterCount = 0 } = (await this.exchange.collect(shard, start, 'rows')) ?? {};
    const listings = digests.flatMap(({ nodeId = '', listing, ...digest }) =>
      listing === undefined ? [] : { nodeId, witness: !this.isCopy(shard, digest), ...listing },
    );
    if (listings.length < 2) throw new SynodError('unavailable', 'no other replica has listed its rows');
    return { listings: listings.sort((a, b) => (a.nodeId < b.nodeId ? -1 : 1)), voterCount };
  }

  private async expel(shard: ShardId, instance: number, odd: PartDigests['digests']): Promise<void> {
    for (const { nodeId, replicaId, hash } of odd) {
      this.ports.log.error(
        'a replica differs from the majority and will be rebuilt; check the disk and memory of its node',
        { shard, nodeId, instance, digest: hash.toString(16) },
      );
      await this.node.router.send({ kind: 'expel', shard, replicaId });
    }
  }

  private isDisputed(shard: ShardId): boolean {
    return this.node.replicas.hosts.get(shard)?.disputes.dispute !== undefined;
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
    return snapshotThrough > this.proofs.verifiedThrough(shard);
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
