// The moments of a followed folder, as a person names and reads them.
import { InvalidArgumentError } from 'commander';
import { type BackupFolder, Catalog, isFollowed, type Moment, type Window } from '@synod/backup';
import { LOGICAL_BITS } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import { millisecondsOf, timeText } from './folder';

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

/**
 * Returns the moment that a restore writes; undefined for a backup of `synod backup save`.
 * @param atTs by default the end of the latest changes. If those follow a gap, the user must choose.
 * @throws {SynodError} `failed-precondition` if the folder does not have the moment
 */
export async function chooseMoment(folder: BackupFolder, atTs: bigint | undefined): Promise<Moment | undefined> {
  if (!(await isFollowed(folder))) {
    if (atTs === undefined) return undefined;
    throw new SynodError(
      'failed-precondition',
      '--at needs a folder of "synod backup follow"; a backup of "synod backup save" has only one moment',
    );
  }
  const catalog = await Catalog.read(folder);
  const changesTs = catalog.lastSegment?.throughTs ?? 0n;
  const restorableTs = catalog.windows().at(-1)?.throughTs ?? 0n;
  const ts = atTs ?? (changesTs > restorableTs ? changesTs : restorableTs);
  const moment = catalog.moment(ts);
  if (moment !== undefined) return moment;
  const wanted = atTs === undefined ? 'its latest changes; choose a time with --at' : timeText(atTs);
  throw new SynodError('failed-precondition', `the folder cannot restore ${wanted}. ${windowsText(catalog)}`);
}

/** Describes the moments that a folder can restore, and the gaps between them, in sentences. */
export function windowsText(catalog: Catalog): string {
  const windows = catalog.windows();
  const last = windows.at(-1);
  const sentences = windows.map((window, index) => {
    const span = spanText(window);
    return index === 0 ? `It has the store ${span}.` : `After a GAP, it has the store ${span}.`;
  });
  if (last === undefined) sentences.push('It has no finished full backup.');
  else if ((catalog.lastSegment?.throughTs ?? 0n) > last.throughTs)
    sentences.push('After a GAP, it has changes without a finished full backup.');
  return [...sentences, ...catalog.damage.map(({ message }) => `Damage: ${message}.`)].join(' ');
}

function spanText({ fromTs, throughTs }: Window): string {
  // A time stands for the end of its millisecond, so the window's last millisecond counts only if it is whole.
  const lastTs = throughTs + 1n - (1n << LOGICAL_BITS);
  if (millisecondsOf(lastTs) < millisecondsOf(fromTs)) return `at the timestamp ${throughTs} (${timeText(throughTs)})`;
  return `from ${timeText(fromTs)} to ${timeText(lastTs)}`;
}
