import type { Cancel } from '@synod/runtime';
import type { Direction, SimNode, World } from '@synod/simulation';
import { Broken } from '../broken';
import type { SimulatedCluster } from '../simulated-cluster';

const SECOND_US = 1_000_000;

/**
 * Fault of a machine that works part of the time:
 * - `loses-packets`: 30 % of them, in both directions
 * - `comes-and-goes`: nothing passes for 3 s of every 6
 * - `stalls`: its processes are suspended for 2 s of every 4
 * - `restarts`: its processes are down for 1.5 s of every 6
 */
export const SICK_FAULTS = ['loses-packets', 'comes-and-goes', 'stalls', 'restarts'] as const;

export interface SickFault {
  readonly kind: (typeof SICK_FAULTS)[number];
  readonly at: number;
}

/**
 * Makes a machine sick. Returns a function that ends the alternation, but heals nothing.
 * @param links both directions between the machine and all others
 */
export function sicken(
  world: World,
  kind: SickFault['kind'],
  processes: readonly SimNode<unknown>[],
  links: readonly Direction[],
): Cancel {
  const { network } = world;
  const each = (act: (node: SimNode<unknown>) => void) => (): void => processes.forEach(act);
  switch (kind) {
    case 'loses-packets':
      network.lose(links, 300);
      return () => undefined;
    case 'comes-and-goes':
      return alternate(world, [3, () => network.cut(links)], [3, () => network.uncut(links)]);
    case 'stalls':
      return alternate(world, [2, each((node) => node.pause())], [2, each((node) => node.resume())]);
    case 'restarts':
      return alternate(world, [1.5, each((node) => node.kill('process'))], [4.5, each((node) => node.start())]);
  }
}

/** @throws {Broken} `sick-machine-leads-nothing` if the member or the storage node of a machine leads */
export function checkLeadsNothing(cluster: SimulatedCluster, machine: number): void {
  const shards = cluster.storage[machine - 1]?.host?.statuses() ?? [];
  const led = shards.flatMap(({ shard, status }) => (status.role === 'leader' ? `shard ${shard}` : []));
  if (cluster.consensus[machine - 1]?.host?.host.isLeader === true) led.push('the oracle');
  if (led.length > 0)
    throw new Broken('liveness', 'sick-machine-leads-nothing', `machine ${machine} has ${led.join(', ')}`);
}

type Phase = readonly [seconds: number, begin: () => void];

function alternate(world: World, first: Phase, second: Phase): Cancel {
  let cancel: Cancel;
  const enter = (phase: Phase, next: Phase): void => {
    const [seconds, begin] = phase;
    begin();
    cancel = world.after(seconds * SECOND_US, () => enter(next, phase));
  };
  enter(first, second);
  return () => cancel();
}
