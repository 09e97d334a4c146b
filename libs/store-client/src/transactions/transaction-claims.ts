import {
  BATCH_OPERATIONS_MAX,
  type Claim,
  CLAIM_LEASE_MS_MAX,
  contains,
  type Footprint,
  isDefinitionKey,
  type ScanRange,
} from '@synod/messages';
import type { Routing, ShardRouter } from '@synod/routing';
import { type Call, type Cancel, type Clock, compareBytes, SynodError } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import type { LocalTurns } from './local-turns';

/** Attempt that has met a conflict. */
export interface Conflicted {
  readonly footprint: Footprint;
  /** Ranges that the attempt has asked for. The footprint has only the parts that were read. */
  readonly scanned: readonly ScanRange[];
  /** Key that caused the conflict, or the start of the range that did. */
  readonly key: Buffer;
  /** Whether the attempt has ended without a commit, because it found the key claimed. */
  readonly hasYielded?: boolean | undefined;
  readonly anchor: ShardId | undefined;
  /** Time that the attempt's function took, with its waits for claims. */
  readonly workUs: number;
}

interface Placed extends Claim {
  readonly shard: ShardId;
}

/** Shortest lease. A transaction whose function is slow asks for twice the time that the function took. */
const LEASE_MS_MIN = 1_000;
/** Number of round trips that a lease lasts in addition. A turn takes about eight. */
const LEASE_ROUND_TRIPS = 16;
/** Number of conflicts after which a transaction claims all that it has read, and shares no turn. */
const CONFLICTS_BEFORE_ALL = 3;
const RELEASE_TIMEOUT_US = 1_000_000;
/** Number of leases after which a shared commit gives up on a silent shard. A sound shard answers each request within about one. */
const JOINT_REQUEST_LEASES = 3;

/**
 * Claims of one transaction: its turns at contended keys. Invariant `claims-wait-in-order`: a transaction waits only for a claim that sorts
 * after all its other claims, so waits never close a circle. A claim out of order is only tried.
 * Source: Havender, "Avoiding Deadlock in Multitasking Systems", IBM Systems Journal, 1968.
 */
export class TransactionClaims {
  /** Number of the present attempt. A shard ends claims by this number, so each `release` uses one up. */
  attempt = 1;
  private conflicts = 0;
  /** Highest number of shards of a scanned range. */
  private widestRange = 0;
  private workMs = LEASE_MS_MIN;
  private waitedUs = 0;
  /** Claims that the next attempt takes before it starts, by name. */
  private readonly wanted = new Map<string, Claim>();
  private readonly held = new Set<string>();
  /** Shards at which this attempt may hold claims. */
  private readonly asked = new Set<ShardId>();
  private last: Placed | undefined;
  private endTurn: Cancel | undefined;
  /** Key of a conflict that no shard knows of yet. The next claim of the key reports it, for `synod top`. */
  private unreported: Buffer | undefined;
  /** Whether these are the claims of a shared commit. */
  private isJoint = false;

  constructor(
    private readonly parts: {
      readonly clock: Clock;
      readonly routing: Routing;
      readonly router: ShardRouter;
      readonly timestamps: { nextFor(call: Call): Promise<Timestamp> };
      /** Absent for a transaction that has only one attempt. */
      readonly turns?: Pick<LocalTurns<never>, 'take'> | undefined;
    },
    private readonly priority: Timestamp,
    /** Returns the limits of a wait that begins now. */
    private readonly call: () => Call,
    /** Reports whether the transaction's owner has the right to a claim. Shards trust a coordinator, so it must check this itself. */
    private readonly mayClaim: (claim: Claim) => boolean = () => true,
  ) {}

  private get leaseMs(): number {
    // The claim at the first shard of a range must outlast the requests to all others.
    const networkMs = Math.floor(((LEASE_ROUND_TRIPS + this.widestRange) * this.parts.router.roundTripUs()) / 1_000);
    return Math.min(CLAIM_LEASE_MS_MAX, this.workMs + networkMs);
  }

  get leaseUs(): number {
    return this.leaseMs * 1_000;
  }

  /** Returns the names of the keys and ranges that the next attempt needs to itself. */
  exclusiveNames(): string[] {
    return [...this.wanted].flatMap(([name, { shared }]) => (shared ? [] : name));
  }

  /**
   * Returns claims that want all that `members` want. They have this transaction's priority, and continue its attempts.
   * @param further names of further keys and ranges to claim
   */
  joinedWith(members: readonly TransactionClaims[], further: readonly string[], call: Call): TransactionClaims {
    const joint = new TransactionClaims({ ...this.parts, turns: undefined }, this.priority, () => call, this.mayClaim);
    joint.attempt = this.attempt;
    joint.unreported = this.unreported;
    joint.isJoint = true;
    for (const { wanted, widestRange } of members) {
      for (const claim of wanted.values()) joint.want(claim);
      joint.widestRange = Math.max(joint.widestRange, widestRange);
    }
    for (const name of further) joint.want(claimNamed(name));
    return joint;
  }

  holds(key: Buffer): boolean {
    return this.held.has(nameOf({ key }));
  }

  /**
   * Claims keys for a locking read. Later attempts claim them before they start.
   * @returns a timestamp from after the grant; undefined if the claims were not granted
   */
  async lock(keys: readonly Buffer[]): Promise<Timestamp | undefined> {
    const call = this.call();
    const { router, timestamps } = this.parts;
    await router.ready({ call });
    const claims = keys.map((key) => ({ key, shared: false }));
    for (const claim of claims) this.want(claim);
    return (await this.take(this.place(claims), call)) ? timestamps.nextFor(call) : undefined;
  }

  /** Notes the keys for which the next attempts must queue. */
  learn({ footprint: { reads, writes }, scanned, key: cause, hasYielded, anchor, workUs }: Conflicted): void {
    this.unreported = hasYielded === true ? cause : undefined;
    const wantsAll = ++this.conflicts >= CONFLICTS_BEFORE_ALL;
    const functionMs = Math.ceil((workUs - this.waitedUs) / 1_000);
    this.workMs = Math.max(this.workMs, 2 * functionMs);
    const read = new Set(reads.map(nameOf));
    for (const { start, end } of scanned)
      if (wantsAll || contains({ start, end }, cause)) this.want({ key: start, end, shared: false });
    for (const range of scanned)
      this.widestRange = Math.max(this.widestRange, this.parts.routing.map.shardsOf(range).length);
    // The writers of a collection share their turn at its definition, so they wait only for its changes.
    for (const { key } of reads) if (wantsAll || key.equals(cause)) this.want({ key, shared: isDefinitionKey(key) });
    for (const { key, by } of writes) {
      const isRead = read.has(nameOf({ key }));
      // Only the anchor writes without a lock, so only there can several transactions write a key at once.
      const shared = !wantsAll && !isRead && this.parts.routing.shardOf(key) === anchor;
      if (isRead || by !== undefined || key.equals(cause)) this.want({ key, shared });
    }
  }

  /**
   * Waits for the turns of the next attempt. Ends early if a shard fails or the time is over.
   * @param endTurn end of the transaction's turn within its client, if it has one already
   */
  async queue(endTurn?: Cancel): Promise<void> {
    this.endTurn = endTurn;
    if (this.wanted.size > 0) {
      const call = this.call();
      const claims = [...this.wanted.values()];
      if (endTurn === undefined) await this.takeLocalTurn(call);
      await this.takeAhead(claims, call);
    }
    this.waitedUs = 0;
  }

  /**
   * Ends the claims of the present attempt, without waiting for the shards. A lost request leaves a claim to its lease.
   * @param committed footprint of the attempt if it has committed. Its shards have ended their claims themselves.
   */
  release(committed?: Footprint): void {
    const { asked } = this;
    const attempt = this.attempt++;
    this.endTurn?.();
    this.endTurn = undefined;
    if (asked.size === 0) return;
    const { routing } = this.parts;
    // A definition may have been checked at a copy, away from its claim.
    const reads = committed?.reads.filter(({ key }) => !isDefinitionKey(key)) ?? [];
    for (const { key } of [...reads, ...(committed?.writes ?? [])]) asked.delete(routing.shardOf(key));
    for (const shard of asked) this.releaseAt(shard, attempt);
    asked.clear();
    this.held.clear();
    this.last = undefined;
  }

  private releaseAt(shard: ShardId, attempt: number): void {
    const request = { kind: 'release', shard, priority: this.priority, attempt } as const;
    this.parts.router.send(request, { timeoutUs: RELEASE_TIMEOUT_US }).catch(() => undefined);
  }

  /** Waits for the client's other transactions. With one key, the shard's queue is quicker, and the transaction holds nothing in it. */
  private async takeLocalTurn(call: Call): Promise<void> {
    const keys = this.exclusiveNames();
    if (keys.length < 2) return;
    this.endTurn = await this.parts.turns?.take(keys, this.priority, this.leaseUs, call).catch(unlessBug);
  }

  private want(claim: Claim): void {
    const name = nameOf(claim);
    const known = this.wanted.get(name);
    if (known === undefined ? this.wanted.size < BATCH_OPERATIONS_MAX : known.shared) this.wanted.set(name, claim);
  }

  /**
   * Waits for the claims at the first shard, and then tries all others at once. Asking them one by one would add a round trip for each
   * shard to a turn for which others wait. If a shard refuses, gives the later ones back, and begins again at that shard.
   */
  private async takeAhead(claims: readonly Claim[], call: Call): Promise<void> {
    let left = this.place(claims);
    for (let shards = shardsIn(left); shards.length > 2; shards = shardsIn(left)) {
      const first = left.filter(({ shard }) => shard === shards[0]);
      if (!(await this.take(first, call))) return;
      left = await this.tryAll(left.slice(first.length), call);
      if (left.length === 0) return;
      // A shard refuses an attempt that it has released. The claims that stay end with the next number too.
      for (const shard of shardsIn(left)) this.releaseAt(shard, this.attempt);
      this.attempt++;
      this.last = undefined;
    }
    await this.take(left, call);
  }

  /** Asks all shards at once, without waiting for a turn. Returns the claims from the first shard that has refused. */
  private async tryAll(claims: readonly Placed[], call: Call): Promise<Placed[]> {
    const claimsAt = (shard: ShardId): Placed[] => claims.filter((claim) => claim.shard === shard);
    const shards = shardsIn(claims);
    const grants = await Promise.all(
      shards.map((shard) => this.ask(shard, claimsAt(shard), false, this.attempt, call)),
    );
    const refuser = shards[grants.indexOf(false)] ?? Infinity;
    for (const claim of claims) if (claim.shard < refuser && !claim.shared) this.held.add(nameOf(claim));
    return claims.filter(({ shard }) => shard >= refuser);
  }

  private place(claims: readonly Claim[]): Placed[] {
    const { map } = this.parts.routing;
    const shardsOf = ({ key, end }: Claim): readonly ShardId[] =>
      end === undefined ? [map.shardOf(key)] : map.shardsOf({ start: key, end });
    return claims
      .filter(this.mayClaim)
      .flatMap((claim) => shardsOf(claim).map((shard) => ({ ...claim, shard })))
      .sort(inClaimOrder);
  }

  /** Takes claims shard after shard, and reports whether all were granted. */
  private async take(claims: readonly Placed[], call: Call): Promise<boolean> {
    const { clock } = this.parts;
    const { attempt } = this;
    const startUs = clock.monotonicUs();
    const left = [...claims];
    try {
      for (let first = left[0]; first !== undefined; first = left[0]) {
        const { shard } = first;
        const batch = left.splice(
          0,
          Math.min(BATCH_OPERATIONS_MAX, left.findLastIndex((each) => each.shard === shard) + 1),
        );
        const wait = this.last === undefined || inClaimOrder(this.last, first) < 0;
        if (!(await this.ask(shard, batch, wait, attempt, call))) return false;
        for (const claim of batch) if (!claim.shared) this.held.add(nameOf(claim));
      }
      return true;
    } finally {
      this.waitedUs += clock.monotonicUs() - startUs;
    }
  }

  /** Marks the claim of the unreported conflict, once. */
  private reporting(claims: readonly Claim[]): readonly Claim[] {
    const cause = claims.find(({ key }) => this.unreported?.equals(key));
    if (cause === undefined) return claims;
    this.unreported = undefined;
    return claims.map((claim) => (claim === cause ? { ...claim, yielded: true } : claim));
  }

  private async ask(
    shard: ShardId,
    claims: readonly Placed[],
    wait: boolean,
    attempt: number,
    call: Call,
  ): Promise<boolean> {
    const { priority, leaseMs } = this;
    while (attempt === this.attempt) {
      const request = {
        kind: 'claim',
        shard,
        priority,
        attempt,
        claims: this.reporting(claims),
        leaseMs,
        wait,
      } as const;
      this.asked.add(shard);
      // A refused request may have taken some of its claims.
      for (const claim of claims) if (this.last === undefined || inClaimOrder(this.last, claim) < 0) this.last = claim;
      // The shard may concern only one member of a shared commit, and must not keep the others waiting.
      const deadlineUs = this.isJoint ? this.parts.clock.monotonicUs() + JOINT_REQUEST_LEASES * this.leaseUs : Infinity;
      const limited = deadlineUs < call.deadlineUs ? { ...call, deadlineUs } : call;
      const answer = await this.parts.router.send(request, { call: limited }).catch(unlessBug);
      if (answer === undefined) return false;
      if (answer.granted || !wait) return answer.granted && attempt === this.attempt;
    }
    return false;
  }
}

/** Ignores a failure, because an attempt can do without turns and claims. If the failure lasts, its next request reports it. */
export function unlessBug(error: unknown): undefined {
  if (!(error instanceof SynodError)) throw error;
}

function shardsIn(claims: readonly Placed[]): ShardId[] {
  return [...new Set(claims.map(({ shard }) => shard))];
}

const NO_END = Buffer.alloc(0);

function inClaimOrder(a: Placed, b: Placed): number {
  return a.shard - b.shard || compareBytes(a.key, b.key) || compareBytes(a.end ?? NO_END, b.end ?? NO_END);
}

/** Returns a string that names a claimed key or range. No byte is read as the separator. */
function nameOf({ key, end }: Pick<Claim, 'key' | 'end'>): string {
  return end === undefined ? key.toString('latin1') : `${key.toString('latin1')}\u0100${end.toString('latin1')}`;
}

function claimNamed(name: string): Claim {
  const [key, end] = name.split('\u0100').map((part) => Buffer.from(part, 'latin1')) as [Buffer, Buffer?];
  return end === undefined ? { key, shared: false } : { key, end, shared: false };
}
