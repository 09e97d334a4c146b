// Follows docs/operate/deployment.md and the READMEs in deploy/ as they are written. deploy/README.md says what the test leaves out.
import { statSync } from 'node:fs';
import { eventually, whereInstalled } from '@synod/harness';
import { block } from './guide';
import { HANG_MS, Lab, type Terminal } from './lab';

jest.setTimeout(HANG_MS);

/** Time limit for a cluster to notice a change. It is generous, because it only has to catch a hang. */
const NOTICE_MS = 10 * 60_000;
const LAB = 'tools/deployment/e2e/lab';

interface Report {
  readonly nodes: { readonly known: number; readonly answering: number };
  readonly findings: readonly { readonly severity: string; readonly what: string }[];
  readonly backups: readonly { readonly host: string; readonly momentMs?: number }[];
  readonly facts: {
    readonly nodes: readonly {
      readonly nodeId: string;
      readonly metrics?: readonly { name: string; value: number }[];
    }[];
  };
}

let lab: Lab;
let terminal: Terminal;

/** Waits until the doctor's report meets a condition. */
async function doctorFinds(what: string, holds: (report: Report) => boolean): Promise<void> {
  let last = '';
  const look = async (): Promise<boolean> => {
    // The pause leaves the processor to the cluster.
    const { out, err } = await terminal.attempt(`${last === '' ? '' : 'sleep 3; '}synod doctor --report -`);
    last = err + out.toString().slice(0, 4_000);
    return out.length > 0 && holds(JSON.parse(out.toString()) as Report);
  };
  await eventually(what, look, NOTICE_MS).catch((error: Error) => {
    throw new Error(`${error.message}; the doctor said: ${last}`);
  });
}

function becomesHealthy(): Promise<void> {
  return doctorFinds(
    'a healthy cluster',
    ({ nodes, findings }) => nodes.answering === 15 && findings.every(({ severity }) => severity !== 'problem'),
  );
}

function missesOneNodeOfEachService(): Promise<void> {
  return doctorFinds(
    'the loss of a machine',
    ({ findings }) =>
      [/^consensus-\d does not answer/, /^storage-shard-\d does not answer/, /^(\d+) of \1 shards have too few/].every(
        (expected) => findings.some(({ what }) => expected.test(what)),
      ) && !findings.some(({ what }) => what.includes('not ready')),
  );
}

async function writesTransactsAndRunsAJob(): Promise<void> {
  expect(await terminal.run(block('Try the cluster', 1))).toMatch(/\b4\n?$/);
  // The next call must write the keys again to find four words.
  await terminal.run(`printf 'del "poem/1"\\ndel "poem/2"\\ndel "poem/3"\\n' | synod txn`);
}

async function showsTheConsole(url: string): Promise<void> {
  await terminal.run(`export PASSWORD=correct-horse\n${block('Open the console')}`);
  const visit = `node ${LAB}/visit-console.mjs ${url} $(command -v chromium)`;
  expect(await terminal.run(visit)).toContain('All 15 nodes answer');
}

async function renews(heading: string): Promise<void> {
  const earliest = Math.floor(Date.now() / 1_000) + 365 * 86_400;
  await terminal.run(block(heading));
  // On a busy machine, one report may lack the metrics of some nodes.
  const renewed = new Set<string>();
  await doctorFinds('new certificates', ({ facts }) => {
    for (const { nodeId, metrics = [] } of facts.nodes) {
      const expiry = metrics.find(({ name }) => name === 'synod_certificate_expiry_timestamp_seconds');
      if (expiry !== undefined && expiry.value >= earliest) renewed.add(nodeId);
    }
    return renewed.size === 15;
  });
}

/** Waits until a follower has saved a new write, and returns its machine. */
async function backupBecomesCurrent(): Promise<string> {
  const sinceMs = Date.now();
  await terminal.run('synod kv put followed yes');
  let host: string | undefined;
  await doctorFinds('a current backup', ({ backups }) => {
    host = backups.find(({ momentMs = 0 }) => momentMs > sinceMs)?.host;
    return host !== undefined;
  });
  return host!;
}

function threeMachines(): void {
  const unit = 'synod@host.service';

  beforeAll(async () => {
    terminal = lab.terminal();
    await terminal.run(`${LAB}/machines.sh 1 2 3`);
  });
  // Podman copies /etc/hosts into new containers, where these names would hide those of Compose.
  afterAll(() => terminal.run(`sed -i '/^10[.]77[.]/d' /etc/hosts; podman rm --force --time 0 m1 m2 m3`));

  it('the commands lead to a secure cluster that works', async () => {
    await terminal.run(block('Three machines with systemd'));
    await terminal.run(block('Try the cluster'));
    await becomesHealthy();
    await writesTransactsAndRunsAJob();
    expect((await terminal.attempt('SYNOD_CERTS_DIR= synod status')).err).toContain('requires TLS');
    expect(await terminal.run('ssh m1 grep -v ^# /etc/synod/host/config.yaml')).toBe(block('The settings of a unit'));
  });

  it('the console shows the cluster', () => showsTheConsole('https://m2:3380'));

  it('systemd accepts the unit, and rates its exposure below 2 of 10', async () => {
    expect(await terminal.run(`ssh m1 systemd-analyze verify ${unit} 2>&1`)).toBe('');
    expect(await terminal.run(`ssh m1 systemd-analyze security --threshold 19 ${unit}`)).toContain('Overall exposure');
  });

  it('a worker sees a read-only system, and no key but its own', async () => {
    const worker = '$(systemctl show --value --property MainPID synod@worker)';
    const keys = 'runuser -u synod-worker -- find /etc/synod /var/lib/synod /root /tmp -name "*.key" -readable';
    expect((await terminal.attempt(`ssh m1 '${keys}'`)).out.toString()).toBe(
      '/etc/synod/worker/nodes/mapreduce-worker-1.key\n',
    );
    expect(await terminal.run(`ssh m1 'findmnt --noheadings --output OPTIONS --task ${worker} /'`)).toMatch(/^ro,/);
  });

  it('a wrong line stops its unit with the file and the line, and changes no data', async () => {
    const config = '/etc/synod/host/config.yaml';
    const checksums = 'ssh m1 "find /var/lib/synod/host -type f | sort | xargs sha256sum"';
    await terminal.run(`ssh m1 'systemctl stop ${unit} && echo members: many >>${config}'`);
    const before = await terminal.run(checksums);
    await terminal.attempt(`ssh m1 systemctl start ${unit}`);
    await eventually(
      'the failure',
      async () => (await terminal.attempt(`ssh m1 systemctl is-failed ${unit}`)).code === 0,
    );
    expect(await terminal.run(`ssh m1 'journalctl --sync; journalctl --output cat --unit ${unit}'`)).toContain(
      block('The settings of a unit', 1),
    );
    expect(await terminal.run(checksums)).toBe(before);
    await terminal.run(`ssh m1 'sed -i /many/d ${config} && systemctl start ${unit}'`);
  });

  it('one machine keeps a backup current, and another takes over', async () => {
    await terminal.run(block('Back up under systemd'));
    const first = await backupBecomesCurrent();
    await terminal.run(`ssh ${first} systemctl stop synod@backup`);
    const second = await backupBecomesCurrent();
    expect(second).not.toBe(first);
    expect(await terminal.run(`ssh ${second} synod backup verify /mnt/vault/main`)).toContain('intact');
  });

  it('the nodes take renewed certificates', () => renews('Renew the certificates of the machines'));

  it('the cluster works while a machine is off, and heals when the machine boots', async () => {
    await terminal.run('podman kill m1');
    await missesOneNodeOfEachService();
    await writesTransactsAndRunsAJob();
    await terminal.run('podman start m1');
    await becomesHealthy();
  });

  it('a new machine with the old name replaces a lost one', async () => {
    await terminal.run(`podman rm --force --time 0 m3; ${LAB}/machines.sh 3
      scp synod-*.tgz m3:synod.tgz; ssh m3 npm install --global ./synod.tgz
      deploy/machines/install.sh m1,m2,m3`);
    await becomesHealthy();
    await writesTransactsAndRunsAJob();
  });
}

function compose(): void {
  beforeAll(() => {
    terminal = lab.terminal();
  });
  afterAll(() => terminal.run(block('Remove the containers')));

  it('the commands lead to a secure cluster that works', async () => {
    await terminal.run(block('Compose'));
    await terminal.run(block('Try the cluster'));
    await becomesHealthy();
    await writesTransactsAndRunsAJob();
  });

  it('the console shows the cluster', () => showsTheConsole('https://localhost:3380'));

  it('a worker is not root, has a read-only root, and has only the keys of workers', async () => {
    const inWorker = (commands: string) =>
      terminal.attempt(`podman exec synod-mapreduce-worker-1-1 sh -c '${commands}'`);
    expect((await inWorker('node -p "process.getuid()"')).output).toBe('10001\n');
    expect((await inWorker('mkdir /srv/certs/consensus/x')).output).toContain('Read-only file system');
    expect((await inWorker('cd /etc/synod; echo * */*.key')).output).toBe(
      'ca.pem nodes nodes/mapreduce-worker-1.key nodes/mapreduce-worker-2.key nodes/mapreduce-worker-3.key\n',
    );
  });

  it('a job in TypeScript reads and writes files of the shared volume', async () => {
    const job = `import { defineJob } from "synod/jobs";
      export default defineJob({ map: ({ value, emit }) => emit(value as string, 1), reduce: "sum" });`;
    const output = await terminal.run(`docker compose run --rm --no-TTY --entrypoint sh synod -ec '
      echo tide >in.txt; echo "${job.replaceAll('"', '\\"')}" >job.ts
      synod mr run job.ts --input in.txt --output out >&2; read line <out/part-00000; echo $line'`);
    expect(output).toBe('tide 1\n');
  });

  it('a follower keeps a backup current', async () => {
    await backupBecomesCurrent();
    expect(await terminal.run('synod backup verify /srv/backups/followed')).toContain('intact');
  });

  it('the nodes take renewed certificates', () => renews('Renew the certificates of Compose'));

  it('the cluster works without one node of each service, and heals when they return', async () => {
    await terminal.run('docker compose stop --timeout 0 m1 mapreduce-worker-1');
    await missesOneNodeOfEachService();
    await writesTransactsAndRunsAJob();
    await terminal.run('docker compose up --detach');
    await becomesHealthy();
  });
}

function kubernetes(): void {
  const kubectl = (args: string): Promise<string> => terminal.run(`kubectl --namespace synod ${args}`);

  beforeAll(async () => {
    terminal = lab.terminal();
    await terminal.run(`${LAB}/kubernetes.sh`);
  });

  it('the commands lead to a secure cluster that works', async () => {
    await terminal.run(block('Kubernetes'));
    await terminal.run(block('Try the cluster'));
    await becomesHealthy();
    await writesTransactsAndRunsAJob();
  });

  it('a follower keeps a backup current', async () => {
    await backupBecomesCurrent();
    expect(await terminal.run('synod backup verify followed')).toContain('intact');
  });

  it('the nodes take renewed certificates', () => renews('Renew the certificates in Kubernetes'));

  it('the console shows the cluster', async () => {
    await terminal.run(`kubectl port-forward -n synod deployment/console 3380 </dev/null &>/run/forward.log &
      until grep -qs Forwarding /run/forward.log; do sleep 0.2; done`);
    await showsTheConsole('https://localhost:3380');
  });

  it('a rolling update gives all pods new addresses, and keeps the data', async () => {
    await terminal.run('synod kv put kept yes');
    await kubectl('rollout restart statefulset');
    await kubectl('rollout status statefulset');
    await becomesHealthy();
    expect(await terminal.run('synod kv get kept')).toBe('yes');
  });

  it('the cluster works while a Kubernetes node is off, and the budget then refuses an eviction', async () => {
    const placeOfAdmin = await kubectl('get pod -l app.kubernetes.io/component=admin -o jsonpath={..nodeName}');
    const lost = placeOfAdmin === 'k1' ? 'k2' : 'k1';
    await terminal.run(`ip link set ${lost} down; kill -KILL $(cat /run/${lost}.pid)`);
    await missesOneNodeOfEachService();
    await writesTransactsAndRunsAJob();

    await kubectl('wait pdb/consensus --for jsonpath={.status.currentHealthy}=2 --timeout 10m');
    const drain = 'kubectl drain k3 --pod-selector app.kubernetes.io/component=consensus --timeout 3s';
    expect((await terminal.attempt(`${drain} --delete-emptydir-data`)).err).toContain('disruption budget');
  });
}

whereInstalled(
  ['podman', 'docker', 'slirp4netns', 'debootstrap', 'catatonit', 'chromium'],
  'docs/operate/deployment.md',
  () => {
    beforeAll(async () => {
      lab = await Lab.start(`${block('The command line')}${block('The image')}${LAB}/machines.sh --download`);
    });
    afterAll(() => lab.stop());

    it('the lab has no device but loopback, and no default route', async () => {
      expect(await lab.terminal().run('ls /sys/class/net; ip route show default; ip -6 route show default')).toBe(
        'lo\n',
      );
    });

    it('the image adds less than 75 MB to Node.js', async () => {
      const bytes = Number(await lab.terminal().run('podman image inspect --format {{.Size}} synod'));
      expect(bytes - statSync(process.execPath).size).toBeLessThan(75e6);
    });
    whereInstalled('ssh', 'three machines', threeMachines);
    whereInstalled('docker-compose', 'Compose', compose);
    whereInstalled(['kubectl', 'kube-apiserver', 'kubelet', 'containerd', 'coredns'], 'Kubernetes', kubernetes);
  },
);
