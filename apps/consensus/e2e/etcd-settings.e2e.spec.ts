import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { connect as connectHttp2 } from 'node:http2';
import { connect, type ConnectionOptions, createServer, type SecureVersion, type TLSSocket } from 'node:tls';
import { eventually, freePorts } from '@synod/harness';
import { type etcdserverpb, serviceDefinition } from '@synod/messages';
import { GrpcChannels, statusOf, TlsMaterial } from '@synod/rpc';
import { silentLog } from '@synod/runtime';
import { type IssuedFiles, TestAuthority } from '@synod/test-authority';
import { callerOver, retryDuringElections } from './caller';
import { TestCluster, type TestMember } from './test-cluster';

const KV = serviceDefinition('etcdserverpb.KV');
const WATCH = serviceDefinition('etcdserverpb.Watch');
/** First bytes of an HTTP/2 client: the preface and an empty frame SETTINGS. */
const GREETING = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0');
/** Header of a frame PING. */
const PING = Buffer.from('\0\0\x08\x06\0\0\0\0\0');

async function get(port: number, path: string): Promise<{ status: number; body: string }> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`);
  return { status: response.status, body: await response.text() };
}

/** Returns the statuses of the probes of a kubelet: liveness and readiness, and then the same for older releases of kubeadm. */
function probe({ ports }: TestMember): Promise<number[]> {
  const paths = ['/livez', '/readyz', '/health?exclude=NOSPACE&serializable=true', '/health?serializable=false'];
  return Promise.all(paths.map(async (path) => (await get(ports.http, path)).status));
}

/** Cluster with the certificates and flags that kubeadm gives to etcd. */
class KubeadmCluster {
  private constructor(
    readonly cluster: TestCluster,
    readonly ca: string,
    readonly files: Readonly<Record<'server' | 'accepting' | 'dialling' | 'client', IssuedFiles>>,
  ) {}

  static async plan(): Promise<KubeadmCluster> {
    const cluster = await TestCluster.plan(3);
    const authority = await TestAuthority.create('etcd-ca');
    return new KubeadmCluster(cluster, authority.write(cluster.folder, 'ca'), {
      server: await authority.issue(cluster.folder, 'server'),
      // Neither of these two certificates works at the other end of a connection.
      accepting: await authority.issue(cluster.folder, 'accepting', { usages: ['serverAuth'] }),
      dialling: await authority.issue(cluster.folder, 'dialling', { usages: ['clientAuth'] }),
      client: await authority.issue(cluster.folder, 'client'),
    });
  }

  get members(): readonly [TestMember, TestMember, TestMember] {
    return this.cluster.members as [TestMember, TestMember, TestMember];
  }

  /** Options for a TLS socket with a certificate of the cluster's authority. */
  socketOptions(name: 'server' | 'client'): Pick<ConnectionOptions, 'ca' | 'cert' | 'key' | 'ALPNProtocols'> {
    const { cert, key } = this.files[name];
    return { ca: readFileSync(this.ca), cert: readFileSync(cert), key: readFileSync(key), ALPNProtocols: ['h2'] };
  }

  run(member: TestMember, flags: readonly string[], env: Record<string, string> = {}): void {
    const { server, accepting, dialling } = this.files;
    const url = (port: number): string => `https://127.0.0.1:${port}`;
    const settings = {
      name: member.id,
      'data-dir': member.folder,
      'initial-cluster': this.members.map(({ id, ports }) => `${id}=${url(ports.peer)}`).join(),
      'listen-client-urls': url(member.ports.client),
      'advertise-client-urls': url(member.ports.client),
      'listen-peer-urls': url(member.ports.peer),
      'initial-advertise-peer-urls': url(member.ports.peer),
      'listen-metrics-urls': `http://127.0.0.1:${member.ports.http}`,
      'cert-file': server.cert,
      'key-file': server.key,
      'trusted-ca-file': this.ca,
      'client-cert-auth': true,
      'peer-cert-file': accepting.cert,
      'peer-key-file': accepting.key,
      'peer-client-cert-file': dialling.cert,
      'peer-client-key-file': dialling.key,
      'peer-trusted-ca-file': this.ca,
      'peer-client-cert-auth': true,
      'snapshot-count': 10_000,
    };
    member.run([...Object.entries(settings).map(([name, value]) => `--${name}=${value}`), ...flags], env);
  }
}

describe('three members with the flags of etcd 3.5 and 3.6', () => {
  let planned: KubeadmCluster;
  let material: TlsMaterial;
  let channels: GrpcChannels;
  const [TLS_1_3_ONLY, TLS_1_2_ONLY] = [{ ETCD_TLS_MIN_VERSION: 'TLS1.3' }, { ETCD_TLS_MAX_VERSION: 'TLS1.2' }];
  const OF_3_6 = ['--feature-gates=InitialCorruptCheck=true', '--watch-progress-notify-interval=200ms'];
  const OF_3_5 = ['--experimental-initial-corrupt-check=true', '--experimental-watch-progress-notify-interval=200ms'];
  const keepalive = (interval: string, timeout: string): string[] => [
    `--grpc-keepalive-interval=${interval}`,
    `--grpc-keepalive-timeout=${timeout}`,
  ];

  beforeAll(async () => {
    planned = await KubeadmCluster.plan();
    const [first, second, third] = planned.members;
    planned.run(first, keepalive('1s', '1s'), TLS_1_3_ONLY);
    planned.run(second, [...OF_3_5, ...keepalive('1s', '1h')]);
    planned.run(third, [...OF_3_6, ...keepalive('1h', '1s'), '--peer-cert-allowed-cn=accepting,dialling']);
    const file = (path: string) => ({ path, name: path });
    const { cert, key } = planned.files.client;
    material = new TlsMaterial({ ca: file(planned.ca), identity: { cert: file(cert), key: file(key) } }, silentLog);
    channels = new GrpcChannels({}, { material });
    await planned.cluster.ready();
  });
  afterAll(async () => {
    channels.close();
    material.close();
    await planned.cluster.destroy();
  });

  /** Returns the versions of TLS with which a handshake at a port succeeds. */
  async function versionsAt(port: number): Promise<SecureVersion[]> {
    const versions: SecureVersion[] = [];
    for (const version of ['TLSv1.2', 'TLSv1.3'] as const) {
      const range = { minVersion: version, maxVersion: version };
      const socket = connect({ host: '127.0.0.1', port, ...planned.socketOptions('client'), ...range });
      await once(socket, 'secureConnect').then(
        () => versions.push(version),
        (error: Error) => expect(error.message).toContain('protocol version'),
      );
      socket.destroy();
    }
    return versions;
  }

  it('ignore none of the flags, and pass the probes of a kubelet', async () => {
    for (const member of planned.members) {
      expect(member.log).not.toContain('ignored');
      await eventually('all probes to pass', async () => (await probe(member)).every((status) => status === 200));
    }
  });

  it('serve no version of TLS below the minimum, to clients and to members', async () => {
    const [first, second] = planned.members;
    for (const port of ['client', 'peer'] as const) {
      expect(await versionsAt(first.ports[port])).toEqual(['TLSv1.3']);
      expect(await versionsAt(second.ports[port])).toEqual(['TLSv1.2', 'TLSv1.3']);
    }
  });

  it.each([1, 2])('notify a quiet watch of its progress at the configured interval (member %i)', async (index) => {
    const member = planned.members[index];
    const received: etcdserverpb.WatchResponse__Output[] = [];
    const watch = channels.openStream(member?.address ?? '', WATCH.Watch, {
      receive: (response) => void received.push(response),
      closed: () => undefined,
    });
    watch.send({ createRequest: { key: Buffer.from('quiet'), progressNotify: true } });
    await eventually('the watch', () => received.length > 0);
    const { header } = await retryDuringElections(() =>
      callerOver(channels)(member, KV.Put, { key: Buffer.from('other') }),
    );
    // With the default interval, this would take ten minutes.
    await eventually('a notification', () => received.at(-1)?.header?.revision === header?.revision);
    expect(received.flatMap(({ events }) => events)).toEqual([]);
    watch.close();
  });

  it('ping silent clients, and disconnect those that do not answer, as configured', async () => {
    const mute = planned.members.map(({ ports }) => {
      const socket = connect({ host: '127.0.0.1', port: ports.client, ...planned.socketOptions('client') });
      const chunks: Buffer[] = [];
      socket.on('data', (chunk: Buffer) => chunks.push(chunk)).on('error', () => undefined);
      socket.write(GREETING);
      return { socket, fate: () => ({ pinged: Buffer.concat(chunks).includes(PING), closed: socket.destroyed }) };
    });
    const answering = connectHttp2(`https://${planned.members[1].address}`, planned.socketOptions('client'));
    // Six pings take longer than the defaults need to disconnect a client.
    for (let count = 0; count < 6; count++) await once(answering, 'ping');
    await eventually('the first member to disconnect', () => mute[0]?.socket.destroyed);
    expect(mute.map(({ fate }) => fate())).toEqual([
      { pinged: true, closed: true },
      { pinged: true, closed: false },
      { pinged: false, closed: false },
    ]);
    for (const each of [answering, ...mute.map(({ socket }) => socket)]) each.destroy();
  });

  it('compare their keys at a restart, with the feature gate', async () => {
    const [, , third] = planned.members;
    await third.kill('SIGTERM');
    planned.run(third, OF_3_6);
    expect(await third.logged('the initial corruption check passed')).toContain('"equal":"n');
    await third.ready();
  });

  // The following tests leave the cluster without a quorum.
  it('stay alive without a quorum, and are not ready', async () => {
    const [first, second, third] = planned.members;
    await Promise.all([first.kill('SIGKILL'), second.kill('SIGKILL')]);
    await third.logged('not ready');
    expect(await probe(third)).toEqual([200, 503, 200, 503]);
    expect((await get(third.ports.http, '/readyz')).body).toContain('[-]linearizable_read failed: no majority');
    expect((await get(third.ports.http, '/readyz?exclude=linearizable_read')).status).toBe(200);
  });

  it('connect to members with the client certificate, within the versions of TLS', async () => {
    const [first, second, third] = planned.members;
    await third.kill('SIGKILL');
    const seen = new Set<string>();
    // Stand-ins for the other members: one offers both versions, and one only TLS 1.2.
    const standIns = (
      [
        [first, 'TLSv1.3'],
        [second, 'TLSv1.2'],
      ] as const
    ).map(([{ id, ports }, maxVersion]) =>
      createServer({ ...planned.socketOptions('server'), requestCert: true, maxVersion }, (socket: TLSSocket) => {
        seen.add(`${id} ${socket.getProtocol()} ${String(socket.getPeerCertificate().subject.CN)}`);
        socket.destroy();
      })
        .on(
          'tlsClientError',
          ({ code }: NodeJS.ErrnoException) => code?.includes('PROTOCOL') && seen.add(`${id} refused`),
        )
        .listen(ports.peer, '127.0.0.1'),
    );
    const dials = async (env: Record<string, string>): Promise<string[]> => {
      seen.clear();
      planned.run(third, [], env);
      await eventually('connections to both members', () => seen.size >= 2);
      await third.logged('"message":"listening"');
      // A member that starts without a quorum is alive too.
      expect(await probe(third)).toEqual([200, 503, 200, 503]);
      const served = await Promise.all([third.ports.client, third.ports.peer].map(versionsAt));
      await third.kill('SIGKILL');
      return [...[...seen].sort(), `serves ${served.join(' and ')}`];
    };
    try {
      expect(await dials(TLS_1_2_ONLY)).toEqual([
        'n1 TLSv1.2 dialling',
        'n2 TLSv1.2 dialling',
        'serves TLSv1.2 and TLSv1.2',
      ]);
      expect(await dials(TLS_1_3_ONLY)).toEqual(['n1 TLSv1.3 dialling', 'n2 refused', 'serves TLSv1.3 and TLSv1.3']);
    } finally {
      for (const server of standIns) server.close();
    }
  });
});

describe('a single member', () => {
  let cluster: TestCluster;
  let member: TestMember;
  const channels = new GrpcChannels();

  beforeAll(async () => {
    cluster = await TestCluster.plan(1);
    [member] = cluster.members as [TestMember];
  });
  afterAll(async () => {
    channels.close();
    await cluster.destroy();
  });

  it.each([
    [['--feature-gates=Initial=true'], /^error: --feature-gates "Initial=true": "Initial" is not a feature gate; .*$/],
    [
      ['--tls-min-version=TLS1.3', '--tls-max-version=TLS1.2'],
      /^error: --tls-min-version TLS1.3 is above --tls-max-version TLS1.2$/,
    ],
  ])('with %j ends with one line, and creates no data folder', async (flags, line) => {
    member.start(flags);
    expect(await member.ended()).toBe(2);
    expect(member.log).toMatch(line);
    expect(existsSync(member.folder)).toBe(false);
  });

  it('with --listen-client-http-urls serves HTTP only there, and gRPC only on the client port', async () => {
    const [port = 0] = await freePorts(1);
    member.start([`--listen-client-http-urls=http://127.0.0.1:${port}`, '--log-format=console']);
    await member.logged('\tready\t');
    const put = (at: number) => fetch(`http://127.0.0.1:${at}/v3/kv/put`, { method: 'POST', body: '{"key":"aw=="}' });
    const range = (at: number) =>
      channels.callUnary(`127.0.0.1:${at}`, KV.Range, { key: Buffer.from('k') }, { deadlineMs: 20_000 });
    expect((await put(port)).status).toBe(200);
    for (const path of ['/metrics', '/version', '/health', '/livez']) expect((await get(port, path)).status).toBe(200);
    expect(await range(port).catch(statusOf)).toMatchObject({ details: 'unknown service etcdserverpb.KV' });

    await expect(put(member.ports.client)).rejects.toThrow();
    await expect(get(member.ports.client, '/metrics')).rejects.toThrow();
    const session = connectHttp2(`http://${member.address}`);
    const [headers] = (await once(session.request({ ':path': '/metrics' }), 'response')) as [Record<string, unknown>];
    session.destroy();
    expect(headers[':status']).toBe(415);
    expect((await range(member.ports.client)).kvs.map(({ version }) => version)).toEqual(['1']);
  });

  it('with --log-format=console logs in columns', async () => {
    expect(await member.kill('SIGTERM')).toBe(0);
    for (const line of member.log.split('\n')) expect(line).toMatch(/^\S+Z\t(info|warn)\tconsensus\t[^\t]+\t\{.*\}$/);
  });
});
