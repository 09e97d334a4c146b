import { Draws } from '@synod/simulation';
import { type MachineName, MACHINES, NODES, STORAGE_NODES } from '../machines/layout';

/** Machine that a fault hits. `leader` is the machine of the consensus leader at the start of the fault. */
export type Place = MachineName | 'leader';

/** Processes that a fault hits. */
export type Victims =
  | { readonly scope: 'node'; readonly id: string }
  | { readonly scope: 'service'; readonly service: string }
  | { readonly scope: 'machine'; readonly place: Place }
  | { readonly scope: 'leader' | 'cluster' };

/** Shapes of a partition. `injection.ts` has the links that each shape cuts. */
export const CUTS = ['from-machines', 'from-everybody', 'from-one-machine', 'all-from-all'] as const;
export const ONE_WAY_CUTS = ['deaf', 'mute'] as const;
export type Cut = (typeof CUTS)[number] | (typeof ONE_WAY_CUTS)[number];

export type Fault =
  | { readonly kind: 'kill' | 'pause'; readonly victims: Victims }
  | { readonly kind: 'partition' | 'one-way partition'; readonly place: Place; readonly cut: Cut }
  | { readonly kind: 'delay'; readonly place: Place; readonly delayMs: number }
  | { readonly kind: 'loss'; readonly place: Place; readonly percent: number }
  | { readonly kind: 'low disk' | 'full disk'; readonly place: Place }
  | { readonly kind: 'clock jump'; readonly place: Place; readonly seconds: number }
  | { readonly kind: 'move'; readonly node: string }
  | { readonly kind: 'flipped bits'; readonly node: string; readonly files: number; readonly seed: number };

/** Fault with the calm time before it, and its duration. */
export interface Scheduled {
  readonly calmMs: number;
  readonly lastsMs: number;
  readonly fault: Fault;
}

/**
 * Kinds of faults in each lane. The faults of a lane follow each other, and the lanes run at the same time. So a node can be killed while
 * its disk is full and another machine is cut off.
 */
export const LANES: readonly (readonly Fault['kind'][])[] = [
  ['kill', 'pause'],
  ['partition', 'one-way partition', 'delay', 'loss'],
  ['low disk', 'full disk', 'clock jump'],
  ['move'],
  ['flipped bits'],
];

/** Maximum number of files in which one fault flips a bit. */
const FLIPPED_FILES_MAX = 4;

/** Largest jump of a clock. It exceeds the store's retention time, and stays within the hour by which certificates are backdated. */
const JUMP_SECONDS_MAX = 1_800;

/**
 * Returns a round's fault schedule as lanes: sequences of faults that run concurrently. The same arguments give the same faults. No lane
 * takes longer than `roundMs`.
 */
export function drawSchedule(seed: number, round: number, roundMs: number): Scheduled[][] {
  return LANES.map((kinds, index) => {
    const draws = new Draws(seed, 'storm', `round ${round}, lane ${index}`);
    // A round damages one disk once, because a second damaged disk may destroy the last copy of a row.
    if (kinds.includes('flipped bits'))
      return [{ calmMs: draws.between(5_000, roundMs / 2), lastsMs: 0, fault: drawFault('flipped bits', draws) }];
    const lane: Scheduled[] = [];
    let deck: Fault['kind'][] = [];
    for (let leftMs = roundMs; ;) {
      // From shorter than an election to longer than a node's registration.
      const [calmMs, lastsMs] = [draws.between(1_000, 12_000), draws.between(500, 13_000)];
      leftMs -= calmMs + lastsMs;
      if (leftMs < 0) return lane;
      // Kinds come from a shuffled deck, so that a short storm has most of them.
      if (deck.length === 0) deck = draws.shuffled(kinds);
      for (const kind of deck.splice(0, 1)) lane.push({ calmMs, lastsMs, fault: drawFault(kind, draws) });
    }
  });
}

function drawFault(kind: Fault['kind'], draws: Draws): Fault {
  const place = draws.pick<Place>([...MACHINES, 'leader']);
  switch (kind) {
    case 'kill':
    case 'pause':
      return { kind, victims: drawVictims(place, draws) };
    case 'partition':
      return { kind, place, cut: draws.pick(CUTS) };
    case 'one-way partition':
      return { kind, place, cut: draws.pick(ONE_WAY_CUTS) };
    case 'delay':
      return { kind, place, delayMs: draws.logUniform(20, 400) };
    case 'loss':
      return { kind, place, percent: draws.between(5, 40) };
    case 'low disk':
    case 'full disk':
      return { kind, place };
    case 'clock jump':
      return { kind, place, seconds: draws.pick([-1, 1]) * draws.logUniform(10, JUMP_SECONDS_MAX) };
    case 'move':
      return { kind, node: draws.pick(STORAGE_NODES).id };
    case 'flipped bits':
      return {
        kind,
        node: draws.pick(STORAGE_NODES).id,
        files: draws.between(1, FLIPPED_FILES_MAX),
        seed: draws.below(2 ** 30),
      };
  }
}

function drawVictims(place: Place, draws: Draws): Victims {
  const { id, service } = draws.pick(NODES);
  const percent = draws.below(100);
  if (percent < 45) return { scope: 'node', id };
  if (percent < 60) return { scope: 'leader' };
  if (percent < 80) return { scope: 'machine', place };
  return percent < 95 ? { scope: 'service', service } : { scope: 'cluster' };
}
