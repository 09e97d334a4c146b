import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Worker } from 'node:worker_threads';
import { Operator, type OperatorName } from '@synod/records';
import { SynodError } from '@synod/runtime';
import { PASSED_VARIABLES, passedVariables } from '../settings/variables';
import { describeThrown } from '../values/errors';

const HEAP_MB = 1_024;

/** Description of a program's default export, as plain data that can be sent to another thread. */
interface Outline {
  /** True if the program's default export was created with `defineJob`. */
  readonly defined: boolean;
  /** Constructor name, such as `AsyncFunction`, and text of each function-valued field of the default export. */
  readonly functions: Readonly<Record<string, { readonly kind: string; readonly text: string }>>;
  readonly data: object;
  /** Name of the function, such as `Number`, for each parameter that is declared by a function. */
  readonly paramTypes: Readonly<Record<string, string>>;
  /** Operators in the conditions of `data`. Each holds a function, so it is taken out of its place for the way between the threads. */
  readonly operators: readonly [holder: object, field: string, name: OperatorName, operands: unknown[]][];
}

/** Source code of the thread that loads a bundle and posts back an `Outline` of its default export. */
const LOADER = `
const { parentPort, workerData } = require('node:worker_threads');
process.setSourceMapsEnabled(true);
const loaded = require(workerData);
const job = Object(loaded?.default ?? loaded);
const outline = { defined: Symbol.for('synod.job') in job, functions: {}, data: {}, paramTypes: {}, operators: [] };
for (const name of outline.defined ? Object.keys(job) : ['map', 'combine', 'reduce']) {
  if (typeof job[name] === 'function') outline.functions[name] = { kind: job[name].constructor.name, text: String(job[name]) };
  else outline.data[name] = job[name];
}
for (const [name, declared] of Object.entries(Object(outline.data.params))) {
  if (typeof declared !== 'function') continue;
  outline.paramTypes[name] = declared.name;
  outline.data.params[name] = undefined;
}
const holders = new Set([outline.data.input, outline.data.inputs]);
for (const holder of holders) {
  if (typeof holder !== 'object' || holder === null || ArrayBuffer.isView(holder)) continue;
  for (const [field, value] of Object.entries(holder)) {
    if (field === 'synod.operator') throw new Error('a condition has a spread operator among its fields: combine conditions with allOf');
    const call = value?.constructor === Object ? undefined : value?.['synod.operator']?.();
    holders.add(call?.[1] ?? value);
    if (call === undefined) continue;
    outline.operators.push([holder, field, ...call]);
    holder[field] = undefined;
  }
}
parentPort.postMessage(outline);
`;

function stubOf({ kind, text }: Outline['functions'][string]): unknown {
  const stubs: Readonly<Record<string, object>> = {
    Function() {},
    async AsyncFunction() {},
    *GeneratorFunction() {},
    async *AsyncGeneratorFunction() {},
  };
  return stubs[kind] && Object.assign(stubs[kind], { toString: () => text });
}

/**
 * Loads a bundle in a short-lived thread, so that the program's timers, loops and exits cannot affect the caller.
 * @returns a copy of the default export, with each function replaced by an empty stub that prints as the function
 * @throws {SynodError} `invalid-argument` if the program throws, exits or exceeds the time limit
 */
export async function outlineOf(bundle: Uint8Array, timeoutMs: number): Promise<unknown> {
  const folder = mkdtempSync(path.join(tmpdir(), 'synod-program-'));
  try {
    const file = path.join(folder, 'program.cjs');
    writeFileSync(file, bundle);
    const { defined, functions, data, paramTypes, operators } = await load(file, timeoutMs);
    for (const [holder, field, name, operands] of operators)
      Object.assign(holder, { [field]: new Operator(name, operands) });
    for (const [name, type] of Object.entries(paramTypes))
      Object.assign((data as { params: object }).params, {
        [name]: Object.defineProperty(() => undefined, 'name', { value: type }),
      });
    const emptied = Object.entries(functions).map(([name, outline]) => [name, stubOf(outline)] as const);
    return { ...data, ...Object.fromEntries(emptied), ...(defined && { [Symbol.for('synod.job')]: true }) };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function load(file: string, timeoutMs: number): Promise<Outline> {
  const thread = new Worker(LOADER, {
    eval: true,
    workerData: file,
    // By default, an executor has no other variables either. A program that needs one therefore fails here, before the job starts.
    env: passedVariables(PASSED_VARIABLES, process.env),
    execArgv: [],
    stdout: true,
    stderr: true,
    resourceLimits: { maxOldGenerationSizeMb: HEAP_MB },
  });
  let timer: NodeJS.Timeout;
  return new Promise<Outline>((resolve, reject) => {
    const fail = (reason: string): void =>
      reject(new SynodError('invalid-argument', `the program does not load: ${reason}`));
    timer = setTimeout(() => fail(`its top-level code still ran after ${timeoutMs / 1_000} s`), timeoutMs);
    thread.once('message', resolve);
    thread.once('exit', (code) => fail(`its top-level code exited with code ${code}`));
    thread.on('error', (error) => {
      const { text, source } = describeThrown(error);
      fail(source === undefined ? text : `${text} (${source})`);
    });
  }).finally(() => {
    clearTimeout(timer);
    void thread.terminate();
  });
}
