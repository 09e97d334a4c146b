import { DEFAULT_LOG_LIMITS } from '@synod/groups';
import type { LastingCase } from './lasting-area';
import { type LastingFault, LINK_FAULTS, MACHINE_FAULTS } from './lasting-faults';
import { SICK_FAULTS } from './sick-machines';

type Order = readonly [number, number, number];

/** All ways to number three machines. They differ only in small things, such as which end of a link dials. */
const ORDERS: readonly Order[] = [
  [1, 2, 3],
  [2, 3, 1],
  [3, 1, 2],
  [2, 1, 3],
  [1, 3, 2],
  [3, 2, 1],
];

/** Returns every single fault of three machines and a client, up to the numbers of the machines, with every placement of the leaders. */
function casesFor([a, b, c]: Order): Pick<LastingCase, 'faults' | 'placement'>[] {
  const betweenMachines = LINK_FAULTS.map((kind): LastingFault => ({ kind, from: a, to: b }));
  const ofOneMachine: LastingFault[] = [
    ...LINK_FAULTS.map((kind) => ({ kind, from: 'client' as const, to: a })),
    { kind: 'one-way', from: a, to: 'client' },
    { kind: 'narrow', from: a, to: 'client' },
    ...MACHINE_FAULTS.map((kind) => ({ kind, at: a })),
    ...SICK_FAULTS.map((kind) => ({ kind, at: a })),
  ];
  const placements = [a, b, c].flatMap((oracle) => [undefined, a, b, c].map((leaders) => ({ oracle, leaders })));
  // The faults vary first, so that a few seeds already have every kind.
  return placements.flatMap((placement) => {
    // A fault of `a` alone treats `b` and `c` alike.
    const isMirrored = placement.oracle === c || (placement.oracle === a && placement.leaders === c);
    return [...betweenMachines, ...(isMirrored ? [] : ofOneMachine)].map((fault) => ({ faults: [fault], placement }));
  });
}

export const SMALL_CASES = casesFor([1, 2, 3]).length;

/** Returns the case of a seed. Any `SMALL_CASES` seeds in a row cover all cases, and six times as many cover each under every numbering. */
export function smallCase(seed: number): LastingCase {
  const index = (seed + SMALL_CASES - 1) % SMALL_CASES;
  const lap = Math.floor((seed + SMALL_CASES - 1) / SMALL_CASES);
  const { faults, placement } = casesFor(ORDERS[(index + lap) % ORDERS.length] as Order)[index] as LastingCase;
  // Four shards have leaders on all machines. One shard, as with `--shards auto`, holds all keys.
  const shards = placement?.leaders === undefined ? 4 : 1;
  const sizes = { consensus: 3, storage: 3, coordinators: 3, clients: 2, shards, autoSplits: true };
  return {
    shape: { ...sizes, logLimits: DEFAULT_LOG_LIMITS, sessionRetentionMs: 600_000, undisturbed: true },
    replicas: 3,
    usualFaultsUs: 0,
    core: [1, 2, 3],
    faults,
    placement,
    limitUs: 15_000_000,
  };
}
