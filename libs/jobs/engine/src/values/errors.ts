import { inspect } from 'node:util';

/** Maximum length of an error text. Failures are journaled, so they must stay small. */
const TEXT_CHARACTERS_MAX = 300;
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
  // `fetch` says only "fetch failed", and keeps the reason in the cause.
  const cause = isError(thrown.cause) ? `: ${thrown.cause.message}` : '';
  const text = oneLine(`${thrown.name}: ${thrown.message}${cause}`);
  const remedy = ADDON_FAILURE.test(thrown.message) ? `; ${NO_ADDONS}` : '';
  return { text: text + remedy, source: userSource(String(thrown.stack)) };
}

/** Reports whether user code threw because a disk is full. */
export function isFullDisk(thrown: unknown): thrown is Error {
  return isError(thrown) && 'syscall' in thrown && 'code' in thrown && thrown.code === 'ENOSPC';
}

function isError(value: unknown): value is Error {
  // `instanceof` would miss errors from another thread or context.
  return typeof value === 'object' && value !== null && 'stack' in value && 'message' in value;
}

function oneLine(text: string): string {
  const line = text.slice(0, TEXT_CHARACTERS_MAX).replace(/[\s\p{Cc}\p{Cs}]+/gu, ' ');
  return text.length > TEXT_CHARACTERS_MAX ? `${line}…` : line;
}
