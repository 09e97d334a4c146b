// Runs the command lines of the scheduled backup and of the followers against a real cluster, with only the commands and the keys that a pod has.
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { parse, parseAllDocuments } from 'yaml';
import { builtProgram, eventually, finished, type Finished, LoggedProcess, where, WORKSPACE } from '@synod/harness';
import { Place, type Up } from '../../../apps/cli/e2e/test-cluster';

interface Container {
  readonly command: [string, ...string[]];
  readonly env: { readonly name: string; readonly value: string }[];
}

const read = (file: string): string => readFileSync(path.join(WORKSPACE, 'deploy', file), 'utf8');
const { spec } = parse(read('kubernetes/backup.yaml')) as {
  spec: { jobTemplate: { spec: { template: { spec: { containers: [Container] } } } } };
};
const [{ command, env }] = spec.jobTemplate.spec.template.spec.containers;
/** Programs that the image copies from its base. */
const IMAGE_COMMANDS = read('Containerfile').match(/(?<= )(\/usr)?\/bin\/\w+(?= )/g) ?? [];
const OLD_BACKUPS = [1, 2, 3, 4, 5, 6, 7].map((day) => `2020010${day}T031700Z`);
const admin = parseAllDocuments(read('kubernetes/admin.yaml'))[0]?.toJS() as {
  spec: { template: { spec: { containers: [Container, Container] } } };
};
const compose = parse(read('compose/compose.yaml')) as { services: { backup: Container } };
/** Command lines of the followers. A shell expands their variables as Compose and systemd do. */
const FOLLOWERS = {
  Kubernetes: admin.spec.template.spec.containers[1].command.join(' '),
  Compose: compose.services.backup.command.join(' '),
  systemd: /^ExecStart=(.+)/m.exec(read('systemd/backup.conf'))![1]!.replace('/etc/synod/backup', '$SYNOD_CERTS_DIR'),
};

where(process.platform === 'linux', 'Linux', 'the scheduled backup', () => {
  let place: Place;
  let up: Up;
  let variables: Record<string, string>;
  const inPlace = (...names: string[]): string => path.join(place.folder, ...names);
  const backups = (): string[] => readdirSync(inPlace('files/scheduled')).sort();

  function inPod([program = '', ...args]: readonly string[], changed = {}, input?: Buffer): Promise<Finished> {
    return finished(program, args, {
      cwd: inPlace('files'),
      env: { ...variables, ...changed },
      ...(input && { input }),
    });
  }

  beforeAll(async () => {
    place = await Place.find();
    up = place.up(['--single', '--secure']);
    const { certsDir = '' } = await up.ready();
    for (const line of ['user add backup --role root --no-password', 'certs add user backup'])
      expect(await place.synod([...line.split(' '), '--certs-dir', certsDir])).toMatchObject({ code: 0 });
    for (const file of ['ca.pem', 'users/backup.pem', 'users/backup.key', 'users/root.pem', 'users/root.key'])
      cpSync(path.join(certsDir, file), inPlace('certs', file));
    for (const folder of ['bin', 'files']) mkdirSync(inPlace(folder));
    for (const program of IMAGE_COMMANDS) symlinkSync(program, inPlace('bin', path.basename(program)));
    const launcher = `#!/bin/sh\nexec '${process.execPath}' '${builtProgram('cli')}' "$@"\n`;
    writeFileSync(inPlace('bin/synod'), launcher, { mode: 0o755 });
    variables = {
      ...Object.fromEntries(env.map(({ name, value }) => [name, value])),
      PATH: inPlace('bin'),
      SYNOD_CERTS_DIR: inPlace('certs'),
      SYNOD_ENDPOINTS: place.endpoint,
    };
    expect(await inPod(['synod', 'kv', 'put', 'kept', 'yes'])).toMatchObject({ code: 0 });
    for (const name of [...OLD_BACKUPS, '20200108T031700Z.partial', 'before-upgrade'])
      mkdirSync(inPlace('files/scheduled', name), { recursive: true });
  });
  afterAll(async () => {
    up.kill('SIGTERM');
    await up.ended();
    await eventually('the cluster to end', () => place.processes().length === 0);
    await place.remove();
  });

  it.each([{ SYNOD_CERTS_DIR: '/dev/null' }, { KEEP: '0' }, { KEEP: 'week' }])(
    'fails with %j, and removes no backup',
    async (changed) => {
      expect((await inPod(command, changed)).code).toBeGreaterThan(0);
      expect(backups()).toEqual(expect.arrayContaining(OLD_BACKUPS));
    },
  );

  it('saves the cluster, and removes the oldest backup and the remains of an interrupted one', async () => {
    mkdirSync(inPlace('files/scheduled/20200109T031700Z.partial'));
    expect(await inPod(command)).toMatchObject({ code: 0, err: '' });
    expect(backups()).toEqual([...OLD_BACKUPS.slice(1), expect.stringMatching(/^\d{8}T\d{6}Z$/), 'before-upgrade']);
  });

  it.each(Object.entries(FOLLOWERS))('runs beside the follower of %s', async (name, line) => {
    const follower = new LoggedProcess(name, {
      interpreter: '/bin/sh',
      program: '-c',
      flags: [`exec ${line}`],
      folder: inPlace('files'),
      env: { ...variables, BACKUP_PLACE: name, BACKUP_FLAGS: '--keep 7d' },
    });
    await follower.logged('is current').finally(() => follower.end('SIGTERM'));
    expect([await follower.ended(), follower.log]).toEqual([0, expect.stringContaining('coordination keys and users')]);
  });

  it('leaves the pod and enters it again through tar', async () => {
    const name = backups().at(-2) ?? '';
    const { out } = await inPod(['tar', '-c', '-C', 'scheduled', name]);
    expect(await inPod(['tar', '-x'], {}, out)).toMatchObject({ code: 0 });
    expect((await inPod(['synod', 'backup', 'verify', name])).output).toMatch(
      /^The backup is intact: 1 key .* with its coordination keys and users/,
    );
  });
});
