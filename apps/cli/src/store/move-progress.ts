import { remainingMoves, type RemainingMove, type StoreState } from '@synod/metadata';
import { SYNOD } from '../terminal';
import { countText, durationText, sizeText } from '../units';
import { summarizeNodes } from './node-summary';

/** Unfinished move of a replica. */
export interface MoveSummary extends RemainingMove {
  readonly phase: 'waiting' | 'copying' | 'removing';
  /** Approximate number of bytes to copy in total. */
  readonly bytes: number;
  readonly sentBytes: number;
}

/** Fixed number of bytes added to each replica move in progress estimates, so that moving an empty shard also shows progress. */
const MOVE_COST_BYTES = 1 << 20;

export function summarizeMoves(store: StoreState): MoveSummary[] {
  return remainingMoves(store).map((move) => {
    const { report, target } = store.shards[move.shard] ?? {};
    const ordered = target?.move;
    if (move.to === undefined) {
      const isOrdered = report?.members.some(({ replicaId }) => replicaId === ordered?.remove) === true;
      return { ...move, phase: isOrdered ? 'removing' : 'waiting', bytes: 0, sentBytes: 0 };
    }
    const bytes = report?.bytes ?? 0;
    const added = report?.members.find(
      ({ nodeId, incarnation }) => nodeId === move.to && incarnation === ordered?.add?.incarnation,
    );
    if (added === undefined) return { ...move, phase: 'waiting', bytes, sentBytes: 0 };
    if (!added.learner || report?.comparing === true) return { ...move, phase: 'removing', bytes, sentBytes: bytes };
    return { ...move, phase: 'copying', bytes, sentBytes: Math.min(bytes, report?.sentBytes ?? 0) };
  });
}

/** Estimates the progress of replica moves by comparing successive states of the store. */
export class MoveProgress {
  /** Starting point for measuring the speed: a time, and the amount of work that was complete at that time. */
  private start = { atMs: 0, work: 0 };

  /** Returns the progress as a fraction from 0 to 1, and a status line with the remaining replica moves, bytes and time. */
  observe(store: StoreState, nowMs: number): { share: number; text: string } {
    const moves = summarizeMoves(store);
    if (moves.length === 0) return { share: 1, text: 'no moves left' };
    const work = unsentBytes(moves) + MOVE_COST_BYTES * moves.length;
    const halt = haltOf(store);
    if (work > this.start.work || halt !== undefined) this.start = { atMs: nowMs, work };
    const share = 1 - work / this.start.work;
    const fastestMs = throttledMs(moves, store.settings.moveBytesPerSecond);
    const time =
      share === 0
        ? `at least ${roughly(fastestMs)}`
        : `about ${roughly(Math.max(fastestMs, ((nowMs - this.start.atMs) * (1 - share)) / share))}`;
    const left = `${countText(moves.length, 'move')} and ${sizeText(unsentBytes(moves))} left`;
    return { share, text: [left, halt ?? time, ...obstaclesOf(store)].join(', ') };
  }
}

/** Returns a message that says why replica moves are stopped and how to resume them; undefined if moves are allowed. */
export function haltOf({ settings }: StoreState): string | undefined {
  return settings.paused ? `paused until "${SYNOD} moves resume"` : undefined;
}

/** Describes the nodes that may delay replica moves because they are down or full. */
function obstaclesOf(store: StoreState): string[] {
  return summarizeNodes(store)
    .filter(({ state, health }) => state === 'active' && (health === 'down' || health === 'full'))
    .map(({ node, health }) => `${node} is ${health}`);
}

/** Returns the time that the busiest node needs to receive its new replicas at the maximum copy rate. */
function throttledMs(moves: readonly MoveSummary[], bytesPerSecond: number): number {
  const receivers = [...new Set(moves.map(({ to }) => to))];
  const loads = receivers.map((receiver) => unsentBytes(moves.filter(({ to }) => to === receiver)));
  return (1_000 * Math.max(...loads)) / bytesPerSecond;
}

function unsentBytes(moves: readonly MoveSummary[]): number {
  return moves.reduce((sum, { bytes, sentBytes }) => sum + bytes - sentBytes, 0);
}

/** Formats a time in whole seconds, or in whole minutes if the time is long. */
function roughly(ms: number): string {
  const stepMs = ms < 600_000 ? 1_000 : 60_000;
  return durationText(stepMs * Math.max(1, Math.round(ms / stepMs)));
}
