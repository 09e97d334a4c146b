// Workers encode the values of a job, and those of two releases may share it. So a job keeps the format with which it was accepted.
import { hasTaggedParam, type JobSettings } from '@synod/engine';
import { FORMATS, SynodError } from '@synod/runtime';
import type { JobSpec } from '../job';
import type { JobStore } from '../store/job-store';

/** Returns the settings of a new job, with the newest format of values that all workers read. */
export async function withValueFormat({ program, settings }: JobSpec, store: JobStore): Promise<JobSettings> {
  const isTyped = program.kind === 'user' && !settings.mapOnly && (await store.supports('typed-job-values'));
  return { ...settings, valueFormat: isTyped ? FORMATS.shuffledValues : undefined };
}

/** @throws {SynodError} `failed-precondition` if a node of the previous release could not read a parameter, or would keep old rows */
export async function checkUpgrade(all: readonly JobSettings[], store: JobStore): Promise<void> {
  const refuse = (feature: string): never => {
    throw new SynodError('failed-precondition', `${feature} needs a finished upgrade; run "synod upgrade finalize"`);
  };
  if (all.some(({ params }) => hasTaggedParam(params)) && !(await store.supports('typed-job-values')))
    refuse('a Date, a bigint or bytes inside a parameter');
  if (all.some(({ replace }) => replace === true) && !(await store.supports('replaced-outputs')))
    refuse('replacing an output');
}
