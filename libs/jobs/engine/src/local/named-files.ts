import { randomBytes } from 'node:crypto';
import { type AllFiles, escapeGlob, resolvePlace } from '@synod/files';
import { SynodError } from '@synod/runtime';
import type { Replacing } from '../api/job';
import { findFiles } from '../files/glob-walk';
import { jobOutput, resolveOutput } from '../files/job-output';
import { stagingFolderOf } from '../files/output-folder';
import type { JobDescription } from '../settings/definition';
import type { JobSettings } from '../settings/settings';
import { settingsFor } from '../settings/sources';
import type { OutputOrder, SplitOrder } from '../attempt/orders';

/** Returns one split for each of a job's own inputs, with all its files. */
export function namedSplits(
  fileSystem: AllFiles,
  { input, inputs, settings }: JobDescription,
): Promise<(SplitOrder & { source: string })[]> {
  const anyPath = (): Promise<void> => Promise.resolve();
  const splits = Object.entries(inputs ?? { '': input }).map(async ([source, place]) => {
    if (place === undefined || !('files' in place))
      throw new SynodError(
        'invalid-argument',
        `the job names no files as its input${source && ` ${source}`}; give runLocal some records`,
      );
    const { folder, files } = await findFiles(
      fileSystem,
      [place.files].flat().map((glob) => resolvePlace(glob, escapeGlob(process.cwd()))),
      anyPath,
      { where: settingsFor(settings, source).where },
    );
    const ranges = files.map(({ document, size, stamp }) => ({ document, start: 0, end: size, stamp }));
    return { kind: 'files', source, folder, ranges: ranges.filter(({ end }) => end > 0) } as const;
  });
  return Promise.all(splits);
}

/** Lets `run` write the parts of a job's own output folder, and publishes them as a master does. */
export async function intoNamedFolder<T>(
  fileSystem: AllFiles,
  { folder: place, replace }: { readonly folder: string } & Replacing,
  settings: JobSettings,
  run: (outputOf: (index: number) => OutputOrder) => Promise<T>,
): Promise<T> {
  const folder = resolveOutput(place);
  const job = `local-${randomBytes(5).toString('hex')}`;
  const output = jobOutput(fileSystem, folder, job, { replace });
  const parts: string[] = [];
  await output.probe();
  try {
    await output.prepare();
    const result = await run((index) => {
      parts[index] = `attempt-${index}`;
      return { kind: 'file', path: `${stagingFolderOf(folder, job)}/${parts[index]}` };
    });
    await output.commit(parts, settings);
    return result;
  } finally {
    // A failure to clean up costs only space, and must not hide the outcome of the job.
    await output.release().catch(() => undefined);
  }
}
