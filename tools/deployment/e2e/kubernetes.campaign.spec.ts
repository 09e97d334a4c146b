// A real kube-apiserver that keeps its state in three consensus members: npm run campaign -- kubernetes
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { eventually, finished, synod, where, whereInstalled, WORKSPACE } from '@synod/harness';
import { TestCluster, type TestMember } from '../../../apps/consensus/e2e/test-cluster';
import { ApiServer, type KubeObject } from './api-server';

/** Number of killed leaders. A member is without a leader for only milliseconds, so few of the watches that move meet that state. */
const KILLS = 20;
/** Number of acknowledged objects of each kind between two faults. */
const WRITES = 20;
/** The server's cache serves the watches of config maps. A watch of secrets goes to a member. */
const ROUTES = ['configmaps', 'secrets'].map((kind) => `/api/v1/namespaces/default/${kind}`);

let cluster: TestCluster;
let server: ApiServer;

function leader(): Promise<TestMember> {
  return eventually('a leader', async () => {
    for (const member of cluster.members) {
      const metrics = await (await fetch(`http://127.0.0.1:${member.ports.http}/metrics`)).text();
      if (/^etcd_server_is_leader(\{.*\})? 1$/m.test(metrics)) return member;
    }
    return undefined;
  });
}

/** Creates objects one after another. A failed request may have taken effect, so its name is not used again. */
class Writer {
  readonly acknowledged: string[] = [];
  private isStopped = false;
  private readonly done: Promise<void>;

  constructor(readonly route: string) {
    this.done = this.write();
  }

  async writesMore(): Promise<void> {
    const wanted = this.acknowledged.length + WRITES;
    await eventually(`more objects in ${this.route}`, () => this.acknowledged.length >= wanted);
  }

  stop(): Promise<void> {
    this.isStopped = true;
    return this.done;
  }

  private async write(): Promise<void> {
    for (let count = 0; !this.isStopped; count++) {
      const name = `object-${count}`;
      if ((await server.call('POST', this.route, { metadata: { name } })).status === 201) this.acknowledged.push(name);
    }
  }
}

async function killLeaders(writers: readonly Writer[]): Promise<void> {
  const progress = () => Promise.all(writers.map((writer) => writer.writesMore()));
  for (let kills = 0; kills < KILLS; kills++) {
    await progress();
    const victim = await leader();
    await victim.kill('SIGKILL');
    await progress();
    victim.start();
    await victim.ready();
  }
  await progress();
}

/** Copies the manifests, with new certificates. Returns the folder. */
async function manifests(): Promise<string> {
  const folder = path.join(cluster.folder, 'manifests');
  const filter = (file: string): boolean => path.basename(file) !== 'certs';
  cpSync(path.join(WORKSPACE, 'deploy/kubernetes'), folder, { recursive: true, filter });
  const flags = ['--certs-dir', path.join(folder, 'certs'), '--hosts', '{node}.nodes.synod.svc'];
  expect(await synod(['certs', 'create', ...flags])).toMatchObject({ code: 0 });
  return folder;
}

function edit(file: string, before: string, after: string): void {
  const text = readFileSync(file, 'utf8');
  expect(text).toContain(before);
  writeFileSync(file, text.replace(before, after));
}

whereInstalled('kube-apiserver', 'kube-apiserver on three members', () => {
  beforeAll(async () => {
    cluster = await TestCluster.start(3);
    const members = cluster.endpoints.map((address) => `http://${address}`).join(',');
    const flags = [`--etcd-servers=${members}`, '--watch-cache-sizes=secrets#0'];
    server = await ApiServer.start(path.join(cluster.folder, 'kubernetes'), flags);
  });
  afterAll(async () => {
    await server?.stop();
    await cluster?.destroy();
  });

  it(`watches stay open and miss nothing, and no acknowledged object is lost, while ${KILLS} leaders are killed`, async () => {
    const watches = await Promise.all(ROUTES.map((route) => server.watch(route)));
    const writers = ROUTES.map((route) => new Writer(route));
    await killLeaders(writers).finally(() => Promise.all(writers.map((writer) => writer.stop())));

    // The server's own watches, one for each kind of object, report their end only in the log.
    expect(server.log.split('\n').filter((line) => /watch chan error|Terminating all watchers/.test(line))).toEqual([]);
    const versionOf = ({ metadata }: KubeObject): number => Number(metadata.resourceVersion);
    for (const [index, { route, acknowledged }] of writers.entries()) {
      const watch = watches[index]!;
      const stored = (await server.list(route)).items.sort((one, other) => versionOf(one) - versionOf(other));
      const names = stored.map(({ metadata }) => metadata.name);
      expect(names).toEqual(expect.arrayContaining(acknowledged));
      await eventually('the last event', () => !watch.isOpen || watch.events.length >= stored.length);
      expect(watch.isOpen).toBe(true);
      expect(watch.events.map(({ type, object }) => `${type} ${object.metadata.name} ${versionOf(object)}`)).toEqual(
        stored.map((object) => `ADDED ${object.metadata.name} ${versionOf(object)}`),
      );
    }
    await server.ready();
  });

  whereInstalled('kubectl', 'the manifests', () => {
    let folder: string;
    // The server warns about the template of a pod that the namespace's Pod Security Standard would refuse.
    const apply = () => server.kubectl('apply', '--kustomize', folder, '--validate=strict', '--warnings-as-errors');

    beforeAll(async () => void (folder = await manifests()));

    it('are accepted without a warning', async () => {
      const { code, err, output } = await apply();
      expect({ code, err }).toEqual({ code: 0, err: '' });
      expect(output).toContain('cronjob.batch/backup created');
    });

    it('give masters, workers and the admin pod one folder with the component job-folder', async () => {
      edit(path.join(folder, 'kustomization.yaml'), '# components:', 'components:');
      expect(await apply()).toMatchObject({ code: 0, err: '' });
      const mounts = `{range .items[*]}{.metadata.name} {..volumeMounts[?(@.name=="jobs")].mountPath}{"\\n"}{end}`;
      const { output } = await server.kubectl('get', '-n', 'synod', 'deploy,sts', `--output=jsonpath=${mounts}`);
      expect(output.match(/^\S+(?= \/srv\/jobs$)/gm)).toEqual(['admin', 'mapreduce-master', 'mapreduce-worker']);
    });

    it.each([
      ['an unknown field', 'backoffLimit', 'backoffLimits', 'unknown field'],
      [
        'a pod with too many rights',
        'allowPrivilegeEscalation: false',
        'allowPrivilegeEscalation: true',
        'PodSecurity',
      ],
    ])('are refused with %s', async (_, right, wrong, reason) => {
      const file = path.join(folder, 'backup.yaml');
      edit(file, right, wrong);
      const refused = await apply().finally(() => edit(file, wrong, right));
      expect(refused).toMatchObject({ code: 1, err: expect.stringContaining(reason) as string });
    });
  });
});

where(
  spawnSync('unshare', ['--map-root-user', 'ldd', '/bin/tar']).status === 0,
  'user namespaces and ldd',
  "the image's step that copies commands",
  () => {
    it('gives each command its libraries', async () => {
      const root = mkdtempSync(path.join(tmpdir(), 'synod-image-'));
      try {
        const image = readFileSync(path.join(WORKSPACE, 'deploy/Containerfile'), 'utf8');
        const [, step = ''] = /^RUN (mkdir -p bin .*?[^\\])$/ms.exec(image) ?? [];
        mkdirSync(path.join(root, 'usr/local/bin'), { recursive: true });
        expect(await finished('sh', ['-c', step], { cwd: root })).toMatchObject({ code: 0 });
        const script = `PATH=/usr/bin:/bin; cd /tmp; mkdir a; date >a/f; tar -c a >a.tar; mv a b; tar -xmf a.tar; rm -r b a.tar
          env test -d a; cp a/f g; ls . a`;
        const ran = await finished('unshare', ['--map-root-user', `--root=${root}`, '/bin/sh', '-ec', script]);
        expect(ran.output).toBe('.:\na\ng\n\na:\nf\n');
      } finally {
        rmSync(root, { recursive: true });
      }
    });
  },
);
