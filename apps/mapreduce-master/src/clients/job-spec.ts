import { createHash } from 'node:crypto';
import path from 'node:path';
import { BUNDLE_BYTES_MAX, type JobSettings, parseSettings } from '@synod/engine';
import { KEY_BYTES_MAX, type mapreduceV1 } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import { type Base64, BUILT_IN_PROGRAMS, type JobSpec, type Program } from '../job';
import { PARTITIONS_MAX } from '../planning/sizes';

const NAME_LENGTH_MAX = 255;
const SETTINGS_LENGTH_MAX = 8_192;
/** Maximum length of a path or glob, as in Linux. */
const PATH_LENGTH_MAX = 4_096;

/**
 * Checks a job request and converts it.
 * @throws {SynodError} `invalid-argument` if a field is invalid; the message names the field
 */
export function jobSpecOf(spec: mapreduceV1.JobSpec__Output | null): JobSpec {
  if (spec === null) throw invalid('spec is missing');
  const splitBytes = Number(spec.splitBytes);
  if (splitBytes > 2 ** 40) throw invalid(`the split size of ${splitBytes} bytes is above 1 TiB`);
  if (spec.reducers > PARTITIONS_MAX) throw invalid(`reducers ${spec.reducers} is above ${PARTITIONS_MAX}`);
  const program = programOf(spec);
  return {
    program,
    input: inputOf(spec),
    output: outputOf(spec),
    settings: settingsOf(spec.settings, program),
    reducers: spec.reducers === 0 ? undefined : spec.reducers,
    splitBytes: splitBytes === 0 ? undefined : splitBytes,
  };
}

function settingsOf(json: string, program: Program): JobSettings {
  if (json.length > SETTINGS_LENGTH_MAX) throw invalid(`settings is longer than ${SETTINGS_LENGTH_MAX} characters`);
  const settings = parseSettings(json);
  if (program.kind === 'user') return settings;
  if (program.name === 'grep' && settings.pattern === undefined) throw invalid('grep needs a pattern');
  return { ...settings, mapOnly: program.name === 'grep' };
}

function programOf(spec: mapreduceV1.JobSpec__Output): Program {
  if (spec.program === 'user' && spec.user) {
    const { name, bundle } = spec.user;
    if (bundle.length === 0) throw invalid('user.bundle is empty');
    if (bundle.length > BUNDLE_BYTES_MAX) {
      throw invalid(
        `user.bundle has ${bundle.length} bytes, more than ${BUNDLE_BYTES_MAX}; leave large data out of it`,
      );
    }
    return {
      kind: 'user',
      name: name === '' ? 'user' : name.slice(0, NAME_LENGTH_MAX),
      sha256: createHash('sha256').update(bundle).digest('hex'),
    };
  }
  for (const [name, builtIn] of Object.entries(BUILT_IN_PROGRAMS)) {
    if (spec.builtIn === builtIn) return { kind: 'built-in', name: name as keyof typeof BUILT_IN_PROGRAMS };
  }
  throw invalid('program is missing: built_in or user');
}

function inputOf(spec: mapreduceV1.JobSpec__Output): JobSpec['input'] {
  if (spec.input === 'store' && spec.store) return { kind: 'store', prefix: prefixOf('store', spec.store) };
  if (spec.input !== 'files' || !spec.files) throw invalid('input is missing: files or store');
  const { glob } = spec.files;
  checkPath('files.glob', glob);
  return { kind: 'files', glob };
}

function outputOf({ output, storeOutput }: mapreduceV1.JobSpec__Output): JobSpec['output'] {
  if (storeOutput && output !== '') throw invalid('output and store_output are both set; choose one');
  if (storeOutput) return { kind: 'store', prefix: prefixOf('store_output', storeOutput) };
  checkPath('output', output);
  const folder = path.resolve(output);
  if (folder === path.dirname(folder)) throw invalid('output is the root folder');
  return { kind: 'folder', path: folder };
}

function prefixOf(field: string, { prefix }: { prefix: Buffer }): Base64 {
  if (prefix.length > KEY_BYTES_MAX) throw invalid(`${field}.prefix is longer than ${KEY_BYTES_MAX} bytes`);
  return prefix.toString('base64');
}

function checkPath(field: string, text: string): void {
  if (text.length > PATH_LENGTH_MAX) throw invalid(`${field} is longer than ${PATH_LENGTH_MAX} characters`);
  if (text.includes('\0')) throw invalid(`${field} contains a NUL character`);
  if (!path.isAbsolute(text)) throw invalid(`${field} ${JSON.stringify(text)} is not an absolute path`);
}

function invalid(message: string): SynodError {
  return new SynodError('invalid-argument', message);
}
