import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import aws4 from 'aws4';
import { eventually } from './eventually';
import { freePorts } from './free-ports';
import { LoggedProcess } from './logged-process';

const PORT_FLAGS = ['s3', 'master', 'volume', 'filer'].flatMap((part) => [`${part}.port`, `${part}.port.grpc`]);

/** SeaweedFS on loopback, with random keys and a temporary folder. Needs the program `weed`. */
export class S3Server {
  readonly accessKeyId = `ID${randomBytes(9).toString('hex').toUpperCase()}`;
  readonly secretAccessKey = randomBytes(20).toString('hex');
  private readonly folder = mkdtempSync(path.join(tmpdir(), 'synod-s3-'));
  private process: LoggedProcess | undefined;

  private constructor(
    private readonly ports: readonly number[],
    private readonly buckets: readonly string[],
  ) {}

  static async start(buckets: readonly string[]): Promise<S3Server> {
    const server = new S3Server(await freePorts(PORT_FLAGS.length), buckets);
    const credentials = [{ accessKey: server.accessKeyId, secretKey: server.secretAccessKey }];
    const identities = [{ name: 'tester', credentials, actions: ['Admin', 'Read', 'Write', 'List', 'Tagging'] }];
    mkdirSync(path.join(server.folder, 'data'));
    writeFileSync(path.join(server.folder, 's3.json'), JSON.stringify({ identities }));
    await server.restart().catch(async (error: unknown) => {
      await server.remove();
      throw error;
    });
    return server;
  }

  get endpoint(): string {
    return `http://127.0.0.1:${this.ports[0]}`;
  }

  /** Variables for a client of this server. They override all settings of the developer's own account. */
  get env(): Record<string, string> {
    return { ...this.withoutKeys, AWS_ACCESS_KEY_ID: this.accessKeyId, AWS_SECRET_ACCESS_KEY: this.secretAccessKey };
  }

  get withoutKeys(): Record<string, string> {
    const none = path.join(this.folder, 'none');
    return {
      ...{ AWS_ENDPOINT_URL: this.endpoint, AWS_ENDPOINT_URL_S3: '', AWS_REGION: 'us-east-1', AWS_PROFILE: '' },
      ...{ AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: '', AWS_SESSION_TOKEN: '' },
      ...{ AWS_CONFIG_FILE: none, AWS_SHARED_CREDENTIALS_FILE: none, AWS_EC2_METADATA_DISABLED: 'true' },
    };
  }

  /** Starts the server with its earlier ports and data, and waits until every bucket takes a write. */
  async restart(): Promise<void> {
    const { folder } = this;
    const flags = [
      ...[
        '-ip=127.0.0.1',
        '-ip.bind=127.0.0.1',
        '-master.telemetry=false',
        '-master.peers=none',
        '-s3',
        '-s3.port.iceberg=0',
      ],
      ...PORT_FLAGS.map((flag, index) => `-${flag}=${this.ports[index]}`),
      ...[`-dir=${folder}/data`, `-s3.config=${folder}/s3.json`, '-volume.max=100', '-volume.minFreeSpace=100MiB'],
      ...[`-filer.localSocket=${folder}/filer.sock`, `-s3.localSocket=${folder}/s3.sock`],
    ];
    const env = { ...this.withoutKeys, HOME: folder, TMPDIR: folder };
    const started = new LoggedProcess('SeaweedFS', { interpreter: 'weed', program: 'server', flags, env, folder });
    this.process = started;
    for (const bucket of this.buckets) {
      await eventually(`SeaweedFS to serve ${bucket}`, async () => {
        if (!started.runs) throw new Error(`SeaweedFS ended:\n${started.log}`);
        await this.request('PUT', bucket).catch(() => undefined);
        // The first write creates a volume, and the second one waits until the server has all that it wants.
        const write = (): Promise<void> => this.put(`${bucket}/ready`, 'yes');
        return write()
          .then(write)
          .then(
            () => true,
            () => false,
          );
      });
      await this.request('DELETE', `${bucket}/ready`);
    }
  }

  async kill(): Promise<void> {
    await this.process?.end('SIGKILL');
  }

  async remove(): Promise<void> {
    await this.kill();
    rmSync(this.folder, { recursive: true, force: true });
    // SeaweedFS has no flag for the place of these sockets.
    for (const [index, flag] of PORT_FLAGS.entries())
      rmSync(`/tmp/seaweedfs-${flag.split('.')[0]}-grpc-${this.ports[index]}.sock`, { force: true });
  }

  /** Writes an object without the product's client. @param name bucket and key, with a slash between them */
  async put(name: string, body: Buffer | string): Promise<void> {
    await this.request('PUT', name.split('/').map(encodeURIComponent).join('/'), body);
  }

  /** Returns all keys of a bucket that begin with a prefix, up to 1,000. */
  async keys(bucket: string, prefix = ''): Promise<string[]> {
    const page = await this.request('GET', `${bucket}?list-type=2&prefix=${encodeURIComponent(prefix)}`);
    return Array.from(page.toString().matchAll(/<Key>(.*?)<\/Key>/g), ([, key = '']) => key).filter(
      (key) => !key.endsWith('/'),
    );
  }

  /** Sends a signed request, and returns the body of the answer. @param target escaped path and query, without the first slash */
  async request(method: string, target: string, content?: Buffer | string): Promise<Buffer> {
    const { host } = new URL(this.endpoint);
    const headers = { 'x-amz-content-sha256': 'UNSIGNED-PAYLOAD' };
    const signed = aws4.sign({ service: 's3', region: 'us-east-1', host, method, path: `/${target}`, headers }, this);
    const body =
      typeof content === 'string' ? Buffer.from(content) : ((content as Buffer<ArrayBuffer> | undefined) ?? null);
    const response = await fetch(this.endpoint + signed.path!, {
      method,
      headers: signed.headers as Record<string, string>,
      body,
    });
    const answer = Buffer.from(await response.arrayBuffer());
    if (!response.ok) throw new Error(`${method} ${target}: ${response.status} ${answer.toString()}`);
    return answer;
  }
}
