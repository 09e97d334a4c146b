import type { Draws, World } from '@synod/simulation';
import { Broken } from '../broken';
import type { FaultSetting, Machine } from './machine';

const SECOND_US = 1_000_000;
/** Range of durations for a simulated leader pause. Even the shortest pause is longer than a lease and an election together. */
const FREEZE_US = { min: SECOND_US, max: 2.5 * SECOND_US };
/** Range of durations for a suspended leader's network partition, counted from the moment when the leader resumes. */
const ALONE_US = { min: SECOND_US / 2, max: 1.5 * SECOND_US };
/**
 * Delay between partitioning a leader from the other members and suspending it. The leader's lease is usually still valid after this delay.
 */
const AWAKE_US = 5_000;

/**
 * Suspends the current leader at random times, and partitions it from the other members. When the leader resumes, it must notice that its
 * lease has expired.
 */
export function freezeLeaders(world: World, draws: Draws, { leader, machines, withinUs }: FaultSetting): void {
  const endUs = world.now + withinUs;
  for (let count = draws.between(2, 3); count > 0; count--) {
    const [startUs, forUs, aloneUs] = [
      draws.below(withinUs),
      draws.between(FREEZE_US.min, FREEZE_US.max),
      draws.between(ALONE_US.min, ALONE_US.max),
    ];
    world.after(startUs, () => {
      const frozen = leader();
      if (frozen === undefined || world.now + AWAKE_US >= endUs) return;
      const { name, node } = frozen;
      const others = machines.filter((other) => other.name !== name);
      const directions = others.flatMap((other) => [
        { from: name, to: other.name },
        { from: other.name, to: name },
      ]);
      world.network.cut(directions);
      forbidTimestamps(world, frozen);
      world.after(AWAKE_US, () => node.pause());
      world.probes.sometimes('leader-frozen');
      world.after(forUs, () => node.resume());
      world.after(forUs + aloneUs, () => {
        // The end of the faults has restored all links. A cut that exists later belongs to another scenario.
        if (world.now <= endUs) world.network.uncut(directions);
      });
    });
  }
}

/** Requests a timestamp from a leader that was just isolated. Fails the run if the leader issues the timestamp without a quorum. */
function forbidTimestamps(world: World, { name, member }: Machine): void {
  if (member === undefined || member.membership.members.filter(({ learner }) => !learner).length < 3) return;
  const untilUs = world.now + AWAKE_US;
  const answered = (): void => {
    if (world.now <= untilUs)
      world.fail(new Broken('invariant', 'tenure-by-quorum', `${name} issued a timestamp alone`));
  };
  member.timestamps.next().then(answered, () => undefined);
}
