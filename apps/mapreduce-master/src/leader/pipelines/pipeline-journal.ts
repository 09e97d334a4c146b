import type { JobId, PipelineEntry, PipelineWrite } from '@synod/mapreduce';
import { FORMATS, SynodError } from '@synod/runtime';
import type { Journal } from '../../journal/journal';
import type { PipelinePayloads } from '../../pipeline';

/** Prefix of the entries of pipelines in the journal. */
const PREFIX = 'pipelines/';

/**
 * Returns the key that marks an unfinished pipeline among the unfinished jobs. Before they drop a namespace without a master, clients
 * read `jobKeys.running`, where no stage may be at that moment.
 */
const markOf = (pipeline: JobId): string => `scheduler/running/${pipeline}/pipeline`;

export function isPipelineMark(key: string): boolean {
  return key === markOf(key.split('/')[2] ?? '');
}

export function markRunning(journal: Journal, pipeline: JobId): void {
  journal.put(markOf(pipeline), '{}');
}

/** Returns the entries of all pipelines. @throws {SynodError} `failed-precondition` if a later release has written one */
export function pipelineEntriesIn(entries: ReadonlyMap<string, string>): PipelineEntry<PipelinePayloads>[] {
  return [...entries]
    .filter(([key]) => key.startsWith(PREFIX))
    .map(([key, json]) => {
      const { format, entry } = JSON.parse(json) as { format: number; entry: PipelineEntry<PipelinePayloads> };
      if (format === FORMATS.pipelineJournal) return entry;
      throw new SynodError(
        'failed-precondition',
        `the entry ${key} of the job journal has format ${format}; use the release that wrote it`,
      );
    });
}

/** Queues a write. The mark comes after a pipeline's first entry and goes before it, so a crash leaves no mark without a pipeline. */
export function writeTo(journal: Journal, write: PipelineWrite<PipelinePayloads>): void {
  if (write.kind === 'erase') {
    journal.erase(markOf(write.prefix.slice(0, write.prefix.indexOf('/'))));
    return journal.erase(PREFIX + write.prefix);
  }
  const { key, entry } = write;
  journal.put(PREFIX + key, JSON.stringify({ format: FORMATS.pipelineJournal, entry }));
  if (entry.kind === 'submitted') markRunning(journal, entry.pipeline);
}
