import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { builtProgram, finished, LoggedProcess, whereInstalled } from '@synod/harness';
import { parse } from 'yaml';

/** Address of the control plane (RFC 5737). It exists only in the network namespace of the test. */
const ADDRESS = '192.0.2.10';

interface Probe {
  readonly httpGet: { readonly host: string; readonly port: number | string; readonly path: string };
}

type Container = Readonly<Record<'livenessProbe' | 'readinessProbe' | 'startupProbe', Probe>> & {
  readonly command: readonly string[];
  readonly ports?: readonly { readonly name: string; readonly containerPort: number }[];
};

// kubeadm fixes the ports of etcd, so everything runs in a network namespace. Nothing can leave it either.
whereInstalled(
  ['kubeadm', 'unshare', 'nsenter', 'ip', 'curl'],
  'the manifest of "kubeadm init phase etcd local"',
  () => {
    let folder: string;
    let namespace: LoggedProcess;
    let member: LoggedProcess | undefined;
    const entering = (): string[] => [`--target=${namespace.pid}`, '--user', '--net', '--preserve-credentials'];

    async function inside(...command: string[]): Promise<string> {
      const { code, out, output } = await finished('nsenter', [...entering(), ...command], { env: { HOME: folder } });
      if (code !== 0) throw new Error(`${command.join(' ')}: ${output}`);
      return out.toString();
    }

    beforeAll(async () => {
      folder = mkdtempSync(path.join(tmpdir(), 'synod-kubeadm-'));
      const script = `ip link set lo up && ip address add ${ADDRESS}/32 dev lo && echo up && exec sleep 600`;
      namespace = new LoggedProcess('namespace', {
        interpreter: 'unshare',
        program: '-rn',
        flags: ['sh', '-c', script],
      });
      await namespace.logged('up');
    });
    afterAll(async () => {
      await Promise.all([member?.end('SIGKILL'), namespace.end('SIGKILL')]);
      rmSync(folder, { recursive: true, force: true });
    });

    /** Lets kubeadm write certificates and the manifest of etcd, and returns the container of the manifest. */
    async function writeManifest(): Promise<Container> {
      const version = (await inside('kubeadm', 'version', '-o', 'short')).trim().replace(/[-+].*/, '');
      const apiVersion = 'kubeadm.k8s.io/v1beta4';
      const documents = [
        {
          apiVersion,
          kind: 'InitConfiguration',
          localAPIEndpoint: { advertiseAddress: ADDRESS },
          nodeRegistration: { name: 'control-1', criSocket: 'unix:///none.sock' },
        },
        {
          apiVersion,
          kind: 'ClusterConfiguration',
          kubernetesVersion: version,
          certificatesDir: `${folder}/pki`,
          etcd: { local: { dataDir: `${folder}/etcd` } },
        },
      ];
      const config = path.join(folder, 'kubeadm.yaml');
      writeFileSync(config, documents.map((each) => JSON.stringify(each)).join('\n---\n'));
      const phase = ['kubeadm', 'init', 'phase'];
      for (const name of ['ca', 'server', 'peer', 'healthcheck-client'])
        await inside(...phase, 'certs', `etcd-${name}`, '--config', config);
      // A dry run writes the manifest to this folder instead of /etc/kubernetes.
      await inside(
        'env',
        `KUBEADM_INIT_DRYRUN_DIR=${folder}`,
        ...phase,
        'etcd',
        'local',
        '--dry-run',
        '--config',
        config,
      );
      const [written = ''] = (await inside('find', folder, '-name', 'etcd.yaml')).split('\n');
      return (parse(readFileSync(written, 'utf8')) as { spec: { containers: [Container] } }).spec.containers[0];
    }

    it('starts a member unchanged, which passes all probes and serves a client', async () => {
      const { command, ports = [], startupProbe, readinessProbe, livenessProbe } = await writeManifest();
      const [, ...flags] = command;
      const [program = '', ...rest] = [...entering(), process.execPath, builtProgram('consensus'), ...flags];
      member = new LoggedProcess('member', { interpreter: 'nsenter', program, flags: rest, folder });
      await member.logged('"message":"ready"');
      expect(member.log).not.toContain('ignored');

      const curl = (...args: string[]): Promise<string> => inside('curl', '-q', '--noproxy', '*', '-fsS', ...args);
      for (const { httpGet } of [startupProbe, readinessProbe, livenessProbe]) {
        const port = ports.find(({ name }) => name === httpGet.port)?.containerPort ?? httpGet.port;
        expect(await curl(`http://${httpGet.host}:${port}${httpGet.path}`)).toBe('ok\n');
      }
      const pki = `${folder}/pki/etcd`;
      const put = ['--cacert', `${pki}/ca.crt`, '-d', '{"key":"aw=="}', `https://${ADDRESS}:2379/v3/kv/put`];
      await expect(curl(...put)).rejects.toThrow();
      const identity = ['--cert', `${pki}/healthcheck-client.crt`, '--key', `${pki}/healthcheck-client.key`];
      expect(await curl(...identity, ...put)).toContain('"revision":"2"');
    });
  },
);
