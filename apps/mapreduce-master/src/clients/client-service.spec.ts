import { DEFAULT_SETTINGS } from '@synod/engine';
import { KEY_BYTES_MAX, type mapreduceV1, Namespace, serviceDefinition } from '@synod/messages';
import { isLoopbackPeer } from './client-service';
import { jobSpecOf, specIn } from './job-spec';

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
    merge: false,
    settings: '',
    inputs: [] as never[],
    stages: [] as never[],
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
    [
      { ...spec, settings: '{"where":{"id":9007199254740993}}' },
      'in settings, the number 9007199254740993 would become 9007199254740992',
    ],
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

describe('prefixes as text', () => {
  const { SubmitJob } = serviceDefinition('synod.mapreduce.v1.MapReduce');
  const received = (spec: mapreduceV1.JobSpec): mapreduceV1.JobSpec__Output | null =>
    SubmitJob.requestDeserialize(SubmitJob.requestSerialize({ spec })).spec;
  const builtIn = 'BUILT_IN_PROGRAM_WORDCOUNT';
  const texts = { builtIn, inputPrefix: '城市/', outputPrefix: 'counts/' } as const;
  const bytes = (text: string): { prefix: Buffer } => ({ prefix: Buffer.from(text) });
  const user = { name: 'join', bundle: Buffer.from('code') };
  const staging = '{"namespace":"staging"}';

  it.each<[string, mapreduceV1.JobSpec, mapreduceV1.JobSpec]>([
    ['a prefix', texts, { builtIn, store: bytes('城市/'), storeOutput: bytes('counts/') }],
    ['the empty input', { ...texts, inputPrefix: '' }, { builtIn, store: bytes(''), storeOutput: bytes('counts/') }],
    [
      'a prefix in a namespace',
      { ...texts, settings: staging },
      {
        builtIn,
        store: bytes('\0synod/n/staging/城市/'),
        storeOutput: bytes('\0synod/n/staging/counts/'),
        settings: staging,
      },
    ],
    [
      'a named input',
      { user, inputs: [{ name: 'a', inputPrefix: 'a/' }], output: '/out' },
      { user, inputs: [{ name: 'a', store: bytes('a/') }], output: '/out' },
    ],
  ])('%s gives the same job as its bytes', (_, asText, asBytes) => {
    expect(jobSpecOf(received(asText))).toEqual(jobSpecOf(received(asBytes)));
  });

  it.each<[string, mapreduceV1.JobSpec]>([
    ['input_prefix and store are both set', { ...texts, store: bytes('') }],
    ['input_prefix and files are both set', { ...texts, files: { glob: '/in' } }],
    ['inputs and input_prefix are both set', { ...texts, inputs: [{ name: 'a', inputPrefix: 'a/' }] }],
    ['output_prefix and another output are both set', { ...texts, storeOutput: bytes('') }],
    ['output_prefix and another output are both set', { ...texts, output: '/out' }],
    ['output_prefix is empty', { ...texts, outputPrefix: '' }],
    [`input_prefix is longer than ${KEY_BYTES_MAX} bytes`, { ...texts, inputPrefix: '城'.repeat(KEY_BYTES_MAX / 2) }],
    ['input_prefix is reserved for queues', { ...texts, inputPrefix: 'synod/queues/' }],
    ['output_prefix is reserved for schedules', { ...texts, outputPrefix: 'synod/schedules/', settings: staging }],
    ['store.prefix is reserved for the collections', { builtIn, store: bytes('\0synod/c/a/'), output: '/out' }],
    ['store.prefix lies outside the namespace', { builtIn, store: bytes('\0synod/c/@staging:a/r'), output: '/out' }],
    ['input is missing: input_prefix', { builtIn, outputPrefix: 'counts/' }],
    ['output is missing: output_prefix', { builtIn, inputPrefix: 'texts/' }],
  ])('the master refuses a job with "%s"', (message, spec) => {
    expect(() => jobSpecOf(received(spec))).toThrow(message);
  });

  const inStaging = (spec: Parameters<typeof received>[0]) =>
    jobSpecOf(specIn(Namespace.of('staging'), received(spec)!));

  it('the header of a namespace means the same as the namespace of the settings', () => {
    const bySettings = jobSpecOf(received({ ...texts, settings: staging }));
    expect(inStaging(texts)).toEqual(bySettings);
    expect(inStaging({ ...texts, settings: staging })).toEqual(bySettings);
    expect(inStaging({ builtIn, store: bytes('\0synod/n/staging/a/'), output: '/out' }).settings.namespace).toBe(
      'staging',
    );
  });

  it.each([
    ['settings.namespace', { ...texts, settings: '{"namespace":"other"}' }],
    ['store.prefix', { builtIn, store: bytes('a/'), output: '/out' }],
    ['store.prefix', { builtIn, inputs: [{ name: 'a', store: bytes('\0synod/n/staging') }], output: '/out' }],
    ['store_output.prefix', { builtIn, inputPrefix: 'a/', storeOutput: bytes('b/') }],
    ['settings.outputCollection', { builtIn, inputPrefix: 'a/', settings: '{"outputCollection":{"collection":"b"}}' }],
  ])('the master refuses a job whose %s lies outside the namespace of the header', (field, spec) => {
    expect(() => inStaging(spec as typeof texts)).toThrow(`${field} lies outside the namespace staging`);
  });
});
