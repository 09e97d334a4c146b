import { whereInstalled } from '@synod/harness';
import { Etcdctl } from './etcdctl';
import { leaderChanged } from './etcdctl-groups';
import { TestCluster } from './test-cluster';
import { TlsCluster } from './testing/tls-cluster';

/** Time limit for one run of `etcdctl check datascale`. Its 10,000 puts are slow on a busy machine. */
const CHECK_MS_MAX = 300_000;
/** Maximum number of attempts to run `etcdctl check datascale`. A leader change aborts the command, even against a real etcd cluster. */
const RUNS_MAX = 3;
const KEYS = '/etcdctl-check-datascale/';

let cluster: TestCluster;

/** Runs `etcdctl check datascale`, which writes a small load and reports the memory use. */
async function checkDataScale(etcdctl: Etcdctl, endpoint: string): Promise<void> {
  for (let run = 1; ; run++) {
    const { output } = await etcdctl.at(endpoint).run(['check', 'datascale'], { withinMs: CHECK_MS_MAX });
    if (leaderChanged(output) && run < RUNS_MAX) {
      // The check needs an empty range of keys.
      await etcdctl.persist('del', '--prefix', KEYS);
      continue;
    }
    expect(output).toMatch(/Approximate system memory used : [\d.]+ MB/);
    expect(await etcdctl.text('get', '--prefix', KEYS)).toBe('');
    return;
  }
}

whereInstalled('etcdctl', 'etcdctl check datascale', () => {
  afterEach(() => cluster.destroy());

  it(
    'measures the memory use of a small load',
    async () => {
      cluster = await TestCluster.start(3);
      const { endpoints } = cluster;
      await checkDataScale(new Etcdctl(() => endpoints), endpoints[0] ?? '');
    },
    RUNS_MAX * CHECK_MS_MAX,
  );

  it(
    'measures the memory use of a small load over TLS',
    async () => {
      const secured = await TlsCluster.start();
      const { ca, client, urls } = secured;
      cluster = secured.cluster;
      // When etcdctl reads the metrics page, it trusts only the certificate authorities of the operating system. So disable its certificate
      // check.
      const flags = ['--cacert', ca, '--cert', client.cert, '--key', client.key, '--insecure-skip-tls-verify'];
      await checkDataScale(new Etcdctl(() => urls, flags), urls[0] ?? '');
    },
    RUNS_MAX * CHECK_MS_MAX,
  );
});
