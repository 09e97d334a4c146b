import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { crc32 } from 'node:zlib';
import { buildSync } from 'esbuild';
import { caseOf } from './changes';
import { fuzz, type FuzzSettings, type FuzzTarget, ofKind } from './fuzz';
import { JSON_TOKENS } from './tokens';

const SETTINGS: FuzzSettings = { seed: 7, runs: 300, command: 'jest', timeMs: 20_000, memoryBytes: 512 << 20 };
const LABEL = /seed 7, case \d+, sample 0: .+ at \d+.*\nreplay: SYNOD_FUZZ_SEED=7 SYNOD_FUZZ_RUNS=(\d+) jest/;
const samples = [Buffer.from('\0\0\0\x04data')];

/** Returns the message of the failure, or `passed`. */
function verdict(target: Partial<FuzzTarget<unknown>>, settings: Partial<FuzzSettings> = {}): Promise<string> {
  return fuzz({ samples, parse: String, isOwnError: ofKind('corrupt'), ...target }, { ...SETTINGS, ...settings }).then(
    () => 'passed',
    (error: Error) => error.message,
  );
}

function reject(): never {
  throw Object.assign(new Error('damaged'), { kind: 'corrupt' });
}

it('a seed determines its cases', () => {
  const casesOf = (seed: number) => Array.from({ length: 20 }, (_, index) => caseOf({ samples }, seed, index));
  expect(casesOf(1)).toEqual(casesOf(1));
  expect(casesOf(1)).not.toEqual(casesOf(2));
});

it('an error of the runtime fails, and the printed command replays it', async () => {
  const parse = (bytes: Buffer): number => bytes.readUInt32BE();
  const message = await verdict({ parse });
  expect(message).toContain('throws RangeError');
  const [label, runs] = LABEL.exec(message) ?? [];
  expect(await verdict({ parse }, { runs: Number(runs) })).toContain(label);
  expect(await verdict({ parse }, { runs: Number(runs) - 1 })).toBe('passed');
});

it('deep nesting overflows the stack of a recursive parser', async () => {
  const depth = (value: unknown): number =>
    value instanceof Object ? 1 + (Object.values(value).map(depth)[0] ?? 0) : 0;
  const target = {
    samples: [Buffer.from('[12345]')],
    tokens: JSON_TOKENS,
    parse: (bytes: Buffer) => depth(JSON.parse(bytes.toString())),
    isOwnError: (error: unknown) => error instanceof SyntaxError,
  };
  expect(await verdict(target)).toContain('throws RangeError');
});

it('a silent misread fails', async () => {
  expect(await verdict({ matches: Object.is })).toContain('misreads');
});

it('a sample that does not parse fails', async () => {
  expect(await verdict({ parse: reject })).toBe('damaged');
});

it('a target fails unless its changes get past the checksum', async () => {
  const repair = (body: Buffer): Buffer => Buffer.concat([Buffer.from(String(crc32(body)).padStart(10)), body]);
  const parse = (bytes: Buffer): boolean => repair(bytes.subarray(10)).equals(bytes) || reject();
  expect(await verdict({ parse, samples: samples.map(repair) })).toContain('rejects every changed input');
  expect(await verdict({ parse, repair })).toBe('passed');
});

it('a huge buffer fails, even if the parser never fills it and rejects the input', async () => {
  const parse = (bytes: Buffer): boolean => bytes.length >= 4 || Buffer.allocUnsafe(2 ** 30).length === 0 || reject();
  expect(await verdict({ parse })).toContain('takes too much memory');
});

describe('a case that never ends is named', () => {
  let bundle: string;
  beforeAll(() => {
    const entryPoints = [path.join(__dirname, 'fuzz.ts')];
    const { outputFiles } = buildSync({ entryPoints, bundle: true, platform: 'node', write: false });
    bundle = outputFiles[0]?.text ?? '';
  });

  it.each([
    ['a synchronous loop', 'for (;;);', { timeMs: 200 }, 'hangs'],
    ['a loop of promises', 'for (;;) await 0;', { timeMs: 200 }, 'hangs'],
    ['a wait', 'await new Promise(() => {});', { timeMs: 200 }, 'hangs'],
    ['a growing list', 'for (const all = []; ; ) all.push({});', { memoryBytes: 32 << 20 }, 'takes too much memory'],
  ])('in %s', (_, bug, limits, problem) => {
    const target = `{ samples: [Buffer.alloc(8)], async parse(bytes) { await 0; if (bytes.length < 4) ${bug} } }`;
    const input = `${bundle}; module.exports.fuzz(${target}, ${JSON.stringify({ ...SETTINGS, ...limits })})`;
    const { status, stderr } = spawnSync(process.execPath, { input, encoding: 'utf8', timeout: 120_000 });
    expect(status).not.toBe(0);
    expect(stderr).toContain(`the parser ${problem}`);
    expect(stderr).toMatch(LABEL);
  });
});
