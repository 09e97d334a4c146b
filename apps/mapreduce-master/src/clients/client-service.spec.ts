import { DEFAULT_SETTINGS } from '@synod/engine';
import { KEY_BYTES_MAX } from '@synod/messages';
import { isLoopbackPeer } from './client-service';
import { jobSpecOf } from './job-spec';

describe('who may submit', () => {
  it.each([
    ['127.0.0.1:50000', true],
    ['127.8.9.1:1', true],
    ['[::1]:50000', true],
    ['::1:50000', true],
    ['::ffff:127.0.0.1:50000', true],
    ['[::ffff:127.0.0.1]:50000', true],
    ['10.0.0.1:50000', false],
    ['192.168.127.1:50000', false],
    ['[2001:db8::1]:50000', false],
    ['::ffff:10.0.0.1:50000', false],
    ['127.0.0.1.evil.example:1', false],
    ['unknown', false],
    ['', false],
  ])('%s: %s', (peer, allowed) => {
    expect(isLoopbackPeer(peer)).toBe(allowed);
  });
});

describe('a job as it was asked for', () => {
  const spec = {
    program: 'builtIn',
    builtIn: 'BUILT_IN_PROGRAM_WORDCOUNT',
    input: 'files',
    files: { glob: '/in/*', globs: [] as string[] },
    output: '/out/',
    reducers: 0,
    splitBytes: '0',
    storeOutput: null,
    settings: '',
    inputs: [] as never[],
  } as const;

  it('has its defaults', () => {
    expect(jobSpecOf(spec)).toEqual({
      program: { kind: 'built-in', name: 'wordcount' },
      input: { kind: 'files', glob: '/in/*' },
      output: { kind: 'folder', path: '/out' },
      settings: DEFAULT_SETTINGS,
    });
  });

  it.each([
    [{ ...spec, builtIn: 'BUILT_IN_PROGRAM_GREP' as const }, 'grep needs a pattern'],
    [{ ...spec, output: '/a\0' }, 'output contains a NUL character'],
    [
      { ...spec, input: 'store' as const, store: { prefix: Buffer.alloc(99_999) } },
      `store.prefix is longer than ${KEY_BYTES_MAX} bytes`,
    ],
    [null, 'spec is missing'],
    [{ ...spec, output: 'out' }, 'output "out" is not an absolute path'],
    [{ ...spec, output: '/' }, 'output is the root folder'],
    [{ ...spec, files: { glob: 'in/*', globs: [] as string[] } }, 'files.glob "in/*" is not an absolute path'],
    [{ ...spec, reducers: 5_000 }, 'reducers 5000 is above 4096'],
    [{ ...spec, builtIn: 'BUILT_IN_PROGRAM_UNSPECIFIED' as const }, 'program is missing: built_in or user'],
    [
      { ...spec, program: 'user' as const, user: { name: 'x', bundle: Buffer.alloc(0), sideFiles: [] } },
      'user.bundle is empty',
    ],
    [
      { ...spec, program: 'user' as const, user: { name: 'x', bundle: Buffer.alloc(9_000_000), sideFiles: [] } },
      'user.bundle has 9000000 bytes, more than 8388608; leave large data out of it',
    ],
  ])('is refused naming the field', (wrong, message) => {
    expect(() => jobSpecOf(wrong)).toThrow(expect.objectContaining({ kind: 'invalid-argument', message }) as Error);
  });
});
