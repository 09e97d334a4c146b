import { X509Certificate } from 'node:crypto';
import { copyFileSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { serviceDefinition } from '@synod/messages';
import { eventually, freePorts, LoggedProcess, whereInstalled } from '@synod/harness';
import { GrpcChannels, statusOf, TlsMaterial } from '@synod/rpc';
import { silentLog } from '@synod/runtime';
import { TestAuthority } from '@synod/test-authority';
import { callerOver, leaderAmong, retryDuringElections } from './caller';
import { Etcdctl } from './etcdctl';
import { TestCluster, type TestMember } from './test-cluster';

const KV = serviceDefinition('etcdserverpb.KV');
const LEASE = serviceDefinition('etcdserverpb.Lease');
const CLUSTER = serviceDefinition('etcdserverpb.Cluster');
const MAINTENANCE = serviceDefinition('etcdserverpb.Maintenance');
const channels = new GrpcChannels();
const COMPACTED = 'etcdserver: mvcc: required revision has been compacted';
/** Python program that prints the messages it receives on a Unix datagram socket. Node.js does not support such sockets. */
const RECEIVE_DATAGRAMS = `
import socket, sys
server = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
server.bind(sys.argv[1])
print('listening', flush=True)
while True: print(server.recv(4096).decode(), flush=True)
`;
const bytes = (text: string): Buffer => Buffer.from(text);

afterAll(() => channels.close());

const peerUrl = ({ ports }: TestMember): string => `http://127.0.0.1:${ports.peer}`;
const clientUrl = ({ address }: TestMember): string => `http://${address}`;

/** Returns the command-line flags of etcd for one member. */
function etcdFlags(member: TestMember, initialCluster: string): string[] {
  return [
    ...['--name', member.id, '--data-dir', member.folder],
    ...['--initial-advertise-peer-urls', peerUrl(member), '--listen-peer-urls', peerUrl(member)],
    ...['--listen-client-urls', clientUrl(member), '--advertise-client-urls', clientUrl(member)],
    ...['--initial-cluster-token', 'etcd-cluster-1', '--initial-cluster', initialCluster],
    ...['--initial-cluster-state', 'new'],
  ];
}

function variables(flags: readonly string[]): Record<string, string> {
  const pairs = flags.flatMap((flag, index) => (index % 2 === 0 ? [[flag, flags[index + 1] ?? ''] as const] : []));
  return Object.fromEntries(
    pairs.map(([flag, value]) => [`ETCD_${flag.slice(2).replaceAll('-', '_').toUpperCase()}`, value]),
  );
}

async function get(url: string): Promise<{ status: number; body: string }> {
  const response = await fetch(url);
  return { status: response.status, body: await response.text() };
}

/**
 * Reads a metric from a metrics page.
 * @returns the value for the given labels, or 0 if the metric does not exist
 */
async function figure(base: string, name: string, labels: string): Promise<number> {
  const lines = (await get(`${base}/metrics`)).body.split('\n');
  const line = lines.find((each) => each.startsWith(`${name}{`) && each.includes(labels));
  return Number(line?.split(' ').at(-1) ?? 0);
}

describe("three members started with etcd's flags alone", () => {
  let cluster: TestCluster;
  let metrics: number;

  beforeAll(async () => {
    cluster = await TestCluster.plan(3);
    [metrics = 0] = await freePorts(1);
    const [first, second, third] = cluster.members;
    if (first === undefined || second === undefined || third === undefined) throw new Error('three were planned');
    const listed = [first, second, third].map((member) => `${member.id}=${peerUrl(member)}`);
    const acting = [
      '--election-timeout=4000',
      '--heartbeat-interval=10',
      '--strict-reconfig-check=false',
      '--max-txn-ops=3',
      '--max-request-bytes=4194304',
    ];
    const everywhere = ['--auto-compaction-mode', 'periodic', '--auto-compaction-retention', '1s'];
    const flagsOf = (member: TestMember, among: readonly string[]): string[] => [
      ...etcdFlags(member, among.join()),
      ...everywhere,
    ];
    first.run([...flagsOf(first, listed), ...acting, '--listen-metrics-urls', `http://127.0.0.1:${metrics}`]);
    second.run([...flagsOf(second, listed), '--log-level', 'debug']);
    // Configure the third member by environment variables, as in a container. Its list of members has another order than the lists of the
    // others.
    third.run([], { ...variables(flagsOf(third, [...listed].reverse())), ETCD_PORT: 'tcp://10.0.0.1:2379' });
    await cluster.ready();
  });
  afterAll(() => cluster.destroy());

  it('form one cluster, with the configured names and URLs', async () => {
    const list = () =>
      retryDuringElections(() =>
        channels.callUnary(cluster.endpoints[1] ?? '', CLUSTER.MemberList, {}, { deadlineMs: 9_000 }),
      );
    // A member may be ready before the cluster knows its client URLs.
    const members = await eventually('the URLs of all clients', async () => {
      const { members } = await list();
      return members.every(({ clientURLs }) => clientURLs.length > 0) && members;
    });
    expect(members.map(({ name, peerURLs, clientURLs }) => [name, ...peerURLs, ...clientURLs])).toEqual(
      cluster.members.map((member) => [member.id, peerUrl(member), clientUrl(member)]),
    );
    expect(cluster.members[2]?.log).toContain('ETCD_PORT is not a setting of consensus; ignored');
  });

  it('log once that they are ready, and at which URL', () => {
    for (const member of cluster.members) {
      expect(member.log.match(/"message":"ready"/g)).toHaveLength(1);
      expect(member.log).toContain(`"clients":"${clientUrl(member)}"`);
    }
  });

  it('apply the configured timeouts and limits', async () => {
    const [first = '', second = ''] = cluster.endpoints;
    const puts = (count: number) => ({
      success: Array.from({ length: count }, (_, i) => ({ requestPut: { key: bytes(`k${i}`), value: bytes('v') } })),
    });
    const txn = (address: string, count: number): Promise<unknown> =>
      retryDuringElections(() => channels.callUnary(address, KV.Txn, puts(count), { deadlineMs: 9_000 }));
    await txn(first, 3);
    await txn(second, 4);
    expect(await txn(first, 4).catch(statusOf)).toMatchObject({
      details: 'etcdserver: too many operations in txn request',
    });
    const put = (address: string, size: number): Promise<unknown> =>
      retryDuringElections(() =>
        channels.callUnary(address, KV.Put, { key: bytes('big'), value: Buffer.alloc(size) }, { deadlineMs: 20_000 }),
      );
    await put(first, 1_700_000);
    expect(await put(second, 1_700_000).catch(statusOf)).toMatchObject({ details: 'etcdserver: request is too large' });
    // The shortest lease lasts 1.5 election timeouts. A shorter lease could expire during an election.
    const grant = (address: string) =>
      retryDuringElections(() => channels.callUnary(address, LEASE.LeaseGrant, { TTL: 1 }, { deadlineMs: 9_000 }));
    expect([(await grant(first)).TTL, (await grant(second)).TTL]).toEqual(['6', '2']);
  });

  it('serve health, version and metrics over HTTP', async () => {
    const [first, second] = cluster.members;
    for (const base of [`http://127.0.0.1:${metrics}`, `http://${second?.address}`]) {
      expect(await get(`${base}/health`)).toEqual({ status: 200, body: '{"health":"true","reason":""}' });
      expect(await get(`${base}/version`)).toEqual({
        status: 200,
        body: '{"etcdserver":"3.6.0","etcdcluster":"3.6.0","storage":"3.6.0"}',
      });
      expect((await get(`${base}/metrics`)).body).toContain('synod_coordination_revision');
    }
    expect(first?.log).toContain(`"http":"http://127.0.0.1:${metrics}"`);
  });

  it('count the bytes that they exchange, by the id of the other member', async () => {
    const bases = [`http://127.0.0.1:${metrics}`, `http://${cluster.members[1]?.address}`] as const;
    const ids = await Promise.all(
      bases.map(async (base) => /server_id="(\w+)"/.exec((await get(`${base}/metrics`)).body)?.[1] ?? ''),
    );
    // The other member receives all bytes soon after this member has sent them.
    const sent = await figure(bases[0], 'etcd_network_peer_sent_bytes_total', `To="${ids[1]}"`);
    expect(sent).toBeGreaterThan(1_000);
    const received = (): Promise<number> =>
      figure(bases[1], 'etcd_network_peer_received_bytes_total', `From="${ids[0]}"`);
    await eventually('the sent bytes to arrive', async () => (await received()) >= sent);
    expect(await figure(bases[0], 'etcd_network_peer_sent_bytes_total', `To="${ids[0]}"`)).toBe(0);
  });

  it('apply the configured log level', async () => {
    const [first, second] = cluster.members;
    const refused = (member: TestMember | undefined) =>
      channels.callUnary(member?.address ?? '', KV.Range, {}, { deadlineMs: 9_000 }).catch(() => undefined);
    await Promise.all([refused(first), refused(second)]);
    expect(await second?.logged('"message":"a call failed"')).toContain('"level":"debug"');
    expect(first?.log).not.toContain('"level":"debug"');
  });

  it('apply the configured heartbeat interval', async () => {
    const bases = [`http://127.0.0.1:${metrics}`, `http://${cluster.members[1]?.address}`];
    const sent = (): Promise<number[]> =>
      Promise.all(bases.map((base) => figure(base, 'synod_stream_messages_total', 'Exchange",direction="sent"')));
    // One member sends heartbeats every 10 ms, the other every 100 ms. Count until the slower member has sent five heartbeats, because a
    // busy machine may delay the faster member.
    const ratio = async (before: readonly number[]): Promise<number> =>
      eventually('five heartbeats', async () => {
        const [often = 0, usual = 0] = (await sent()).map((count, index) => count - (before[index] ?? 0));
        return usual >= 5 && often / usual;
      });
    await eventually('more than three times as many heartbeats', async () => (await ratio(await sent())) > 3);
  });

  it('compact old history by themselves, as configured', async () => {
    const [address = ''] = cluster.endpoints;
    const put = () =>
      retryDuringElections(() => channels.callUnary(address, KV.Put, { key: bytes('old') }, { deadlineMs: 9_000 }));
    /**
     * Counts the keys at a revision.
     * @returns the count, or the error message
     */
    const countAt = async (revision: string): Promise<string> => {
      const range = { key: bytes('old'), revision };
      const read = () => channels.callUnary(address, KV.Range, range, { deadlineMs: 9_000 });
      return retryDuringElections(read).then(
        ({ count }) => count,
        (error: unknown) => statusOf(error)?.details ?? String(error),
      );
    };
    // On a busy machine, a revision may be compacted before the test first reads it. In that case, try a newer revision.
    const old = await eventually('an old revision that can be read', async () => {
      const revision = (await put()).header?.revision ?? '';
      await put();
      const count = await countAt(revision);
      if (count === COMPACTED) return undefined;
      expect(count).toBe('1');
      return revision;
    });
    await eventually('an old revision to be gone', async () => (await countAt(old)) === COMPACTED);
  });

  whereInstalled('etcdctl', "etcdctl against members started with etcd's flags", () => {
    it('is answered', async () => {
      const etcdctl = new Etcdctl(() => cluster.members.map(clientUrl));
      expect(await etcdctl.persist('put', 'a', '1')).toBe('OK\n');
      expect(await etcdctl.persist('get', 'a')).toBe('a\n1\n');
      expect((await etcdctl.output('member', 'list')).match(/, started, n\d, /g)).toHaveLength(3);
      expect((await etcdctl.output('endpoint', 'health', '--cluster')).match(/is healthy/g)).toHaveLength(3);
      expect((await etcdctl.output('endpoint', 'status', '--cluster')).match(/^http:/gm)).toHaveLength(3);
    });
  });

  // Keep this test at the end: it leaves the cluster without a majority.
  it('accept a new voter while a member is down only if they are configured so', async () => {
    const [lax, strict, down] = cluster.members as [TestMember, TestMember, TestMember];
    const call = callerOver(channels);
    const idOf = async (member: TestMember) => (await call(member, MAINTENANCE.Status, {})).header?.memberId ?? '';
    const lead = async (member: TestMember): Promise<void> => {
      const targetID = await idOf(member);
      await eventually(`${member.id} to lead`, async () => {
        const leading = await leaderAmong(call, cluster.members);
        if (leading !== member) await call(leading, MAINTENANCE.MoveLeader, { targetID }).catch(() => undefined);
        return leading === member;
      });
    };
    const add = (at: TestMember): Promise<unknown> =>
      call(at, CLUSTER.MemberAdd, { peerURLs: ['http://127.0.0.1:1'] }).then(
        ({ members }) => members.length,
        (error: unknown) => statusOf(error)?.details,
      );
    await lead(strict);
    await down.kill('SIGKILL');
    // Wait longer than one election timeout. After that time, the member `strict` counts the killed member as down.
    await new Promise((resolve) => setTimeout(resolve, 1_500));
    expect(await add(strict)).toBe('etcdserver: unhealthy cluster');
    await lead(lax);
    expect(await add(lax)).toBe(4);
  });
});

describe("three members with etcd's flags for automatic TLS", () => {
  let cluster: TestCluster;

  beforeAll(async () => {
    cluster = await TestCluster.plan(3);
    for (const member of cluster.members) start(member);
    await cluster.ready();
  });
  afterAll(() => cluster.destroy());

  function start(member: TestMember): void {
    const listed = cluster.members.map((each) => `${each.id}=${peerUrl(each)}`).join();
    member.run([
      ...etcdFlags(member, listed).map((each) => each.replaceAll('http:', 'https:')),
      '--auto-tls',
      '--peer-auto-tls',
      '--self-signed-cert-validity=3',
    ]);
  }

  const certificate = ({ folder }: TestMember, port: string): string => path.join(folder, 'fixtures', port, 'cert.pem');

  it('serve clients that trust the certificate in the data folder, and keep it after a restart', async () => {
    const [member] = cluster.members as [TestMember];
    const file = (path: string) => ({ path, name: path });
    const call = async (): Promise<unknown> => {
      const material = new TlsMaterial({ ca: file(certificate(member, 'client')) }, silentLog);
      const secured = new GrpcChannels({}, { material });
      const request = { key: bytes('k'), value: bytes('v') };
      return retryDuringElections(() =>
        secured.callUnary(member.address, KV.Put, request, { deadlineMs: 9_000 }),
      ).finally(() => {
        secured.close();
        material.close();
      });
    };
    await call();
    const files = ['client', 'peer'].map((port) => readFileSync(certificate(member, port), 'utf8'));
    expect(statSync(certificate(member, 'client').replace('cert', 'key')).mode & 0o777).toBe(0o600);
    await member.kill('SIGTERM');
    start(member);
    await member.ready();
    await call();
    expect(['client', 'peer'].map((port) => readFileSync(certificate(member, port), 'utf8'))).toEqual(files);
  });

  it('replace an expired certificate at the next start', async () => {
    const [, member] = cluster.members as [TestMember, TestMember];
    await member.kill('SIGTERM');
    const file = certificate(member, 'client');
    const authority = await TestAuthority.create('old');
    const expired = await authority.issue(cluster.folder, 'expired', { validForMs: 0 });
    copyFileSync(expired.cert, file);
    start(member);
    await member.ready();
    const { subject, validTo } = new X509Certificate(readFileSync(file));
    const years = Math.round((Date.parse(validTo) - Date.now()) / (365 * 24 * 3_600_000));
    expect([subject, years]).toEqual(['CN=synod', 3]);
  });
});

describe('a start', () => {
  it('without any flag except ports uses the folder NAME.etcd, and rejects the data of an etcd there', async () => {
    const cluster = await TestCluster.plan(1);
    const [member] = cluster.members;
    if (member === undefined) throw new Error('one was planned');
    const flags = ['--name=solo', `--listen-client-urls=${clientUrl(member)}`, `--listen-peer-urls=${peerUrl(member)}`];
    mkdirSync(path.join(cluster.folder, 'solo.etcd/member'), { recursive: true });
    member.run(flags);
    expect(await member.ended()).toBe(1);
    expect(member.log).toMatch(/^error: .*solo\.etcd holds files \(member …\) but no VERSION: it is not a data folder/);
    await cluster.destroy();
  });

  it("with etcd's flags for the log writes to the given file, with etcd's fields", async () => {
    const cluster = await TestCluster.plan(1);
    const [member] = cluster.members as [TestMember];
    const file = path.join(cluster.folder, 'etcd.log');
    member.run([...etcdFlags(member, `n1=${peerUrl(member)}`), '--logger=zap', '--log-outputs', file]);
    await eventually('the line "ready"', () =>
      Promise.resolve(existsSync(file) && /"msg":"ready"/.test(readFileSync(file, 'utf8'))),
    );
    expect(member.log).toBe('');
    await cluster.destroy();
  });

  whereInstalled('systemd-notify', 'a start under systemd', () => {
    whereInstalled('python3', 'with a socket in place of systemd', () => {
      it('reports when the member is ready, and when it stops', async () => {
        const cluster = await TestCluster.plan(1);
        const [member] = cluster.members as [TestMember];
        const [socket, script] = ['notify', 'receive.py'].map((name) => path.join(cluster.folder, name)) as [
          string,
          string,
        ];
        writeFileSync(script, RECEIVE_DATAGRAMS);
        const received = new LoggedProcess('systemd', {
          interpreter: 'python3',
          program: script,
          flags: [socket],
          folder: cluster.folder,
        });
        await received.logged('listening');
        member.run(etcdFlags(member, `n1=${peerUrl(member)}`), { NOTIFY_SOCKET: socket });
        await member.ready();
        await received.logged('READY=1');
        expect(received.log).not.toContain('STOPPING=1');
        await member.kill('SIGTERM');
        await received.logged('STOPPING=1');
        await received.end('SIGKILL');
        await cluster.destroy();
      });
    });
  });

  it('with another cluster token does not join this cluster', async () => {
    const cluster = await TestCluster.plan(3);
    const listed = cluster.members.map((member) => `${member.id}=${peerUrl(member)}`).join();
    cluster.members.forEach((member, index) =>
      member.run([
        ...etcdFlags(member, listed).map((flag) => (index === 2 && flag === 'etcd-cluster-1' ? 'other' : flag)),
      ]),
    );
    const [first, , third] = cluster.members;
    await first?.logged('an initial member has another --initial-cluster-token');
    await third?.logged('an initial member has another --initial-cluster-token');
    for (const { log } of cluster.members) expect(log).not.toContain('the cluster is bootstrapped');
    await cluster.destroy();
  });
});
