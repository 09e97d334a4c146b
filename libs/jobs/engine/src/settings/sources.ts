import { SynodError } from '@synod/runtime';
import type { JobSettings } from './settings';

/**
 * Returns the settings with which one input of a job is read.
 * @param source name of the input; empty if the job has no named inputs
 * @throws {SynodError} `invalid-argument` if the job has no such input
 */
export function settingsFor(settings: JobSettings, source: string): JobSettings {
  const { inputs } = settings;
  if (inputs === undefined && source === '') return settings;
  if (inputs !== undefined && Object.hasOwn(inputs, source)) return { ...settings, ...inputs[source] };
  throw unknownSource(source, Object.keys(inputs ?? {}));
}

export function unknownSource(source: string, names: readonly string[]): SynodError {
  const known = names.length === 0 ? 'it has no named inputs' : `its inputs are ${names.join(', ')}`;
  return new SynodError('invalid-argument', `the job has no input named ${JSON.stringify(source)}; ${known}`);
}
