// A program loads in a short-lived thread, so that its timers, loops and exits cannot affect the submitter. The thread sends back copies.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Worker } from 'node:worker_threads';
import { PRIVATE_FILE, SynodError } from '@synod/runtime';
import { AGGREGATORS, METHOD_NAMES, STEPS_MAX } from '../pipeline/plan/builder';
import { PASSED_VARIABLES, passedVariables } from '../settings/variables';
import { describeThrown } from '../values/errors';

const HEAP_MB = 1_024;

/** Value of the program, in a form that can be sent to another thread. */
export type Copy =
  | readonly ['value', unknown]
  /** `Decimal`, or a value of `Temporal`, as the name of its class and its text. */
  | readonly ['text', className: string, text: string]
  | readonly ['array', items: readonly Copy[]]
  | readonly ['object', fields: readonly (readonly [string, Copy])[]]
  /** Function without its code. `kind` is the name of its constructor, such as `AsyncFunction`. */
  | readonly ['function', kind: string, name: string]
  | readonly ['operator', name: string, operands: readonly Copy[]]
  /** Result of an earlier call of the pipeline's `build`. */
  | readonly ['result', call: number]
  /** Function of `aggregate`, by what it has returned. */
  | readonly ['returns', Copy]
  | readonly ['aggregator', name: string, values: readonly Copy[]];

/** Call that a pipeline's `build` has made. */
export interface BuildCall {
  /** Call on whose result the method was called. Absent for `read` and `sql`. */
  readonly on?: number;
  readonly method: string;
  readonly values: readonly Copy[];
  readonly stack: string;
}

export interface Loaded {
  /** Function of `synod/jobs` that has made the default export. Absent for a plain object. */
  readonly definer?: 'synod.job' | 'synod.pipeline';
  readonly exported: Copy;
  readonly calls: readonly BuildCall[];
}

/** Arguments with which the thread runs a pipeline's `build`. */
export interface BuildArguments {
  readonly params: object;
  readonly time: Date;
}

/** Source code of the thread. It only records the calls of `build`; the submitter's thread repeats and checks them. */
const LOADER = `
const { parentPort, workerData: { file, build } } = require('node:worker_threads');
process.setSourceMapsEnabled(true);
const loaded = require(file);
const exported = Object(loaded?.default ?? loaded);
const definer = ['synod.job', 'synod.pipeline'].find((name) => Symbol.for(name) in exported);
const copies = new WeakMap();
const copy = (value) => {
  if (typeof value === 'function') return ['function', value.constructor.name, value.name];
  if (typeof value !== 'object' || value === null) return ['value', value];
  if (copies.has(value)) return copies.get(value);
  if (Array.isArray(value)) return ['array', value.map(copy)];
  if (![Object.prototype, null].includes(Object.getPrototypeOf(value))) {
    if (Symbol.for('synod.decimal') in value) return ['text', 'Decimal', String(value)];
    if (value[Symbol.toStringTag]?.startsWith?.('Temporal.')) return ['text', value.constructor.name, String(value)];
    const call = value['synod.operator']?.();
    return call === undefined ? ['value', value] : ['operator', call[0], call[1].map(copy)];
  }
  if ('synod.operator' in value) throw new Error('a condition has a spread operator among its fields: combine conditions with allOf');
  return ['object', Object.entries(value).map(([name, field]) => [name, copy(field)])];
};
const standingFor = (object, form) => (copies.set(object, form), object);
const functions = (names, make) => Object.fromEntries(names.map((name) => [name, (...values) => make(name, values)]));
const aggregators = functions(${JSON.stringify(Object.keys(AGGREGATORS))}, (name, values) => standingFor({}, ['aggregator', name, values.map(copy)]));
const withoutOwnFrames = (error) => Object.assign(error, { stack: error.stack.replace(/^.*\\[worker eval\\].*$/gm, '') });
const calls = [];
const recorder = (on) => (method, given) => {
  if (calls.length > 2 * ${STEPS_MAX}) throw withoutOwnFrames(new Error('a pipeline may have at most ${STEPS_MAX} steps; end the loop sooner'));
  const chooses = method === 'aggregate' && typeof given[0] === 'function';
  const values = chooses ? [['returns', copy(given[0](aggregators))]] : given.map(copy);
  const call = calls.push({ on, method, values, stack: withoutOwnFrames(new Error()).stack }) - 1;
  return method === 'write' ? undefined : standingFor(functions(${JSON.stringify(METHOD_NAMES)}, recorder(call)), ['result', call]);
};
if (build !== undefined) exported.build({ ...build, ...functions(['read', 'sql'], recorder(undefined)) });
const fields = definer === undefined ? ['map', 'combine', 'reduce'] : Object.keys(exported);
parentPort.postMessage({ definer, calls, exported: ['object', fields.map((name) => [name, copy(exported[name])])] });
`;

/**
 * Loads a bundle, and with `build` also runs its pipeline's function.
 * @throws {SynodError} `invalid-argument` if the program throws, exits or exceeds the time limit
 */
export async function loadInThread(bundle: Uint8Array, timeoutMs: number, build?: BuildArguments): Promise<Loaded> {
  const folder = mkdtempSync(path.join(tmpdir(), 'synod-program-'));
  try {
    const file = path.join(folder, 'program.cjs');
    writeFileSync(file, bundle, PRIVATE_FILE);
    return await load(file, timeoutMs, build);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function load(file: string, timeoutMs: number, build: BuildArguments | undefined): Promise<Loaded> {
  const thread = new Worker(LOADER, {
    eval: true,
    workerData: { file, build },
    // By default, an executor has no other variables either. A program that needs one therefore fails here, before the job starts.
    env: passedVariables(PASSED_VARIABLES, process.env),
    execArgv: [],
    stdout: true,
    stderr: true,
    resourceLimits: { maxOldGenerationSizeMb: HEAP_MB },
  });
  const [problem, code] =
    build === undefined
      ? ['the program does not load', 'top-level code']
      : ['the pipeline cannot be built', 'function'];
  let timer: NodeJS.Timeout;
  return new Promise<Loaded>((resolve, reject) => {
    const fail = (reason: string): void => reject(new SynodError('invalid-argument', `${problem}: ${reason}`));
    timer = setTimeout(() => fail(`its ${code} still ran after ${timeoutMs / 1_000} s`), timeoutMs);
    thread.once('message', resolve);
    thread.once('exit', (status) => fail(`its ${code} exited with code ${status}`));
    thread.on('error', (error) => {
      const { text, source } = describeThrown(error);
      fail(source === undefined ? text : `${text} (${source})`);
    });
  }).finally(() => {
    clearTimeout(timer);
    void thread.terminate();
  });
}
