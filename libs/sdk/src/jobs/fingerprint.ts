import { createHash } from 'node:crypto';
import { isAbsolute } from 'node:path';
import { unescape } from 'node:querystring';
import { paramTexts, type PreparedProgram } from '@synod/engine';
import { isS3 } from '@synod/files';
import { type mapreduceV1, Namespace } from '@synod/messages';
import { isPlain } from '@synod/records';
import { inputIn, inputMessage, outputIn, outputMessage } from './job-places';
import type { JobRequest } from './job-request';

const SOURCE_MAP = /\n\/\/# sourceMappingURL=data:application\/json;base64,([\w+/=]+)\n$/;

/**
 * Returns the digest by which a master tells a repeat from another request with the same id. It covers what the caller has asked for, and
 * the program's code. It leaves out what that code computes, such as a condition on today's date, which differs in a true repeat.
 * @param spec message that `jobSpec` has made of the request
 */
export function fingerprintOf(request: JobRequest, spec: mapreduceV1.JobSpec): string {
  const { program, input, inputs = {}, conditions = {}, output } = request;
  const { merge, replace, time, reducers = 0, splitBytes = 0 } = request;
  const own = typeof program === 'string' ? undefined : program;
  // The master keeps the ids of each namespace apart.
  const placeOf = (given: NonNullable<JobRequest['input']>): unknown =>
    inputMessage(inputIn([given].flat())!, Namespace.DEFAULT);
  const target = output === undefined ? undefined : outputIn(output, own?.output);
  const asked = {
    program: own === undefined ? program : digest(codeOf(own.bundle)),
    params: paramTexts(own?.params ?? {}, request.params ?? {}),
    sideFiles: spec.user?.sideFiles?.map(({ name, fileName, content }) => [name, fileName, digest(content ?? '')]),
    input: input === undefined ? undefined : placeOf(input),
    inputs: Object.fromEntries(Object.entries(inputs).map(([name, given]) => [name, given && placeOf(given)])),
    output: target && ('collection' in target ? target : outputMessage(target, Namespace.DEFAULT)),
    folder: own && ownPaths(own, request).some((path) => !isS3(path) && !isAbsolute(path)) ? process.cwd() : undefined,
    settings: request.settings ?? {},
    ...{ conditions, merge, replace, time, reducers, splitBytes },
  };
  return digest(JSON.stringify(asked, (_, value: unknown) => (isPlain(value) ? inOrder(value) : value)));
}

/** Returns a bundle without the names of its files, which are relative to the submitter's working directory. */
function codeOf(bundle: Uint8Array): string {
  const text = Buffer.from(bundle).toString();
  const map = SOURCE_MAP.exec(text);
  if (map === null) return text;
  const { sources } = JSON.parse(Buffer.from(map[1]!, 'base64').toString()) as { sources: string[] };
  const files = new Set(sources.flatMap((source) => [source, unescape(source)]));
  // esbuild names a file in a comment above its code, and in the wrapper of a module that loads on demand.
  return text
    .slice(0, map.index)
    .replace(/^\/\/ (.+)$/gm, (comment, file: string) => (files.has(file) ? '' : comment))
    .replace(/( = __(?:commonJS|esm)\(\{\n {2}(?:async )?)".+?"\(/g, '$1(');
}

/** Returns the paths in the program's code that the job uses. A relative one means other files in another working directory. */
function ownPaths({ stages = [], ...own }: Partial<PreparedProgram>, request: JobRequest): string[] {
  const places = [
    request.input === undefined ? own.input : undefined,
    request.output === undefined ? own.output : undefined,
    ...Object.entries(own.inputs ?? {}).map(([name, place]) => (request.inputs?.[name] ? undefined : place)),
    ...stages.flatMap(({ inputs, output }) => [...Object.values(inputs), output]),
  ];
  return places.flatMap((place = { store: '' }) =>
    'files' in place ? place.files : 'folder' in place ? place.folder : [],
  );
}

function inOrder(fields: object): object {
  return Object.fromEntries(Object.entries(fields).sort(([a], [b]) => (a < b ? -1 : 1)));
}

function digest(content: string | Uint8Array): string {
  return createHash('sha256').update(content).digest('hex');
}
