// `synod host --backup` in a secure cluster. Each machine is a folder and a loopback address.
import { cpSync } from 'node:fs';
import path from 'node:path';
import { builtProgram, eventually, LoggedProcess, where } from '@synod/harness';
import { Place } from './test-cluster';

const MACHINES = ['127.0.0.11', '127.0.0.12', '127.0.0.13'];

where(process.platform === 'linux', 'several loopback addresses', 'three machines with --backup', () => {
  let place: Place;
  let hosts: LoggedProcess[] = [];

  beforeAll(async () => void (place = await Place.find()));
  afterAll(async () => {
    await Promise.all(hosts.map((host) => host.end('SIGTERM')));
    await place.remove();
  });

  async function succeed(line: string): Promise<string> {
    const env = {
      SYNOD_CERTS_DIR: 'certs',
      SYNOD_ENDPOINTS: MACHINES.map((host) => `${host}:${place.portBase}`).join(),
    };
    const { code, output } = await place.synod(line.split(' '), { cwd: place.folder, env });
    expect({ code, output }).toEqual({ code: 0, output });
    return output;
  }

  function start(machine: string): LoggedProcess {
    const { folder, portBase } = place;
    for (const file of ['users/backup.pem', 'users/backup.key'])
      cpSync(path.join(folder, 'certs', file), path.join(folder, 'certs/hosts', machine, file));
    const flags =
      `host --hosts ${MACHINES.join()} --host ${machine} --bind ${machine} --port-base ${portBase} --data-dir ${machine}
      --certs-dir certs/hosts/${machine} --services consensus,storage-shard --backup vault --backup-keep 7d`.split(
        /\s+/,
      );
    return new LoggedProcess(machine, { program: builtProgram('cli'), flags, folder });
  }

  const following = (): LoggedProcess[] =>
    hosts.filter(({ runs, log }) => runs && log.includes('This follower has the turn'));

  it('one machine follows, and another continues without a gap when it dies', async () => {
    await succeed(`certs create --hosts ${MACHINES.join()}`);
    await succeed('certs add user backup');
    hosts = MACHINES.map(start);
    for (const [index, host] of hosts.entries()) await host.logged(`storage-shard-${index + 1} is ready`);
    // The followers fail until their user exists.
    for (const host of hosts) await host.logged('backup has ended, and is started again');
    await succeed('user add backup --role root --no-password');
    for (const host of hosts) await host.logged('has the turn');
    expect(following()).toHaveLength(1);
    const first = following()[0]!;
    await first.logged('with its coordination keys and users');
    await first.logged('is current');

    // A follower that outlived its host would hand over its turn in good order.
    process.kill(Number(first.log.match(/(?<=backup is starting \(pid )\d+/g)!.at(-1)), 'SIGKILL');
    await first.end('SIGKILL');
    const second = await eventually('a successor', () => following()[0]);
    await second.logged('is current');
    expect(following()).toHaveLength(1);
    expect(second.log).not.toContain('Saving a full backup');
    expect(await succeed('backup verify vault')).not.toContain('GAP');
    expect(await succeed('status')).toMatch(/^backup: restorable to \w+ ago, followed in \S+vault/m);
    expect(await second.end('SIGTERM')).toBe(0);
  });
});
