import { runProgram } from './program';

/** Runs the `synod` command inside the test process. Returns its exit code and its output. */
async function run(args: readonly string[]): Promise<{ code: number; out: string; err: string }> {
  let [out, err] = ['', ''];
  const code = await runProgram(args, {
    stdout: { write: (text) => (out += text) },
    stderr: { write: (text) => (err += text) },
  });
  return { code, out, err };
}

describe('synod', () => {
  it.each([
    ['an unknown command', ['frobnicate'], "error: unknown command 'frobnicate'; see --help\n"],
    ['an unknown command of a command', ['kv', 'frob'], "error: unknown command 'frob'; see --help\n"],
    ['kv set', ['kv', 'set', 'a', 'b'], "error: unknown command 'set' (Did you mean put?); see --help\n"],
    ['an unknown flag', ['kv', 'get', 'a', '--frob'], "error: unknown option '--frob'; see --help\n"],
    ['a missing argument', ['kv', 'put', 'a'], "error: missing required argument 'value'; see --help\n"],
    ['an extra argument', ['kv', 'get', 'a', 'b'], /^error: too many arguments.*; see --help\n$/],
    ['two ids', ['queue', 'purge', 'q', '--id', 'a', '--id=b'], /--id is given twice/],
    ['two prefixes', ['kv', 'import', '--prefix', 'a', '--prefix', ''], /--prefix is given twice/],
    ['two namespaces', ['kv', 'del', 'a', '--namespace', 'a', '--namespace', 'b'], /--namespace is given twice/],
    ['two collections', ['backup', 'restore', 'x', '--collection=a', '--collection=b'], /--collection is given twice/],
    ['a rounded amount', ['kv', 'incr', 'a', '9007199254740990.5'], /expected a whole number/],
    ['a rounded message', ['queue', 'enqueue', 'q', '[9007199254740993]'], /more digits than a number holds/],
    ['a repeated field', ['queue', 'enqueue', 'q', '{"a":1,"a":2}'], /"a" occurs twice/],
    ['30 February', ['queue', 'enqueue', 'q', '1', '--run-at', '2030-02-30T00:00:00Z'], /expected a time/],
    ['a rounded condition', ['collection', 'find', 'c', 'key', '{"id":1e-999}'], /would become 0/],
    ['an index after drop', ['collection', 'drop', 'c', 'byName', '--yes'], /too many arguments/],
    ['drop-index without an index', ['collection', 'drop-index', 'c', '--yes'], /missing required argument/],
    ['empty key fields', ['collection', 'import', 'c', '--key-fields', ''], /expected different names/],
    ['--key for the key fields', ['collection', 'import', 'c', '--key', 'id'], /with --key-fields/],
    ['an unknown type', ['collection', 'import', 'c', '--types', 'id:int'], /the types are string, number/],
    ['an empty key', ['kv', 'put', '', 'v'], 'error: the key is empty; a key has 1 to 1,024 bytes\n'],
    ['a negative limit', ['kv', 'scan', 'a', '--limit', '-1'], /^error: .*'-1' is invalid.*; see --help\n$/],
    ['a malformed address', ['status', '--endpoints', 'here'], /^error: --endpoints: "here" is not an address;.*\n$/],
    ['a glob without quotes', ['mr', 'run', 'sort', '--input', 'a', 'b'], /argument b; put a glob in quotes/],
    ['a missing option', ['mr', 'run', 'sort'], 'error: sort names no input; add --input\n'],
    ['two consensus members', ['up', '--data', '/nowhere', '--consensus', '2'], /'2' is invalid.*; see --help\n$/],
    [
      'an open --bind without TLS',
      ['up', '--data', '/nowhere', '--bind', '0.0.0.0'],
      /add --secure, or --insecure-listen/,
    ],
    ['a name for --bind', ['up', '--data', '/nowhere', '--bind', 'm1'], /expected an IP address/],
    ['--insecure-listen alone', ['up', '--data', '/nowhere', '--insecure-listen'], /needs --bind/],
    [
      '--insecure-listen with --secure',
      ['up', '--data', '/nowhere', '--bind', '::', '--secure', '--insecure-listen'],
      /remove --insecure-listen/,
    ],
    ['a malformed port', ['up', '--data', '/nowhere', '--port-base', 'x'], /'x' is invalid.*; see --help\n$/],
    [
      '--mark-compacted alone',
      ['snapshot', 'restore', 'x', '--data', '/nowhere', '--mark-compacted'],
      'error: --mark-compacted needs a --bump-revision above 0\n',
    ],
    [
      'a restore with two members',
      ['snapshot', 'restore', 'x', '--data', '/nowhere', '--members', 'a,b'],
      'error: a cluster has 1, 3, 5 or 7 members with different names\n',
    ],
    ['a duration without a unit', ['settings', '--grace', '10'], /expected a duration such as/],
    ['an empty prefix to read', ['role', 'add', 'a', '--read', ''], /is empty; for all keys, pass --read-all/],
    ['an empty prefix to write', ['role', 'grant', 'a', '--write='], /pass --write-all/],
    ['an operator that the shell has removed', ['collection', 'find', 'a', '{"id":{"":1}}'], /single quotes/],
    ['a grant without a right', ['role', 'grant', 'shop'], /^error: name a right/],
    ['a role with two namespaces', ['role', 'revoke', 'a', '--namespace=b', '--namespace=c'], /is given twice/],
    ['rights for the role root', ['role', 'add', 'root', '--read', 'a'], /always has all rights/],
    ['a password as an argument', ['user', 'add', 'ann', 'secret'], /^error: too many arguments(?!.*secret)/],
    ['a name with a password', ['user', 'add', 'ann:secret'], /^error: a user name has no colon(?!.*secret)/],
    ['a --user with a password', ['status', '--user', 'ann:secret'], /^error: a user name has no colon(?!.*secret)/],
    [
      'a host with a port',
      ['certs', 'create', '--certs-dir', '/nowhere', '--hosts', 'm1,m2:1'],
      /"m2:1" is not a host/,
    ],
    ['a --data without a cluster', ['doctor', '--data', '/nowhere'], /^error: \/nowhere has no cluster.json;/],
    ['a peer address with a path', ['member', 'add', 'n4', 'm4/x'], /expected a host, host:port/],
    ['a wildcard as a peer address', ['member', 'replace', 'n3', '0.0.0.0'], /that the other members can reach/],
    ['a member name with a space', ['member', 'add', 'n 4', 'm4'], /expected a node id/],
    ['an unknown service', ['serve', 'frob', '--data', '/nowhere'], /^error: unknown service frob; one of .*\n$/],
    [
      'an unknown program',
      ['mr', 'run', 'frob', '--input', 'x', '--output', 'y'],
      /^error: unknown program frob;.*\n$/,
    ],
  ])('rejects %s in one line, with exit code 2', async (_, args, message) => {
    const { code, out, err } = await run(args);
    expect({ code, out }).toEqual({ code: 2, out: '' });
    if (typeof message === 'string') expect(err).toBe(message);
    else expect(err).toMatch(message);
    expect(err.trimEnd()).not.toContain('\n');
  });

  it.each([
    ...['', ' up', ' serve', ' kv', ' kv scan', ' txn', ' mr', ' mr run'],
    ...[' status', ' node drain', ' moves', ' snapshot', ' snapshot restore'],
  ])('prints help: synod%s --help', async (command) => {
    const { code, out, err } = await run([...command.split(' ').slice(1), '--help']);
    expect({ code, err }).toEqual({ code: 0, err: '' });
    expect(out).toMatch(new RegExp(`^Usage: synod${command}[ |]`));
  });

  it('takes jobs for mr', async () => {
    expect(await run(['jobs', 'run', 'sort'])).toEqual(await run(['mr', 'run', 'sort']));
  });

  it.each(['', ' kv', ' mr', ' snapshot'])('prints the same help without a subcommand: synod%s', async (command) => {
    const args = command.split(' ').slice(1);
    expect(await run(args)).toEqual(await run([...args, '--help']));
  });
});

describe('on Windows', () => {
  const { platform } = process;
  beforeAll(() => void Object.defineProperty(process, 'platform', { value: 'win32' }));
  afterAll(() => void Object.defineProperty(process, 'platform', { value: platform }));

  it.each(['up', 'up --single', 'host', 'serve consensus'])('"synod %s" says that it needs WSL', async (line) => {
    const { code, err } = await run(line.split(' '));
    expect(code).toBe(2);
    expect(err).toContain('needs WSL');
  });
});
