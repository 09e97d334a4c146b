import { Draws, type FaultPlan } from '@synod/simulation';

const SECOND_US = 1_000_000;

/**
 * Adds two to five network partitions to half of all fault plans. Each partition separates one member from the other members of its
 * service. Clients can still reach the member.
 * @param services member names of each service
 */
export function withGroupCuts(plan: FaultPlan, services: readonly (readonly string[])[], horizonUs: number): FaultPlan {
  const draws = new Draws(plan.seed, 'plan', 'group cuts');
  if (draws.chance(1, 2)) return plan;
  const cuts = Array.from({ length: draws.between(2, 5) }, () => {
    const members = draws.pick(services);
    const victim = draws.pick(members);
    const directions = members
      .filter((name) => name !== victim)
      .flatMap((name) => [
        { from: name, to: victim },
        { from: victim, to: name },
      ]);
    const forUs = draws.between(2 * SECOND_US, 5 * SECOND_US);
    return { kind: 'cut', atUs: draws.below(horizonUs), form: 'partition', directions, forUs } as const;
  });
  return { ...plan, actions: [...plan.actions, ...cuts].sort((a, b) => a.atUs - b.atUs) };
}
