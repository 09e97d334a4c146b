import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { builtProgram, finished, freePorts, WORKSPACE } from '@synod/harness';
import { type Service, SERVICES } from '@synod/metadata';
import { listenAt } from '@synod/rpc';

/** Name with an empty label. The resolver rejects it without asking a name server. */
const UNKNOWN = 'no..such.name';

let folder: string;
beforeEach(() => (folder = mkdtempSync(path.join(tmpdir(), 'synod-bad-start-'))));
afterEach(() => rmSync(folder, { recursive: true }));

/** Returns the flags with the addresses of a service, all at free ports. */
async function addressesOf(service: Service): Promise<Record<string, string>> {
  const [client = '', http = '', peer = '', unused = ''] = (await freePorts(4)).map((port) => `127.0.0.1:${port}`);
  return {
    '--listen': client,
    '--http-listen': http,
    ...((service === 'consensus' || service === 'storage-shard') && { '--peer-listen': peer }),
    ...(service !== 'consensus' && { '--consensus': unused }),
  };
}

/** Starts a service that must fail and leave the disk as it was. Returns all that the service prints. */
async function refusal(service: Service, flags: Readonly<Record<string, string>>): Promise<string> {
  const files = (): unknown[] =>
    ['.', ...readdirSync(folder, { recursive: true, encoding: 'utf8' })].map((name) => [
      name,
      statSync(path.join(folder, name)).mtimeMs,
    ]);
  const before = files();
  const all = { '--node-id': 'n1', '--data-dir': path.join(folder, 'n1'), ...flags };
  const { code, output } = await finished(process.execPath, [builtProgram(service), ...Object.entries(all).flat()], {
    // In a pod, a node would wait for its name.
    env: { KUBERNETES_SERVICE_HOST: '' },
    until: /"listening"/,
  });
  expect({ code, output, files: files() }).toEqual({ code: 1, output, files: before });
  return output;
}

/** Checks the error of a service while another program has the port of one flag. */
async function expectPortInUse(service: Service, flag: string, more: Record<string, string> = {}): Promise<void> {
  const flags = await addressesOf(service);
  const { address, servers } = await listenAt(flags[flag] ?? '', () => createServer());
  try {
    expect(await refusal(service, { ...flags, ...more })).toBe(
      `error: cannot listen on ${flags[flag]}: port ${address.port} is in use; stop what uses it or listen on another\n`,
    );
  } finally {
    for (const server of servers) server.close();
  }
}

describe.each(SERVICES)('%s prints one line and touches no data', (service) => {
  it('if one of its ports is in use', async () => {
    const flags = Object.keys(await addressesOf(service)).filter((flag) => flag.endsWith('listen'));
    for (const flag of flags) await expectPortInUse(service, flag);
  });

  it('if its name does not resolve', async () => {
    expect(await refusal(service, { ...(await addressesOf(service)), '--host': UNKNOWN })).toMatch(
      /^error: --host no\.\.such\.name: the name does not resolve \(\w+\); correct the name, or give an IP address\n$/,
    );
    const flags = { ...(await addressesOf(service)), '--http-listen': `${UNKNOWN}:0`, '--insecure-listen': 'true' };
    expect(await refusal(service, flags)).toMatch(
      /^error: cannot listen on no\.\.such\.name:0: the name no\.\.such\.name does not resolve \(\w+\)\n$/,
    );
  });
});

it('a storage node whose port is in use does not migrate the folder of an earlier release', async () => {
  execFileSync('tar', ['-xzf', path.join(WORKSPACE, 'apps/storage-shard/testdata/storage-2.tar.gz'), '-C', folder]);
  await expectPortInUse('storage-shard', '--listen', { '--node-id': 's1', '--data-dir': path.join(folder, 's1') });
});
