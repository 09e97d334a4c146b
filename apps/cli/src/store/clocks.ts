import { durationText } from '../units';

/** Resolution of the header `Date`. */
const DATE_STEP_MS = 1_000;
/** Offset from which a clock, or the cluster's time, is a problem. Each change of the consensus leader may move the latter by 3 s. */
export const WRONG_CLOCK_MS = 60_000;
export const THIS_MACHINE = 'this machine';

/** Node with the offset of its clock from this machine's; undefined if the node did not answer. */
export interface ClockedNode {
  readonly service: string;
  readonly nodeId: string;
  readonly clockAheadMs?: number | undefined;
}

/**
 * Returns the offset of the right time from this machine's clock. The cluster follows the median of the consensus members. Fewer than
 * three cannot outvote a wrong clock, so all clocks count then.
 */
export function rightOffsetMs(nodes: readonly ClockedNode[]): number {
  const readingsOf = (some: readonly ClockedNode[]): number[] => some.flatMap(({ clockAheadMs }) => clockAheadMs ?? []);
  const members = readingsOf(nodes.filter(({ service }) => service === 'consensus'));
  const readings = members.length >= 3 ? members : [...readingsOf(nodes), 0];
  return readings.sort((a, b) => a - b)[readings.length >> 1] ?? 0;
}

/** Returns the nodes whose clock differs from the right time by more than `limitMs`. */
export function wrongClocks(nodes: readonly ClockedNode[], limitMs: number): { name: string; offsetMs: number }[] {
  const rightMs = rightOffsetMs(nodes);
  return [...nodes, { nodeId: THIS_MACHINE, clockAheadMs: 0 }]
    .map(({ nodeId, clockAheadMs = rightMs }) => ({ name: nodeId, offsetMs: clockAheadMs - rightMs }))
    .filter(({ offsetMs }) => Math.abs(offsetMs) > limitMs);
}

/** Returns a text such as "8h ahead of". */
export function offsetText(offsetMs: number): string {
  return `${durationText(Math.round(Math.abs(offsetMs) / 1_000) * 1_000)} ${offsetMs > 0 ? 'ahead of' : 'behind'}`;
}

/** Returns how far `dateMs` lies outside the interval from `sentMs` to `receivedMs`, so a slow response never looks like clock skew. */
export function leastOffsetMs(dateMs: number, sentMs: number, receivedMs: number): number | undefined {
  if (Number.isNaN(dateMs)) return undefined;
  return dateMs > receivedMs ? dateMs - receivedMs : Math.min(0, dateMs + DATE_STEP_MS - sentMs);
}
