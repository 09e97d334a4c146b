import { rmSync } from 'node:fs';
import { localFiles } from '@synod/files';
import { LINE_SEPARATORS } from '@synod/mapreduce';
import type { JobContext, SideFile } from '../api/context';
import type { JobDefinition } from '../api/job';
import type { PackedFile } from './packed-files';
import { readSplit } from '../input/split-input';
import { writeFiles } from '../input/local-input';
import { paramValues } from '../settings/params';
import { DEFAULT_SETTINGS } from '../settings/settings';
import { Attempt } from '../attempt/attempt';
import type { ExecutorPorts } from '../attempt/ports';
import { AttemptError, badInput } from '../attempt/failure';
import type { Order } from '../attempt/orders';
import { asText } from '../values/encoding';
import { mapRecords } from './map';
import { ListOutbox } from './outboxes';
import { LoadedSideFile } from './side-file';
import { Stage } from './stage';

/** Side files that are loaded already. An executor runs many attempts of its job, and parses the files only once. */
const loaded = new WeakMap<PackedFile, SideFile>();

/** Returns the parameters and side files for the attempts of a job. */
export async function jobContext(
  job: JobDefinition,
  files: readonly PackedFile[],
  order: Order,
  ports: ExecutorPorts,
): Promise<JobContext> {
  const params = paramValues(job.params ?? {}, order.settings.params ?? {});
  const sideFiles: Record<string, SideFile> = {};
  for (const name of Object.keys(job.sideFiles ?? {})) {
    const file = files.find((each) => each.name === name);
    if (file === undefined) throw badInput(`the side file ${name} was not submitted with the job`);
    sideFiles[name] = loaded.get(file) ?? new LoadedSideFile(file, await recordsIn(file, order, ports));
    loaded.set(file, sideFiles[name]);
  }
  return { params, sideFiles };
}

/** Reads a side file like an input. Returns the error if the file has no valid records, because the job may want only its bytes. */
async function recordsIn(file: PackedFile, order: Order, ports: ExecutorPorts): Promise<unknown[] | Error> {
  const folder = `${order.scratchPrefix}.side-file`;
  const settings = { ...DEFAULT_SETTINGS, format: 'auto', invalidUtf8: 'fail' } as const;
  const attempt = new Attempt({ ...order, settings, skip: [], placeFile: undefined }, ports);
  const stage = new Stage(attempt, new ListOutbox(asText, { refusal: () => undefined, add() {} }));
  const records: unknown[] = [];
  try {
    const split = writeFiles(folder, [[file.fileName, Buffer.from(file.content)]]);
    const context = { ...ports, fileSystem: localFiles, attempt, separators: LINE_SEPARATORS, resumeAt: 0 };
    await mapRecords(({ data }) => void records.push(data), { input: readSplit(split, context), stage });
    return records;
  } catch (error) {
    if (!(error instanceof AttemptError) || error.failure.kind === 'path') throw error;
    return new Error(error.message.replace(/^map failed on /, 'cannot read '));
  } finally {
    attempt.strayWork.close();
    rmSync(folder, { recursive: true, force: true });
  }
}
