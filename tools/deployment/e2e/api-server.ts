import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { eventually, finished, type Finished, freePorts, LoggedProcess } from '@synod/harness';

export interface KubeObject {
  readonly metadata: { readonly name: string; readonly resourceVersion: string };
}

/** Watch of a client. `isOpen` turns false when the server ends the response. */
export interface KubeWatch {
  readonly events: { readonly type: string; readonly object: KubeObject }[];
  isOpen: boolean;
}

/** Real kube-apiserver on loopback, without nodes or controllers. */
export class ApiServer {
  private readonly token = randomUUID();
  private readonly agent = new Agent({ keepAlive: true });
  private readonly process: LoggedProcess;

  private constructor(
    private readonly folder: string,
    private readonly port: number,
    flags: readonly string[],
  ) {
    mkdirSync(folder);
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2_048 });
    writeFileSync(path.join(folder, 'accounts.key'), privateKey.export({ type: 'pkcs1', format: 'pem' }));
    writeFileSync(path.join(folder, 'tokens.csv'), `${this.token},admin,admin,system:masters\n`);
    const cluster = { server: `https://127.0.0.1:${port}`, 'certificate-authority': this.certificate };
    const config = {
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'test', user: { token: this.token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      'current-context': 'test',
    };
    writeFileSync(path.join(folder, 'kubeconfig'), JSON.stringify(config));
    const own = [
      ...['--bind-address=127.0.0.1', '--advertise-address=127.0.0.1', `--secure-port=${port}`, '--cert-dir=.'],
      // The reconciler refuses to publish a loopback address.
      ...['--endpoint-reconciler-type=none', '--service-cluster-ip-range=10.79.0.0/24', '--token-auth-file=tokens.csv'],
      ...['--service-account-issuer=test', '--service-account-key-file=accounts.key'],
      '--service-account-signing-key-file=accounts.key',
    ];
    const start = { interpreter: 'env', program: 'kube-apiserver', flags: [...own, ...flags], folder };
    this.process = new LoggedProcess('kube-apiserver', start);
  }

  /** @param folder new folder for the server's keys */
  static async start(folder: string, flags: readonly string[]): Promise<ApiServer> {
    const [port = 0] = await freePorts(1);
    const server = new ApiServer(folder, port, flags);
    await server.ready().catch(async (error: Error) => {
      await server.stop();
      throw new Error(`${error.message}:\n${server.log.slice(-4_000)}`);
    });
    return server;
  }

  get log(): string {
    return this.process.log;
  }

  async ready(): Promise<void> {
    await eventually('kube-apiserver to be ready', async () => {
      if (!this.process.runs) throw new Error('kube-apiserver has ended');
      return existsSync(this.certificate) && (await this.call('GET', '/readyz').catch(() => undefined))?.status === 200;
    });
  }

  async call(method: string, route: string, body?: object): Promise<{ status: number | undefined; body: string }> {
    const response = await this.send(method, route, body);
    return { status: response.statusCode, body: await text(response) };
  }

  async list(route: string): Promise<KubeObject & { readonly items: KubeObject[] }> {
    const { status, body } = await this.call('GET', route);
    if (status !== 200) throw new Error(`${route}: ${body}`);
    return JSON.parse(body) as KubeObject & { items: KubeObject[] };
  }

  /** Watches the objects of a route from now on. Unlike Kubernetes' own clients, never opens the watch again. */
  async watch(route: string): Promise<KubeWatch> {
    const { resourceVersion } = (await this.list(route)).metadata;
    const response = await this.send('GET', `${route}?watch=true&resourceVersion=${resourceVersion}`);
    const watch: KubeWatch = { events: [], isOpen: true };
    response.on('close', () => (watch.isOpen = false));
    createInterface({ input: response })
      .on('line', (line) => watch.events.push(JSON.parse(line) as KubeWatch['events'][number]))
      .on('error', () => (watch.isOpen = false));
    return watch;
  }

  kubectl(...args: string[]): Promise<Finished> {
    return finished('kubectl', ['--kubeconfig=kubeconfig', '--cache-dir=cache', ...args], { cwd: this.folder });
  }

  async stop(): Promise<void> {
    this.agent.destroy();
    await this.process.end('SIGKILL');
  }

  private get certificate(): string {
    return path.join(this.folder, 'apiserver.crt');
  }

  private send(method: string, route: string, body?: object): Promise<IncomingMessage> {
    const headers = { authorization: `Bearer ${this.token}`, 'content-type': 'application/json' };
    const { agent, port } = this;
    const options = {
      agent,
      host: '127.0.0.1',
      port,
      method,
      path: route,
      headers,
      ca: readFileSync(this.certificate),
    };
    return new Promise((resolve, reject) => {
      request(options, resolve)
        .on('error', reject)
        .end(body && JSON.stringify(body));
    });
  }
}
