import type { System } from '../store/system';
import { type Cost, measure, startGetProbe, type Work } from './meter';
import type { SingleProcess } from './single-process';

/** One kind of work, in Synod and in a peer. */
export interface Row {
  readonly name: string;
  /** Number of the records, calls or messages by which the cost is divided. */
  readonly count: number;
  readonly unit: 'record' | 'call' | 'message';
  /** Whether later rows depend on the work, so that it runs even if its row is not selected. */
  readonly isNeeded?: boolean;
  /** Whether the work can be repeated, and first runs once to warm up. */
  readonly warmsUp?: boolean;
  readonly ours: Work;
  /** Undefined if the peer is not installed, or left out. */
  readonly peer: { readonly name: string; readonly server: Pick<System, 'processes'>; readonly work: Work } | undefined;
}

export interface Outcome {
  readonly row: Row;
  readonly ours: Cost;
  readonly theirs: Cost | undefined;
}

export interface RoundOptions {
  readonly only: RegExp;
  readonly withGets: boolean;
  readonly onOutcome: (outcome: Outcome) => void;
}

/** Runs the selected rows in their order, each first in Synod and then in its peer. */
export async function runRows(cluster: SingleProcess, rows: readonly Row[], options: RoundOptions): Promise<void> {
  for (const row of rows) {
    const { name, peer } = row;
    const isSelected = options.only.test(name);
    if (isSelected ? row.warmsUp : row.isNeeded) {
      await row.ours();
      await peer?.work();
    }
    if (!isSelected) continue;
    const ours = await measureOurs(cluster, row.ours, options);
    const theirs = peer && (await measure(peer.server, peer.work));
    if (theirs !== undefined && theirs.result !== ours.result)
      throw new Error(`${name}: the result is ${ours.result} in Synod, but ${theirs.result} in ${peer?.name}`);
    options.onOutcome({ row, ours, theirs });
  }
}

async function measureOurs(cluster: SingleProcess, work: Work, { withGets }: RoundOptions): ReturnType<typeof measure> {
  using probe = withGets ? await startGetProbe(cluster.endpoints) : undefined;
  return await measure(cluster, work, probe);
}
