import path from 'node:path';
import { inspect } from 'node:util';
import { getHeapStatistics } from 'node:v8';
import { caseOf, type Corpus } from './changes';
import { type Limits, Watchdog } from './watchdog';

export interface FuzzTarget<Value> extends Corpus {
  /** Reads the whole input. It may also assert properties of the result. @param sample index of the sample that the input comes from */
  readonly parse: (bytes: Buffer, sample: number) => Value | Promise<Value>;
  /** Reports whether the parser has rejected the input on purpose. Decide by class or kind, never by wording. */
  readonly isOwnError: (error: unknown) => boolean;
  /** Returns the input with correct checksums, so that changes reach the code after the check. May write to `bytes`. */
  readonly repair?: (bytes: Buffer, sample: number) => Buffer;
  /**
   * Reports whether a value is a correct reading of a damaged sample. Set it if a checksum must detect the changes. Without it, any value
   * is correct, and at least one changed input must give a value.
   */
  readonly matches?: (value: Value, original: Value, sample: number) => boolean;
}

export interface FuzzSettings extends Limits {
  readonly seed: number;
  readonly runs: number;
  /** Command that runs the calling test. */
  readonly command: string;
}

const DEFAULT_RUNS = 300;
/** A usual case takes a millisecond and some kilobytes, so only a defect reaches these limits. */
const LIMITS: Limits = { timeMs: 20_000, memoryBytes: 512 << 20 };

/** Returns a predicate for a `SynodError` of one of some kinds. An import of that class would make a cycle with the runtime's tests. */
export function ofKind(...kinds: string[]): (error: unknown) => boolean {
  return (error) => error instanceof Error && 'kind' in error && kinds.includes(error.kind as string);
}

/**
 * Feeds a parser with seeded changes of valid samples. Each must give a value or the parser's own error, within limits of time and memory.
 * `SYNOD_FUZZ_SEED` and `SYNOD_FUZZ_RUNS` set the seed and the number of cases.
 * @throws {Error} with the first failing case and its replay command; a case that loops forever ends the process instead
 */
export async function fuzz<Value>(target: FuzzTarget<Value>, settings = settingsOfTest()): Promise<void> {
  const { samples, parse, repair = (bytes) => bytes, matches } = target;
  const { seed, runs, command } = settings;
  const originals: Original<Value>[] = [];
  for (const [sample, bytes] of samples.entries()) {
    const input = repair(Buffer.from(bytes), sample);
    originals.push({ sample, input, value: await parse(Buffer.from(input), sample) });
  }

  const watchdog = new Watchdog(settings);
  let accepted = 0;
  try {
    for (let index = 0; index < runs; index++) {
      const { sample, bytes, changes } = caseOf(target, seed, index);
      const label =
        `seed ${seed}, case ${index}, sample ${sample}: ${changes.join(', ')}\n` +
        `replay: SYNOD_FUZZ_SEED=${seed} SYNOD_FUZZ_RUNS=${index + 1} ${command}`;
      watchdog.begin(label);
      const [input, original] = [repair(bytes, sample), originals[sample] as Original<Value>];
      // A repair may undo the change, and a splice may copy another sample whole.
      if (originals.some((each) => each.input.equals(input))) continue;
      const hang = watchdog.stalled.then(() => ({ problem: 'hangs' }));
      const outcome = await Promise.race([outcomeOf(target, input, original, settings), hang]);
      if (outcome === 'accepted') accepted++;
      else if (outcome !== 'rejected') throw new Error(`${label}\nthe parser ${outcome.problem}`);
    }
  } finally {
    await watchdog.stop();
  }
  // The replay of an early case is too short to judge.
  if (matches === undefined && accepted === 0 && runs >= DEFAULT_RUNS)
    throw new Error(`seed ${seed}: the parser rejects every changed input; does the target repair all checksums?`);
}

interface Original<Value> {
  readonly sample: number;
  readonly input: Buffer;
  readonly value: Value;
}

type Outcome = 'accepted' | 'rejected' | { readonly problem: string };

async function outcomeOf<Value>(
  { parse, matches, isOwnError }: FuzzTarget<Value>,
  input: Buffer,
  original: Original<Value>,
  { memoryBytes }: Limits,
): Promise<Outcome> {
  const before = allocatedBytes();
  let outcome: Outcome = 'accepted';
  try {
    const value = await parse(input, original.sample);
    if (matches?.(value, original.value, original.sample) === false)
      outcome = { problem: `misreads the input as ${inspect(value)}` };
  } catch (error) {
    outcome = isOwnError(error)
      ? 'rejected'
      : { problem: `throws ${(error as Error | null)?.stack ?? inspect(error)}` };
  }
  return allocatedBytes() - before > memoryBytes ? { problem: 'takes too much memory' } : outcome;
}

/** Returns the size of the heap and of all buffers. The watchdog sees only resident memory, so it misses a buffer that is never filled. */
function allocatedBytes(): number {
  const { used_heap_size, external_memory } = getHeapStatistics();
  return used_heap_size + external_memory;
}

function settingsOfTest(): FuzzSettings {
  const { testPath = '', currentTestName = '' } = expect.getState();
  const pattern = currentTestName.replace(/[^\w ,-]/g, '.');
  return {
    ...LIMITS,
    seed: wholeNumber('SYNOD_FUZZ_SEED', 1),
    runs: wholeNumber('SYNOD_FUZZ_RUNS', DEFAULT_RUNS),
    command: `npx jest -i --testTimeout=3600000 ${path.relative('', testPath)} -t '${pattern}'`,
  };
}

function wholeNumber(variable: string, otherwise: number): number {
  const text = process.env[variable] || String(otherwise);
  if (!/^\d+$/.test(text)) throw new Error(`${variable} must be a whole number, not ${text}`);
  return Number(text);
}
