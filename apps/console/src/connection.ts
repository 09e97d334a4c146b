import { type Client, type NodeAddress, NodeClient, openClient } from '@synod/client';
import type { EtcdCoordination, PasswordCredentials } from '@synod/metadata';
import { type GrpcChannels, statusOf, type TlsFiles } from '@synod/rpc';
import { SynodError } from '@synod/runtime';

/** Location of the cluster. `tls` contains no client certificate, so the console has no rights of its own. */
export interface Target {
  readonly endpoints: readonly string[];
  readonly tls?: TlsFiles | undefined;
}

/** Error message for a request without a user, from a cluster that uses etcd-style authentication instead of secure mode. */
const NO_USER = 'etcdserver: user name is empty';

/** Client that acts for one visitor. It connects when it is first needed, and again after `close`. */
export class Connection {
  readonly nodes: NodeClient;
  private connecting: Promise<Client> | undefined;
  private coordination: EtcdCoordination | undefined;

  /** @param running returns the nodes that are known to run */
  constructor(
    private readonly target: Target,
    readonly channels: GrpcChannels,
    private readonly credentials: PasswordCredentials | undefined,
    running: () => readonly NodeAddress[],
  ) {
    this.nodes = new NodeClient({
      channels,
      secure: this.secure,
      token: () => this.coordination?.token,
      nodes: running,
    });
  }

  /** @throws {SynodError} `unavailable` if no consensus member answers; `unauthenticated` if the cluster does not accept the visitor */
  client(): Promise<Client> {
    if (this.connecting !== undefined) return this.connecting;
    const connecting = (this.connecting = this.connect());
    connecting.catch(() => {
      if (this.connecting === connecting) this.connecting = undefined;
    });
    return connecting;
  }

  close(): void {
    this.connecting?.then(
      (client) => client.close(),
      () => undefined,
    );
    this.connecting = undefined;
  }

  private get secure(): boolean {
    return this.target.tls?.cluster !== undefined;
  }

  private async connect(): Promise<Client> {
    const synod = await openClient({ ...this.target, credentials: this.credentials, cacheBytes: 0 }).catch(
      (error: unknown) => {
        throw statusOf(error)?.details === NO_USER
          ? new SynodError('unauthenticated', 'this cluster has users')
          : error;
      },
    );
    this.coordination = synod.etcd;
    return synod;
  }
}
