import type { PipelineEntry, PipelineWrite } from '@synod/mapreduce';
import { FORMATS, SynodError } from '@synod/runtime';
import type { Journal } from '../journal/journal';
import type { PipelinePayloads } from './pipeline';

/** Prefix of the entries of pipelines in the journal. */
const PREFIX = 'pipelines/';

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

export function writeTo(journal: Journal, write: PipelineWrite<PipelinePayloads>): void {
  if (write.kind === 'erase') return journal.erase(PREFIX + write.prefix);
  journal.put(PREFIX + write.key, JSON.stringify({ format: FORMATS.pipelineJournal, entry: write.entry }));
}
