import { InvariantViolation } from '@synod/invariant';
import type { Instance } from './ballot';
import type { Effects, Input } from './effects';
import { fencingBallotOf } from './fencing';
import type { ReplicaOptions } from './options';
import type { Configuration } from './configuration';
import { LeaderLease } from './leader-lease';
import { LeaseGrants } from './lease-grants';
import { Members } from './members';
import { Membership } from './membership';
import type { Value } from './messages';
import { RARE_STATES } from './rare-states';
import type { ReplicaRecord } from './records';
import { Replica } from './replica';
import { SimCluster } from './testing/sim-cluster';

const STEPS = 2_000;
const ROUNDS_MAX = 600;

function replicasOf(seed: number): number {
  return seed % 2 === 0 ? 3 : 5;
}

describe('a simulated group', () => {
  const reached = new Map<string, number>();
  const seeds = Array.from({ length: 200 }, (_, index) => index + 1);

  it.each(seeds)('is safe at every step, and serves again after all faults end (seed %i)', (seed) => {
    const sim = new SimCluster({ seed, replicas: replicasOf(seed) }).run(STEPS);
    sim.heal(ROUNDS_MAX);
    sim.safety.finish();
    for (const [name, hits] of sim.safety.reached) reached.set(name, (reached.get(name) ?? 0) + hits);
    reached.set('acknowledged', (reached.get('acknowledged') ?? 0) + sim.safety.acked);
    reached.set('transferred', (reached.get('transferred') ?? 0) + sim.safety.transferred);
    reached.set('reads served', (reached.get('reads served') ?? 0) + sim.safety.readsServed);
    reached.set('reads leased', (reached.get('reads leased') ?? 0) + sim.safety.readsLeased);
  });

  it('reached every rare state, and served requests', () => {
    expect(RARE_STATES.filter((name) => !reached.has(name))).toEqual([]);
    expect(reached.get('acknowledged')).toBeGreaterThan(5_000);
    expect(reached.get('reads served')).toBeGreaterThan(4_000);
    expect(reached.get('reads leased')).toBeGreaterThan(500);
    expect(reached.get('transferred')).toBeGreaterThan(100);
  });

  it('replays a seed exactly', () => {
    const digest = (): string => new SimCluster({ seed: 7, replicas: 5 }).run(STEPS).digest.join('\n');
    expect(digest()).toBe(digest());
  });
});

/** Planted bug: the replica forgets its promises in a restart, but not its votes. */
class ForgetsPromises extends Replica {
  override restore(record: ReplicaRecord): void {
    if (record.kind !== 'promised') super.restore(record);
  }
}

/** Planted bug: the replica sends votes and promises before they are on disk. */
class SendsBeforeSync extends Replica {
  override step(input: Input): Effects {
    const effects = super.step(input);
    return { ...effects, sendNow: [...effects.sendNow, ...effects.send], send: [] };
  }
}

/** Planted bug: the leader answers reads without asking whether it still leads. */
class ReadsUnconfirmed extends Replica {
  override step(input: Input): Effects {
    if (input.kind !== 'read' || !this.leads) return super.step(input);
    const settled = { token: input.token, outcome: 'read-ready', instance: this.chosenThrough } as const;
    return { sendNow: [], persist: [], send: [], chosen: [], settled: [settled], needsSnapshot: [], reached: [] };
  }
}

/** Planted bug: a new leader ignores the votes that phase 1 found. */
class IgnoresFoundVotes extends Replica {
  override step(input: Input): Effects {
    if (input.kind !== 'receive' || input.message.kind !== 'promise') return super.step(input);
    return super.step({ ...input, message: { ...input.message, votes: [] } });
  }
}

/** Planted bug: the replica truncates applied log entries before the store has flushed their effects. */
class TruncatesUnflushed extends Replica {
  override hardState(): ReplicaRecord[] {
    return super.hardState(this.chosenThrough);
  }
}

/** Planted bug: the replica loses its votes when the log is truncated. */
class DropsVotes extends Replica {
  override recordsAbove(): ReplicaRecord[] {
    return [];
  }
}

/** Planted bug: the replica does not report log truncation in its phase 1 promise. */
class HidesTruncation extends Replica {
  override step(input: Input): Effects {
    const effects = super.step(input);
    const send = effects.send.map(({ to, message }) =>
      message.kind === 'promise' ? { to, message: { ...message, chosenThrough: 0 } } : { to, message },
    );
    return { ...effects, send };
  }
}

/** Planted bug: the replica executes a deposed leader's commands instead of skipping them. */
class AppliesDeposedValues extends Replica {
  override step(input: Input): Effects {
    const effects = super.step(input);
    const chosen = effects.chosen.map((delivery) =>
      fencingBallotOf(delivery.value) === undefined ? delivery : { ...delivery, commands: delivery.value.slice(1) },
    );
    return { ...effects, chosen };
  }
}

/** Planted bug: the replica forgets its highest fencing ballot on restart. */
class ForgetsFencingBallot extends Replica {
  override restored(appliedThrough: Instance, snapshotThrough: Instance): void {
    super.restored(appliedThrough, snapshotThrough);
  }
}

/** Leader lease settings for the simulation. The lease is deliberately long, so some elections start before it expires. */
const LEASED = { holdUs: 40_000 };
const LEASES_BROKEN = ['lease-outlives-no-leader', 'reads-see-what-was-acked'];

describe('the simulation catches', () => {
  afterEach(() => jest.restoreAllMocks());

  /** Runs simulations with up to 100 seeds until one violates an invariant. Returns the name of that invariant. */
  function hunt(
    makeReplica: (options: ReplicaOptions) => Replica,
    { firstSeed = 1, ...leased }: { readonly holdUs?: number; readonly firstSeed?: number } = {},
  ): string | undefined {
    for (let seed = firstSeed; seed < firstSeed + 100; seed++) {
      try {
        new SimCluster({ seed, replicas: replicasOf(seed), makeReplica, ...leased }).run(STEPS);
      } catch (error) {
        if (error instanceof InvariantViolation) return error.invariant;
        throw error;
      }
    }
    return undefined;
  }

  it('an acceptor that forgets its promises at a restart', () => {
    expect(hunt((options) => new ForgetsPromises(options))).toBe('promise-never-decreases');
  });

  it('a vote that is sent before it is on disk', () => {
    expect([
      'delivered-is-chosen',
      'one-command-per-instance',
      'promise-never-decreases',
      'applied-is-logged',
    ]).toContain(hunt((options) => new SendsBeforeSync(options)));
  });

  it('a read without a confirmed leader', () => {
    expect(hunt((options) => new ReadsUnconfirmed(options))).toBe('reads-see-what-was-acked');
  });

  /** About three seeds in a thousand choose the value of a deposed leader. A change of the protocol may need a search for another. */
  const DEPOSED = { firstSeed: 786 };

  it('a value of a deposed leader that takes effect', () => {
    expect(hunt((options) => new AppliesDeposedValues(options), DEPOSED)).toBe('deposed-values-change-nothing');
  });

  it('a fencing ballot that is lost at a restart', () => {
    expect(['one-command-per-instance', 'deposed-values-change-nothing']).toContain(
      hunt((options) => new ForgetsFencingBallot(options), DEPOSED),
    );
  });

  it('a configuration that takes effect one instance late', () => {
    const delivered = Membership.prototype.delivered;
    const before = new WeakMap<Membership, Value>();
    jest.spyOn(Membership.prototype, 'delivered').mockImplementation(function (this: Membership, instance, value) {
      delivered.call(this, instance, before.get(this) ?? []);
      before.set(this, value);
    });
    expect(['delivered-is-chosen', 'one-command-per-instance', 'one-change-at-a-time']).toContain(
      hunt((options) => new Replica(options)),
    );
  });

  it('a learner that counts towards a quorum', () => {
    jest
      .spyOn(Membership.prototype as unknown as { membersOf(of: Configuration): Members }, 'membersOf')
      .mockImplementation(function (this: { self: number }, { members }) {
        return new Members(
          this.self,
          members.map(({ replicaId }) => replicaId),
        );
      });
    expect(['delivered-is-chosen', 'one-command-per-instance']).toContain(hunt((options) => new Replica(options)));
  });

  it.each([
    ['before', 1],
    ['after', 114],
  ] as const)('a joint configuration that counts only the voters from %s the change', (side, firstSeed) => {
    jest.spyOn(Members.prototype, 'isQuorum').mockImplementation(function (this: Members, answers) {
      return this[side].hasMajority(answers);
    });
    expect(['delivered-is-chosen', 'one-command-per-instance']).toContain(
      hunt((options) => new Replica(options), { firstSeed }),
    );
  });

  it('a lease that is not checked after a pause', () => {
    jest.spyOn(LeaderLease.prototype, 'endUs').mockImplementation(function (this: LeaderLease, nowUs) {
      const { held } = this as unknown as { held?: { untilUs: number } };
      return held && Math.max(held.untilUs, nowUs + 1);
    });
    expect(LEASES_BROKEN).toContain(hunt((options) => new Replica(options), LEASED));
  });

  it('a promise to another candidate while a lease is in force', () => {
    jest.spyOn(LeaseGrants.prototype, 'forbids').mockReturnValue(false);
    expect(hunt((options) => new Replica(options), LEASED)).toBe('no-promise-under-a-granted-lease');
  });

  it('a lease that is forgotten at a restart', () => {
    jest.spyOn(LeaseGrants.prototype, 'restore').mockReturnValue();
    expect(hunt((options) => new Replica(options), LEASED)).toBe('no-promise-under-a-granted-lease');
  });

  it('a new value in place of a vote that phase 1 found', () => {
    expect(['one-command-per-instance', 'delivered-is-chosen']).toContain(
      hunt((options) => new IgnoresFoundVotes(options)),
    );
  });

  it('a log that is truncated beyond the flushed instances', () => {
    expect(hunt((options) => new TruncatesUnflushed(options))).toBe('truncated-is-applied');
  });

  it('a truncation that loses votes for open instances', () => {
    expect(['one-command-per-instance', 'delivered-is-chosen', 'applied-is-logged']).toContain(
      hunt((options) => new DropsVotes(options)),
    );
  });

  it('a promise that makes truncated instances look as if nobody had voted', () => {
    expect(['one-command-per-instance', 'delivered-is-chosen']).toContain(
      hunt((options) => new HidesTruncation(options)),
    );
  });
});
