import { inspect } from 'node:util';

/** Maximum length of an error text. Failures are journaled, so they must stay small. */
const TEXT_CHARACTERS_MAX = 300;
/** Maximum number of errors that a text names: the thrown one and its causes. */
const CHAIN_LENGTH_MAX = 5;
const FRAME = /^\s*at (?:async )?(?:.*? \()?(?:file:\/\/)?(.+):(\d+:\d+)\)?$/gm;
/** Pattern that matches the paths of the engine's own source files in a source-mapped stack trace. */
const ENGINE_SOURCE = /\/(libs\/jobs\/(engine|kernel)|apps\/mapreduce-worker)\/src\/(?!.*\.spec\.ts$)/;

/** Messages with which Node.js and the usual loaders report a native addon that they cannot find or load. */
const ADDON_FAILURE =
  /Cannot find module '.*\.node'|locate the bindings file|No native build was found|native binding|load the "sharp"/;
export const NO_ADDONS = 'a job cannot carry a native addon, so use a package in JavaScript or WebAssembly';

/** Returns the innermost position of user code in a stack trace, as `file:line:column`. Prefers the user's own files to packages. */
export function userSource(stack: string): string | undefined {
  const positions = [...stack.matchAll(FRAME)]
    .filter(([, file = '']) => !file.startsWith('node:') && file !== __filename && !ENGINE_SOURCE.test(file))
    .map(([, file, position]) => `${file}:${position}`);
  return positions.find((position) => !position.includes('/node_modules/')) ?? positions[0];
}

/** Describes a value that user code threw. `text` is one line. */
export function describeThrown(thrown: unknown): { text: string; source: string | undefined } {
  if (!isError(thrown)) return { text: oneLine(inspect(thrown, { depth: 1 })), source: undefined };
  const chain = causeChain(thrown);
  // Each message gets its share, so that a long one does not push out its cause.
  const share = Math.floor(TEXT_CHARACTERS_MAX / Math.min(chain.length, 3));
  const messages = chain.map((error, at) => (at === 0 ? `${thrown.name}: ` : '') + messageOf(error));
  const text = messages.map((message) => oneLine(message, share)).join(': ');
  const errors = chain.filter(isError);
  const remedy = errors.some(({ message }) => ADDON_FAILURE.test(message)) ? `; ${NO_ADDONS}` : '';
  // An error that the runtime has gathered, as `Promise.any` does, has no frame of user code.
  const source = errors.map(({ stack }) => userSource(String(stack))).find((position) => position !== undefined);
  return { text: text + remedy, source };
}

/** Returns an error, its cause, and so on. `fetch` says only "fetch failed". The cause of an `AggregateError` is its first error. */
function causeChain(thrown: Error): unknown[] {
  const chain: unknown[] = [thrown];
  for (let last: unknown = thrown; isError(last) && chain.length < CHAIN_LENGTH_MAX; chain.push(last)) {
    last = last.cause ?? gathered(last)[0];
    if (last === undefined || chain.includes(last)) break;
  }
  // Many wrappers already quote their cause.
  return chain.filter((error, at) => at === 0 || !messageOf(chain[at - 1]).endsWith(`: ${messageOf(error)}`));
}

function messageOf(error: unknown): string {
  if (!isError(error)) return typeof error === 'string' ? error : inspect(error, { depth: 1 });
  const { length } = gathered(error);
  const message = typeof error.message === 'string' ? error.message : inspect(error.message, { depth: 1 });
  return length > 1 && error.cause === undefined
    ? `${message && `${message}, `}first of ${length} errors`
    : message || error.name;
}

function gathered(error: Error): readonly unknown[] {
  const { errors } = error as Partial<AggregateError>;
  return Array.isArray(errors) ? errors : [];
}

/** Reports whether user code threw because a disk is full. */
export function isFullDisk(thrown: unknown): thrown is Error {
  return isError(thrown) && 'syscall' in thrown && 'code' in thrown && thrown.code === 'ENOSPC';
}

function isError(value: unknown): value is Error {
  // `instanceof` would miss errors from another thread or context.
  return typeof value === 'object' && value !== null && 'stack' in value && 'message' in value;
}

/** Shortens a text, and replaces its line ends and control characters. */
export function oneLine(text: string, charactersMax = TEXT_CHARACTERS_MAX): string {
  const line = text.slice(0, charactersMax).replace(/[\s\p{Cc}\p{Cs}]+/gu, ' ');
  return text.length > charactersMax ? `${line}…` : line;
}
