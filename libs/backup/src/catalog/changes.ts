import type { Change } from '@synod/messages';
import type { Timestamp } from '@synod/two-phase-commit';
import { BadFile, MissingFile } from '../files';
import { readAhead } from '../workers';
import type { Catalog, Chain } from './catalog';
import { type ListedSegment, readSegment } from './segment';

/** Changes of one cluster in the time `(afterTs, untilTs]`, and the segments that are expected to have them. */
export interface WantedChanges extends Pick<Chain, 'afterTs' | 'segments'> {
  readonly clusterId: string;
  readonly untilTs: Timestamp;
  /** Whether the changes after `untilTs` in the last segment are wanted too. */
  readonly readsToEnd?: boolean;
}

/**
 * Passes each wanted change to `consume` once, in commit order. If a segment is bad, or was merged since the listing, continues with
 * other segments that cover its time. All changes of a transaction have one version, so none is cut in two.
 * @returns the timestamp up to which all changes were passed; below `untilTs` at a gap
 */
export async function readChanges(
  catalog: Catalog,
  { clusterId, afterTs, untilTs, segments, readsToEnd = false }: WantedChanges,
  consume?: (changes: Change[], reachedTs: Timestamp) => Promise<void> | void,
): Promise<Timestamp> {
  let reachedTs = afterTs;
  const read = async (segment: ListedSegment) => ({ segment, ...(await readSegment(catalog.folder, segment)) });
  const vanished = new Set<string>();
  for (let rest = segments; ; rest = (await catalog.chain(reachedTs, untilTs)).segments) {
    try {
      for await (const { segment, clusterId: owner, decode } of readAhead(rest, read)) {
        if (owner !== clusterId) throw new BadFile(segment.name, 'is from another cluster');
        const fromTs = reachedTs;
        reachedTs = readsToEnd || segment.throughTs < untilTs ? segment.throughTs : untilTs;
        await consume?.(
          decode().filter(({ version }) => version > fromTs && (readsToEnd || version <= untilTs)),
          reachedTs,
        );
      }
      return reachedTs;
    } catch (error) {
      if (!(error instanceof BadFile)) throw error;
      // A missing file was probably merged. It is bad only if the next listing still shows it.
      if (error instanceof MissingFile && !vanished.has(error.file)) vanished.add(error.file);
      else catalog.note(error);
    }
  }
}
