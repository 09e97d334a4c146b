import type { ClusterShape } from '../../../simulator/src/simulated-cluster';
import type { Traffic } from '../engine/wire';
import type { Point } from '../model/scene';
import type { Command } from '../model/script';
import { BANK_PLACES } from './bank';
import { sightCommit, sightMove, sightReplication, sightSplit } from './cluster-sightings';

/** Size of a simulated cluster, and the part of it that the reader sees. */
export interface Layout {
  readonly shape: Pick<ClusterShape, 'consensus' | 'storage' | 'spares' | 'coordinators' | 'shards'>;
  /** Diagram positions of the visible nodes. Nodes that are not listed still run, but are not drawn. */
  readonly places: Readonly<Record<string, Point>>;
  readonly traffic: Traffic;
  readonly boards: readonly ('accounts' | 'requests' | 'placement')[];
  readonly commands: readonly Command[];
  readonly checks: readonly string[];
}

const PAYING: readonly Command[] = [{ verb: 'transfer' }, { verb: 'pay' }];

export const LAYOUTS = {
  bank: {
    shape: { consensus: 1, storage: 3, coordinators: 1, shards: 4 },
    places: { ...BANK_PLACES, 'client-2': { x: 86, y: 10 } },
    traffic: { hopMs: 80, sight: sightCommit },
    boards: ['accounts', 'requests'],
    commands: PAYING,
    checks: ['bank-total-constant', 'decision-never-changes'],
  },
  shards: {
    shape: { consensus: 1, storage: 4, coordinators: 1, shards: 4 },
    places: {
      'storage-1': { x: 18, y: 14 },
      'storage-2': { x: 82, y: 14 },
      'storage-3': { x: 82, y: 86 },
      'storage-4': { x: 18, y: 86 },
    },
    traffic: { hopMs: 80, sight: sightMove },
    boards: ['placement'],
    commands: [],
    checks: ['never-below-wanted-voters', 'one-move-at-a-time', 'chosen-by-a-majority'],
  },
  split: {
    shape: { consensus: 1, storage: 3, coordinators: 1, shards: 4 },
    places: BANK_PLACES,
    traffic: {
      hopMs: 80,
      sight: (...message) => sightCommit(...message) ?? sightSplit(...message) ?? sightReplication(...message),
    },
    boards: ['accounts', 'requests', 'placement'],
    commands: [{ verb: 'split' }, { verb: 'transfer' }],
    checks: ['bank-total-constant', 'chosen-by-a-majority'],
  },
  cluster: {
    shape: { consensus: 3, storage: 3, spares: 1, coordinators: 2, shards: 4 },
    places: {
      'client-1': { x: 13, y: 6 },
      'client-2': { x: 87, y: 6 },
      'coordinator-1': { x: 33, y: 24 },
      'coordinator-2': { x: 67, y: 24 },
      'storage-1': { x: 13, y: 46 },
      'storage-2': { x: 36, y: 66 },
      'storage-3': { x: 64, y: 66 },
      'storage-4': { x: 87, y: 46 },
      'consensus-1': { x: 17, y: 88 },
      'consensus-2': { x: 50, y: 93 },
      'consensus-3': { x: 83, y: 88 },
    },
    traffic: {
      hopMs: 30,
      sight: (...message) => sightCommit(...message) ?? sightMove(...message) ?? sightReplication(...message),
    },
    boards: ['accounts', 'requests', 'placement'],
    commands: PAYING,
    checks: ['bank-total-constant', 'one-command-per-instance', 'acked-is-durable', 'chosen-by-a-majority'],
  },
} satisfies Record<string, Layout>;
