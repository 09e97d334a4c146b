// The moments of a followed folder, as a person names and reads them.
import { InvalidArgumentError } from 'commander';
import {
  type BadFile,
  Catalog,
  CoordinationGap,
  type Coverage,
  type Manifest,
  type Moment,
  type MomentOptions,
  openMoment,
  recentCoverage,
  SNAPSHOT_FILE,
  storeOnlySpans,
  type Window,
} from '@synod/backup';
import { LOGICAL_BITS } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import { millisecondsOf, openFolder, print, timeText } from './folder';
import { countText } from '../units';

/** Number of bad files that a message names. */
const DAMAGE_COUNT_MAX = 10;
const TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:\.\d{1,3})?)?) ?(Z|[+-]\d\d:?\d\d)$/i;
/** Timestamps since 1974 have 17 digits or more, so no count of seconds or milliseconds is taken for one. */
const TIMESTAMP = /^\d{17,19}$/;

/** Converts the argument of `--at` to a timestamp. A time includes all commits of its millisecond. */
export function parseMoment(text: string): bigint {
  if (TIMESTAMP.test(text)) return BigInt(text);
  const [, day, clock, zone] = TIME.exec(text) ?? [];
  const timeMs = Date.parse(`${day}T${clock}${zone}`.toUpperCase());
  // The parser would take February 30 as a day in March.
  if (Number.isNaN(timeMs) || new Date(`${day}T00:00Z`).toISOString().slice(0, 10) !== day)
    throw new InvalidArgumentError(
      'expected a time with its zone, such as 2027-01-31T14:05:00Z or 2027-01-31T22:05+08:00, or a timestamp of the store',
    );
  return (BigInt(timeMs + 1) << LOGICAL_BITS) - 1n;
}

export function openCatalog(place: string): Catalog {
  return new Catalog(openFolder(place), () => BigInt(Date.now()) << LOGICAL_BITS);
}

/**
 * Reads and checks the moment that a restore writes. Returns undefined for a backup of `synod backup save`.
 * @throws {SynodError} if the folder does not have the moment. If the latest changes follow a gap, the user must choose a moment.
 */
export async function readMoment(catalog: Catalog, options: MomentOptions): Promise<Moment | undefined> {
  const { atTs } = options;
  const moment = await openMoment(catalog, options).catch(async (error: unknown) => {
    if (!(error instanceof CoordinationGap)) throw error;
    const text = await coverageText(await recentCoverage(catalog, atTs), catalog);
    throw new SynodError(error.kind, `${error.message}. ${text}`);
  });
  const damage = [...catalog.damage.values()];
  if (moment !== undefined) {
    for (const error of damage) print(`${damageText(error)}; other files stand in for it.`);
    return moment;
  }
  if (!(await catalog.isFollowed())) {
    if (atTs === undefined) return undefined;
    throw new SynodError(
      'failed-precondition',
      '--at needs a folder of "synod backup follow"; a backup of "synod backup save" has only one moment',
    );
  }
  const wanted = atTs === undefined ? 'its latest changes; choose a time with --at' : timeText(atTs);
  const advice = damage.some(({ file }) => file.endsWith(SNAPSHOT_FILE)) ? ' --store-only needs no snapshot.' : '';
  const text = await coverageText(await recentCoverage(catalog, atTs), catalog);
  throw new SynodError(
    damage[0]?.kind ?? 'failed-precondition',
    `the folder cannot restore ${wanted}. ${text}${advice}`,
  );
}

/** Refuses a backup that was saved without some shards, unless the caller accepts that. */
export function checkShards(
  { fromFolders }: Manifest,
  { allowMissingShards = false }: { readonly allowMissingShards?: boolean },
): void {
  const missingCount = fromFolders?.missingShards.length ?? 0;
  if (missingCount === 0 || allowMissingShards) return;
  throw new SynodError(
    'failed-precondition',
    `the backup lacks ${countText(missingCount, 'shard')}, with all their data; to restore the rest, add --allow-missing-shards`,
  );
}

/** Describes the moments that a folder can restore, the gaps between them and its bad files, in sentences. */
export async function coverageText(
  { windows, endsInGap, uncheckedFromTs }: Coverage,
  catalog: Catalog,
): Promise<string> {
  const { damage } = catalog;
  const sentences = windows.map((window, index) => {
    const span = spanText(window);
    return index === 0 ? `It has the store ${span}.` : `After a GAP, it has the store ${span}.`;
  });
  if (windows.length === 0) sentences.push(`It has no ${damage.size === 0 ? 'finished' : 'intact'} full backup.`);
  else if (endsInGap) sentences.push('After a GAP, it has changes without a finished full backup.');
  const storeOnly = await storeOnlySpans(catalog, windows);
  if (storeOnly.length > DAMAGE_COUNT_MAX)
    sentences.push(`It has the store alone in ${storeOnly.length} spans; these are the latest.`);
  for (const { afterTs, throughTs } of storeOnly.slice(-DAMAGE_COUNT_MAX))
    sentences.push(
      `From ${timeText(afterTs)} to ${timeText(throughTs)}, it has the store alone, without coordination keys and users.`,
    );
  if (uncheckedFromTs !== undefined)
    sentences.push(
      `Its files go back to ${timeText(uncheckedFromTs)}; "synod backup status --all" checks the other moments.`,
    );
  for (const error of [...damage.values()].slice(0, DAMAGE_COUNT_MAX)) sentences.push(`Damage: ${damageText(error)}.`);
  if (damage.size > DAMAGE_COUNT_MAX) sentences.push(`In all, ${damage.size} files are bad.`);
  return sentences.join(' ');
}

export function damageText({ file, problem }: BadFile): string {
  return `${file} ${problem}`;
}

function spanText({ fromTs, throughTs }: Window): string {
  // A time stands for the end of its millisecond, so the window's last millisecond counts only if it is whole.
  const lastTs = throughTs + 1n - (1n << LOGICAL_BITS);
  if (millisecondsOf(lastTs) < millisecondsOf(fromTs)) return `at the timestamp ${throughTs} (${timeText(throughTs)})`;
  return `from ${timeText(fromTs)} to ${timeText(lastTs)}`;
}
