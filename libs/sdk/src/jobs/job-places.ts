// Converts inputs and outputs from the submitter's texts, and into the master's messages.
import type { CollectionOutput, PreparedProgram } from '@synod/engine';
import { escapeGlob, resolvePlace } from '@synod/files';
import { collectionOf, collectionPrefix, type mapreduceV1, type Namespace } from '@synod/messages';
import { checkName, recordsPrefix } from '@synod/records';
import { SynodError } from '@synod/runtime';

export const STORE = 'store:';
const COLLECTION = 'collection:';

export type Input = NonNullable<PreparedProgram['input']>;
export type Output = NonNullable<PreparedProgram['output']>;

export function inputMessage(input: Input, namespace: Namespace): Pick<mapreduceV1.JobSpec, 'files' | 'store'> {
  return 'store' in input
    ? { store: { prefix: storedPrefix(namespace, input.store) } }
    : { files: fileInput(input.files) };
}

export function outputMessage(
  output: Output,
  namespace: Namespace,
): Pick<mapreduceV1.JobSpec, 'output' | 'storeOutput'> {
  if ('folder' in output) return { output: resolvePlace(output.folder) };
  const prefix = 'store' in output ? output.store : recordsPrefix(output.collection);
  return { storeOutput: { prefix: storedPrefix(namespace, prefix) } };
}

/** Converts the submitter's output. Another collection gets the `fields` and `dropFields` of the program's own, but not its `raw`. */
export function outputIn(given: string | CollectionOutput, own: Output | undefined): Output {
  if (typeof given === 'string' && !given.startsWith(COLLECTION)) return storeIn(given) ?? { folder: given };
  const output = typeof given === 'string' ? { collection: given.slice(COLLECTION.length) } : given;
  const defaults = own && 'collection' in own ? own : undefined;
  const { fields = defaults?.fields, dropFields = defaults?.dropFields } = output;
  const { raw = defaults?.collection === output.collection && defaults.raw } = output;
  return {
    ...output,
    ...(fields && { fields }),
    ...(dropFields === true && { dropFields }),
    ...(raw === true && { raw }),
  };
}

/** Moves a prefix of keys, or the prefix of a collection's records, into a namespace. */
function storedPrefix(namespace: Namespace, text: string): Buffer {
  const prefix = Buffer.from(text);
  const collection = collectionOf(prefix);
  if (collection === undefined) return namespace.keys.add(prefix);
  const rest = prefix.subarray(collectionPrefix(collection).length);
  return Buffer.concat([collectionPrefix(qualified(namespace, collection)), rest]);
}

export function qualified(namespace: Namespace, collection: string): string {
  checkName(collection, 'a collection');
  return namespace.qualify(collection);
}

/** Converts the submitter's input. Returns undefined if it is empty. */
export function inputIn(places: readonly string[]): Input | undefined {
  if (places.length === 0 || places.includes('')) return undefined;
  const store = places.map(storeIn).find((it) => it !== undefined);
  if (store !== undefined && places.length > 1)
    throw new SynodError(
      'invalid-argument',
      'a list of inputs takes only files; for the store, give the job named inputs',
    );
  return store ?? { files: places };
}

function fileInput(files: string | readonly string[]): mapreduceV1.FileInput {
  const globs = [files].flat().map((glob) => resolvePlace(glob, escapeGlob(process.cwd())));
  return globs.length === 1 ? { glob: globs[0]! } : { globs };
}

function storeIn(place: string): { store: string } | undefined {
  if (place.startsWith(COLLECTION)) return { store: recordsPrefix(place.slice(COLLECTION.length)) };
  return place.startsWith(STORE) ? { store: place.slice(STORE.length) } : undefined;
}
