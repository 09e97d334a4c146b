import { copyFileSync, cpSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { inspect } from 'node:util';
import { builtProgram, eventually, whereInstalled, WORKSPACE } from '@synod/harness';
import { connect, type Synod } from '@synod/sdk';
import { runProgram } from '../src/program';
import { blocks, runCommands } from './guide-commands';
import { Place, type Up } from './test-cluster';

let place: Place;
let up: Up;
let certsDir: string;

/**
 * Runs shell commands in the folder that contains the cluster's `.synod` folder. Replaces `npx` with a shell function, because `npx` starts
 * slowly.
 */
function shell(commands: string): Promise<string> {
  return runCommands(
    place,
    place.folder,
    `synod() { node main.js "$@"; }; npx() { PATH=$PATH:bin "$@"; }\n${commands}`,
  );
}

/** Runs a command inside the test process, which is much faster than a new process. Returns the output and the error line. */
async function run(...args: readonly string[]): Promise<string> {
  let output = '';
  const write = (text: string | Uint8Array): boolean => (output += Buffer.from(text).toString()) !== '';
  const stdout = jest.spyOn(process.stdout, 'write').mockImplementation(write);
  await runProgram(args, { stdout: { write }, stderr: { write } }).finally(() => stdout.mockRestore());
  return output;
}

const certs = (line: string, folder = certsDir): Promise<string> =>
  run('certs', ...line.split(' '), '--certs-dir', folder);
const synod = (line: string, folder = certsDir): Promise<string> =>
  run(...line.split(' '), '--endpoints', place.endpoint, '--certs-dir', folder);

/** Returns the guide's commands for other clients, without the lines that match `omitted`. */
function otherClients(omitted: RegExp): string {
  const lines = blocks('A secure cluster')[2]!.split('\n');
  return lines.filter((line) => !omitted.test(line)).join('\n');
}

async function start(...flags: readonly string[]): Promise<void> {
  // A variable that is meant for clients must not reach the nodes.
  up = place.up(['--single', '--shards=16', ...flags], { env: { SYNOD_CERTS_DIR: '/nowhere' } });
  await up.ready();
}

async function stop(): Promise<void> {
  up.kill('SIGTERM');
  await up.ended();
}

beforeAll(async () => {
  place = await Place.find();
  certsDir = path.join(place.data, 'certs');
  symlinkSync(place.data, path.join(place.folder, '.synod'));
  symlinkSync(builtProgram('cli'), path.join(place.folder, 'main.js'));
  symlinkSync(path.join(WORKSPACE, 'node_modules/.bin'), path.join(place.folder, 'bin'));
  await start();
});

afterAll(async () => {
  await stop();
  await place.remove();
});

// The tests follow one cluster through its life, in this order.
describe('synod up --secure', () => {
  it('an existing cluster keeps its data, and clients with the wrong TLS settings learn why they fail', async () => {
    await run('kv', 'put', 'old', 'kept', '--endpoints', place.endpoint);
    expect(await run('role', 'add', 'early', '--endpoints', place.endpoint)).toContain('only in a secure cluster');
    await certs('create');
    expect(await synod('kv get old')).toContain('does not use TLS');
    await stop();
    await start('--secure');
    expect((await synod('kv get old')).trim()).toBe('kept');
    await expect(connect({ endpoints: [place.endpoint] })).rejects.toThrow('requires TLS');
  });

  it('the commands of the guide find the certificates, and add a user with a password', async () => {
    await shell(blocks('A secure cluster')[1]!);
    expect(await synod('kv scan shop/')).toBe('shop/cart\t3\n');
    expect(await synod('user list')).toMatch(/^alice +shop$/m);
    await shell(otherClients(/^(etcdctl|grpcurl)/));
  });

  it('no object of a connection shows a password, a token or a private key to a logger', async () => {
    for (const login of [{}, { user: 'alice', password: 'correct horse' }]) {
      await using client = await connect({ endpoints: [place.endpoint], certsDir, ...login });
      await client.kv.get('shop/cart');
      const tx = await client.transaction(async (open) => open);
      const shown: object[] = [client, tx, client.kv.entries('shop/')];
      if (login.user === undefined) {
        const orders = await client.collection('logged', { key: ['id'] });
        const { locks, coordination } = client;
        shown.push(orders, orders.find({}), await locks.acquire('logged'), await coordination.lease());
        shown.push(await coordination.watch('logged'));
      } else shown.push(await client.locks.acquire('logged').catch((error: unknown) => error as Error));
      expect(inspect(shown, { depth: null })).not.toMatch(/correct horse|PRIVATE KEY|\btoken: '|key: <Buffer 2d 2d/);
      expect(JSON.stringify([client, tx]).length).toBeLessThan(200);
    }
  });

  it('a refused lock names the right that it needs', async () => {
    await using alice = await connect({
      endpoints: [place.endpoint],
      certsDir,
      user: 'alice',
      password: 'correct horse',
    });
    await expect(alice.locks.tryAcquire('till')).rejects.toThrow(/"till".*--coordination --read/);
  });

  it('a story is for its caller and for operators', async () => {
    const where = { endpoints: [place.endpoint], certsDir };
    await using root = await connect(where);
    await using alice = await connect({ ...where, user: 'alice', password: 'correct horse' });
    const servers = async (reader: Pick<Synod, 'story'>): Promise<string[]> => {
      const { steps, notes } = await reader.story('shared');
      expect(notes).toEqual([]);
      return steps.filter(({ node }) => node !== 'client').map(({ name }) => name);
    };
    await root.trace('shared', () => root.coordination.put('only-root', '1'));
    await alice.trace('shared', () => alice.kv.put('shop/cart', '3'));
    expect(await servers(alice)).toEqual(expect.arrayContaining(['Storage/mutate', 'paxos.chosen']));
    expect(await servers(alice)).not.toContain('etcdserverpb.KV/Put');
    expect(await servers(root)).toEqual(expect.arrayContaining(['Storage/mutate', 'etcdserverpb.KV/Put']));
  });

  whereInstalled('etcdctl', 'etcdctl on a secure cluster', () => {
    it('the command of the guide works', async () => {
      expect(await shell(otherClients(/^(npx|grpcurl)/))).toBe('OK\n');
    });
  });

  whereInstalled('grpcurl', 'grpcurl on a secure cluster', () => {
    it('the command of the guide works', async () => {
      expect(JSON.parse(await shell(otherClients(/^(npx|etcdctl)/)))).toEqual({});
    });
  });

  it('a token from a changed password takes locks and runs jobs', async () => {
    expect(await synod('role grant shop --jobs --coordination --read till --write till')).toMatch(
      /^The role shop may now:\n {2}run jobs.*"shop\/".*coordination prefix "till"\n$/s,
    );
    mkdirSync(path.join(place.folder, 'texts'));
    writeFileSync(path.join(place.folder, 'texts/a'), 'word');
    const output = await shell(`echo staple | synod user passwd alice
      export SYNOD_TOKEN=$(SYNOD_PASSWORD=staple synod token --user alice)
      synod lock till -- node main.js mr run wordcount --input texts --output counts
      cat counts/part-*`);
    expect(output).toContain('word\t1\n');
    expect(await synod('mr list')).toMatch(/succeeded.* alice$/m);
    await expect(shell('echo staple | synod user passwd root')).rejects.toThrow('can use only a certificate');
  });

  it('a user with a certificate has the rights of the role', async () => {
    expect(await synod('user add bob --no-password --role shpo')).toContain('no such role');
    expect(await synod('user add bob --no-password')).toBe('');
    await synod('user grant bob shop');
    await synod('role revoke shop --write shop/ --jobs');
    await certs('add user bob');
    expect(await certs('add user bob')).toContain('exists already');
    expect(await synod('role list')).toMatch(/^shop +read store prefix "shop\/"$/m);
    expect(await synod('kv scan shop/ --user bob')).toBe('shop/cart\t3\n');
    expect(await synod('kv put shop/cart 4 --user bob')).toContain('synod role grant');
    expect(await synod('user grant bob root --user bob')).toContain('needs the role root');
  });

  it('users and roles can be removed, and an open watch reports the loss', async () => {
    await using bob = await connect({ endpoints: [place.endpoint], certsDir, user: 'bob' });
    const changes = (await bob.coordination.watch('till'))[Symbol.asyncIterator]();
    await bob.coordination.put('till', 'open');
    await changes.next();
    for (const line of ['user revoke bob shop', 'user remove alice']) await synod(line);
    await expect(changes.next()).rejects.toMatchObject({ kind: 'permission-denied' });
    expect(await synod('user list --json')).toBe('{"name":"bob","roles":[]}\n{"name":"root","roles":["root"]}\n');
    await synod('role remove shop');
    expect(await synod('role list --json')).toBe('{"name":"root","rights":["everything"]}\n');
  });

  it('a user who is added again needs a new certificate', async () => {
    const old = path.join(place.folder, 'certs-before-removal');
    cpSync(certsDir, old, { recursive: true });
    for (const line of ['user remove bob', 'user add bob --no-password --role root']) await synod(line);
    await certs('renew bob');
    const put = async (folder: string) => {
      await using bob = await connect({ endpoints: [place.endpoint], certsDir: folder, user: 'bob' });
      await bob.kv.put('shop/cart', '5');
    };
    await put(certsDir);
    await expect(put(old)).rejects.toThrow('was removed after its issue');
  });

  it('the authority is replaced while the cluster runs, and an old certificate cannot be renewed', async () => {
    const old = path.join(place.folder, 'old-certs');
    cpSync(certsDir, old, { recursive: true });
    for (const step of ['rotate', 'renew', 'retire']) expect(await certs(step)).not.toContain('error');
    await eventually('the new certificates', async () => (await synod('kv get old')).trim() === 'kept');
    expect(await synod('kv get old', old)).toContain('is not accepted');
    copyFileSync(path.join(old, 'users/bob.pem'), path.join(certsDir, 'users/bob.pem'));
    expect(await certs('list')).toMatch(/^bob +user .* foreign$/m);
    expect(await certs('renew')).toContain('is from another authority');
  });

  it('a later start without the flag is secure too', async () => {
    await stop();
    await start();
    expect(await synod(`snapshot save ${place.folder}/snapshot`)).toMatch(/^saved /);
  });
});
