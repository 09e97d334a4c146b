import { Draws } from '@synod/simulation';
import { drawLogLimits } from '../log-limits';
import type { LastingCase } from './lasting-area';
import { type LastingFault, LINK_FAULTS, type Machine, MACHINE_FAULTS } from './lasting-faults';
import { SICK_FAULTS } from './sick-machines';
import { drawWrongClocks } from './wrong-clocks';

const MACHINES = [1, 2, 3, 4, 5];

/**
 * Returns a case on five machines. Only a core of them heals after the usual faults, and has a majority of every group. With five
 * replicas, the core has three machines. With three replicas it has four, and an operator drains one of them.
 */
export function drawnCase(seed: number): LastingCase {
  const draws = new Draws(seed, 'plan', 'lasting');
  const replicas = draws.pick([3, 3, 5]);
  const consensus = replicas === 5 ? 5 : draws.pick([3, 5]);
  const machines = draws.shuffled(MACHINES);
  // In some seeds all machines heal, and one link between two processes breaks.
  const rest = machines.slice(0, draws.chance(1, 8) ? 0 : (replicas - 1) / 2);
  const core = machines.slice(rest.length);
  const sizes = { consensus, storage: 5, coordinators: draws.pick([3, 5]), clients: 2, shards: draws.pick([1, 4]) };
  return {
    shape: { ...sizes, logLimits: drawLogLimits(seed), sessionRetentionMs: 600_000, undisturbed: true },
    replicas,
    usualFaultsUs: draws.between(1_000_000, 5_000_000),
    core,
    faults: rest.length === 0 ? [processCut(draws, consensus)] : rest.flatMap((machine) => faultsOf(machine, draws)),
    wrongClocks: drawWrongClocks(seed, consensus, MACHINES.length),
    drains: replicas === 3 && draws.chance(1, 2) ? core[0] : undefined,
    limitUs: 20_000_000,
  };
}

function faultsOf(machine: number, draws: Draws): LastingFault[] {
  if (draws.chance(1, 5)) return [{ kind: draws.pick(SICK_FAULTS), at: machine }];
  if (draws.chance(1, 4)) return [{ kind: draws.pick(MACHINE_FAULTS), at: machine }];
  const others = draws.shuffled<Machine>([...MACHINES.filter((other) => other !== machine), 'client']);
  return others.slice(0, draws.between(1, others.length - 1)).map((other) => {
    const kind = draws.pick(LINK_FAULTS);
    return draws.chance(1, 2) ? { kind, from: machine, to: other } : { kind, from: other, to: machine };
  });
}

function processCut(draws: Draws, members: number): LastingFault {
  const [a = '', b = ''] = draws.shuffled([
    ...MACHINES.slice(0, members).map((machine) => `consensus-${machine}`),
    ...MACHINES.map((machine) => `storage-${machine}`),
    ...MACHINES.slice(0, 3).map((machine) => `coordinator-${machine}`),
  ]);
  return { kind: 'process-cut', a, b };
}
