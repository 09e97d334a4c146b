import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { InfoRequested, loadConfig, readSettings } from './config';
import { unknownVariables } from './setting-names';
import {
  addressesSetting,
  commonSettings,
  countSetting,
  endpointsSetting,
  unsupportedSetting,
  switchSetting,
} from './settings';
import { UsageError } from './usage-error';

const settings = {
  ...commonSettings({ client: 2500 }),
  consensus: addressesSetting('consensus members'),
  slots: countSetting('tasks at once', { min: 1, max: 64, default: 2 }),
};
const needed = ['--node-id', 'n1', '--data-dir', '/data', '--consensus', '127.0.0.1:1,127.0.0.1:2'];

function load(argv: readonly string[], env: Record<string, string> = {}) {
  return loadConfig('test', 'a service for tests', settings, { argv, env });
}

describe('loadConfig', () => {
  let folder: string;
  beforeAll(() => (folder = mkdtempSync(path.join(tmpdir(), 'synod-config-'))));
  afterAll(() => rmSync(folder, { recursive: true }));

  function file(content: unknown): string {
    const name = path.join(folder, 'config.json');
    writeFileSync(name, typeof content === 'string' ? content : JSON.stringify(content, undefined, 2));
    return name;
  }

  it('a flag wins over the environment, the file and the default, in this order', () => {
    const config = file({ slots: 3, logLevel: 'warn', listen: '127.0.0.1:7' });
    expect(load([...needed, '--config', config, '--slots=5'], { SYNOD_SLOTS: '4', SYNOD_LOG_LEVEL: 'error' })).toEqual({
      nodeId: 'n1',
      dataDir: '/data',
      consensus: ['127.0.0.1:1', '127.0.0.1:2'],
      slots: 5,
      logLevel: 'error',
      listen: '127.0.0.1:7',
      insecureListen: false,
    });
  });

  it("FILE#SERVICE reads only the service's section, and an error names the line", () => {
    const config = (slots: string): string =>
      `${file(`hosts: m1\nother:\n  slots: 9\ntest:\n  slots: ${slots}\n`)}#test`;
    expect(load([...needed, '--config', config('3')]).slots).toBe(3);
    expect(() => load([...needed, '--config', config('many')])).toThrow(/config.json:5: slots "many"/);
    expect(load([...needed, '--config', `${file('hosts: m1')}#test`]).slots).toBe(2);
  });

  it('a switch may have a value or none', () => {
    expect(load([...needed, '--insecure-listen']).insecureListen).toBe(true);
    expect(load([...needed, '--insecure-listen', 'false']).insecureListen).toBe(false);
  });

  it('of a repeated flag, the last value is used, and one dash is enough', () => {
    expect(load([...needed, '--slots=3', '-slots', '4']).slots).toBe(4);
    expect(load([...needed, '-insecure-listen', '-slots=5'])).toMatchObject({ insecureListen: true, slots: 5 });
  });

  it.each([
    [['--slots', '-1'], {}, /^--slots "-1": a whole number/],
    [['--colour', 'red'], {}, /^unknown argument --colour; see --help$/],
    [['--slots', '0'], {}, /^--slots "0": a whole number from 1 to 64 is wanted$/],
    [['--slots', 'many'], {}, /^--slots "many": a whole number from 1 to 64 is wanted$/],
    [[], { SYNOD_LISTEN: 'here' }, /^SYNOD_LISTEN "here": is not an address; write host:port or \[ipv6\]:port$/],
    [[], { SYNOD_LOG_LEVEL: 'loud' }, /^SYNOD_LOG_LEVEL "loud": one of debug, info, warn, error$/],
    [['--config', '/nowhere.json'], {}, /^the configuration file \/nowhere.json cannot be read/],
  ])('the error for %j %j names the wrong key', (argv, env, message) => {
    expect(() => load([...needed, ...argv], env)).toThrow(message);
    expect(() => load([...needed, ...argv], env)).toThrow(UsageError);
  });

  it('errors name a missing setting and an unknown key of the file', () => {
    expect(() => load(needed.slice(2))).toThrow(/^--node-id is missing \(or SYNOD_NODE_ID\); see --help$/);
    expect(() => load([...needed, '--config', file({ slots: 3, colour: 'red' })])).toThrow(
      /config.json:3: unknown key "colour"; see --help$/,
    );
  });

  it.each([
    ['slots: many', 'slots "many": a whole number from 1 to 64 is wanted'],
    ['certsDir:', 'certsDir null: a folder is wanted'],
    ['host: m1:2500', 'host "m1:2500": a name or an IP address without a port is wanted'],
    ['certs-dir: /certs', 'unknown key "certs-dir"; write "certsDir"'],
    ['logLevel: warn', 'an earlier line has the same key; keep one'],
    ['slots = 3', 'this line cannot be read'],
    ['\tslots: 3', 'this line cannot be read'],
    ['  slots: 3', 'this line cannot be read'],
    ['host: "m1', 'this line cannot be read'],
    ['host: [m1', 'this line cannot be read'],
    ['host: *.example.com', 'this value cannot be read'],
  ])('the error for the line %j names the file and the line', (line, problem) => {
    const config = file(`# A comment.\nlogLevel: info\n${line}\ninsecureListen: false\n`);
    expect(() => load([...needed, '--config', config])).toThrow(`${config}:3: ${problem}`);
    expect(() => load([...needed, '--config', config])).toThrow(UsageError);
  });

  it.each([
    [['--host', 'm1'], { listen: '[::]:2500', advertise: 'm1:2500', httpListen: '[::]:3500' }],
    [['--host', '10.0.0.1'], { listen: '0.0.0.0:2500', advertise: '10.0.0.1:2500' }],
    [['--host', '[fd00::1]'], { listen: '[::]:2500', advertise: '[fd00::1]:2500' }],
    [['--host', 'fd00::1'], { listen: '[::]:2500', advertise: '[fd00::1]:2500', httpListen: '[::]:3500' }],
    [['--host', 'm1', '--listen', '10.0.0.1:7'], { listen: '10.0.0.1:7', advertise: 'm1:7' }],
    [['--host', 'm1', '--advertise', 'gate:9'], { listen: '[::]:2500', advertise: 'gate:9' }],
  ])('%j supplies the addresses that are not given', (argv, addresses) => {
    expect(load([...needed, ...argv])).toMatchObject(addresses);
  });

  it.each([
    ['CR line ends', Buffer.from('# A comment.\rlogLevel: info\rslots: 3\r')],
    ['UTF-16', Buffer.from('\ufefflogLevel: info\r\nslots: 3\r\n', 'utf16le')],
  ])('a file with %s has the same settings', (_name, bytes) => {
    const config = file('');
    writeFileSync(config, bytes);
    expect(load([...needed, '--config', config])).toMatchObject({ slots: 3 });
  });

  it('--version prints the release, whatever else is given', () => {
    const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { readonly version: string };
    for (const argv of [['--version'], [...needed, '--version']]) {
      expect(() => load(argv)).toThrow(expect.objectContaining({ text: `test ${version}\n` }) as Error);
    }
  });

  it('--help describes every setting', () => {
    expect(() => load(['--help'])).toThrow(InfoRequested);
    try {
      load(['--help']);
    } catch (error) {
      expect((error as InfoRequested).text).toMatch(
        /--node-id\s+name of this node, the same at every start \(required\)/,
      );
      expect((error as InfoRequested).text).toMatch(/--slots\s+tasks at once \(default 2\)/);
      expect((error as InfoRequested).text).toMatch(
        /--listen\s+address at which clients are served \(default 127.0.0.1:2500\)/,
      );
      expect((error as InfoRequested).text).toMatch(
        /--advertise\s+address at which others reach this node, if not --listen/,
      );
    }
  });
});

describe('a setting with aliases', () => {
  const aliased = {
    listen: {
      schema: endpointsSetting('where it is served').default([{ scheme: undefined, address: '127.0.0.1:1' }]),
      aliases: [{ name: 'listenUrls', variablePrefix: 'OTHER_' }],
    },
    secure: switchSetting('whether it is', { default: true }),
    magic: { schema: unsupportedSetting('there is none'), aliases: [{ name: 'magic', variablePrefix: 'OTHER_' }] },
  };
  const read = (argv: readonly string[], env: Record<string, string> = {}) =>
    readSettings('test', 'a service for tests', aliased, { argv, env });
  const address = [{ scheme: 'http', address: 'a:1' }];

  it('each alias sets the value, and the result names the one that was used', () => {
    const asked: [readonly string[], Record<string, string>, string][] = [
      [['--listen', 'http://a:1'], {}, '--listen'],
      [['--listen-urls=http://a:1'], { OTHER_LISTEN_URLS: 'http://b:1' }, '--listen-urls'],
      [[], { OTHER_LISTEN_URLS: 'http://a:1' }, 'OTHER_LISTEN_URLS'],
      [[], { SYNOD_LISTEN: 'http://a:1' }, 'SYNOD_LISTEN'],
    ];
    for (const [argv, env, source] of asked) {
      const { values, sources } = read(argv, env);
      expect([values.listen, sources.listen]).toEqual([address, source]);
    }
    expect(read([]).sources).toEqual({});
  });

  it('two names for one setting are an error', () => {
    expect(() => read(['--listen', 'a:1', '--listen-urls', 'a:1'])).toThrow(
      /^--listen and --listen-urls are one setting and both given; keep one$/,
    );
    expect(() => read([], { SYNOD_LISTEN: 'a:1', OTHER_LISTEN_URLS: 'a:1' })).toThrow(/are one setting and both set/);
  });

  it('an unsupported setting is an error with a reason, unless it is off', () => {
    expect(() => read(['--magic'])).toThrow(/^--magic: there is none$/);
    expect(() => read([], { OTHER_MAGIC: 'on' })).toThrow(/^OTHER_MAGIC "on": there is none$/);
    expect(read(['--magic=false']).values.magic).toBeUndefined();
  });

  it('a switch accepts the words that other programs accept', () => {
    for (const [word, value] of Object.entries({
      '1': true,
      T: true,
      TRUE: true,
      '0': false,
      f: false,
      False: false,
    })) {
      expect(read([`--secure=${word}`]).values.secure).toBe(value);
    }
    expect(read([]).values.secure).toBe(true);
    expect(() => read(['--secure=yes'])).toThrow(/^--secure "yes": true or false$/);
  });

  it('variables of aliases are not reported as unknown', () => {
    const env = { OTHER_LISTEN_URLS: 'a:1', OTHER_COLOUR: 'red', OTHER_EMPTY: '', ANOTHER: 'x' };
    expect(unknownVariables(aliased, env, 'OTHER_')).toEqual(['OTHER_COLOUR']);
    expect(() => unknownVariables(aliased, { OTHER_LISTEN: 'a:1' }, 'OTHER_')).toThrow('did you mean SYNOD_LISTEN?');
  });

  it('--help lists all names of a setting', () => {
    const text = /OTHER_<FLAG>[^]*--listen, --listen-urls +where it is served \(default 127\.0\.0\.1:1\)/;
    try {
      read(['--help']);
    } catch (error) {
      expect((error as InfoRequested).text).toMatch(text);
      return;
    }
    throw new Error('help was not given');
  });
});
