import type { EtcdCoordination, PasswordCredentials } from '@synod/metadata';
import { type ClusterLink, linkTo } from '@synod/routing';
import { type GrpcChannels, statusOf, type TlsFiles } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import { type Client, type NodeAddress, NodeClient, openClient } from '@synod/sdk';

/** Location of the cluster. `tls` contains no client certificate, so the console has no rights of its own. */
export interface Target {
  readonly endpoints: readonly string[];
  readonly tls?: TlsFiles | undefined;
  /** Whether to call all other nodes through the endpoints. */
  readonly tunnel?: boolean | undefined;
}

/** Error message for a request without a user, from a cluster that uses etcd-style authentication instead of secure mode. */
const NO_USER = 'etcdserver: user name is empty';

/** Number of namespaces, the default one included, for which a visitor keeps a client. */
const CLIENTS_MAX = 5;

/** Client that acts for one visitor, in each namespace. It connects when it is first needed, and again after `close`. */
export class Connection {
  /** Clients by namespace, the least recently used first. */
  private readonly clients = new Map<string | undefined, Promise<Client>>();
  private coordination: EtcdCoordination | undefined;
  private tunnelled: ClusterLink | undefined;

  /**
   * @param shared channels of all visitors, for direct calls
   * @param running returns the nodes that are known to run
   */
  constructor(
    private readonly target: Target,
    private readonly shared: GrpcChannels,
    private readonly credentials: PasswordCredentials | undefined,
    private readonly running: () => readonly NodeAddress[],
  ) {}

  /** Channels to single nodes. A member relays only for a user, so with a tunnel each visitor has channels of their own. */
  get channels(): GrpcChannels {
    if (this.target.tunnel !== true) return this.shared;
    this.tunnelled ??= linkTo({ ...this.target, credentials: this.credentials });
    return this.tunnelled.ports.channels;
  }

  get nodes(): NodeClient {
    return this.nodesWith({});
  }

  nodesWith(limits: { readonly deadlineMs?: number }): NodeClient {
    const { channels, secure, running } = this;
    return new NodeClient({ channels, secure, token: () => this.coordination?.token, nodes: running, ...limits });
  }

  /** @throws {SynodError} `unavailable` if no consensus member answers; `unauthenticated` if the cluster does not accept the visitor */
  client(namespace?: string): Promise<Client> {
    const { clients } = this;
    const known = clients.get(namespace);
    const connecting = known ?? this.connect(namespace);
    clients.delete(namespace);
    clients.set(namespace, connecting);
    if (known !== undefined) return known;
    connecting.catch(() => clients.get(namespace) === connecting && clients.delete(namespace));
    // The client of the default namespace also observes the cluster, so it stays.
    if (clients.size > CLIENTS_MAX) this.closeIn([...clients.keys()].find((name) => name !== undefined));
    return connecting;
  }

  close(): void {
    this.tunnelled?.release();
    this.tunnelled = undefined;
    for (const namespace of this.clients.keys()) this.closeIn(namespace);
  }

  private closeIn(namespace: string | undefined): void {
    this.clients.get(namespace)?.then(
      (client) => client.close(),
      () => undefined,
    );
    this.clients.delete(namespace);
  }

  private get secure(): boolean {
    return this.target.tls?.cluster !== undefined;
  }

  private async connect(namespace: string | undefined): Promise<Client> {
    const synod = await openClient({
      ...this.target,
      credentials: this.credentials,
      application: 'synod console',
      cacheBytes: 0,
      namespace,
    }).catch((error: unknown) => {
      throw statusOf(error)?.details === NO_USER ? new SynodError('unauthenticated', 'this cluster has users') : error;
    });
    if (namespace === undefined) this.coordination = synod.etcd;
    return synod;
  }
}
