import type { Service } from '@synod/metadata';
import type { FolderFormats } from '../data-folder';
import type { LogFormat } from '../log-format';
import type { NodeTlsFiles } from '../node-tls';

/** Address at which a node accepts connections. */
export interface Listener {
  readonly address: string;
  readonly tls: boolean;
}

/** Addresses of a node's servers: for clients, for the other nodes of its service, and for metrics and probes. */
export type Listeners = Readonly<Record<'clients' | 'peers' | 'http', readonly Listener[]>> & {
  /** Further addresses of the server for clients, at which it serves only HTTP requests. */
  readonly pages?: readonly Listener[];
};

/** Settings that every service has. */
export interface NodeConfig {
  readonly nodeId: string;
  readonly dataDir: string;
  /** Value of `--host`. */
  readonly host?: string | undefined;
  /** Notes about the settings, for the log. */
  readonly notes: readonly string[];
}

/** Description of a node, for `openNode`. */
export interface NodeOptions extends FolderFormats {
  readonly service: Service;
  /** All settings of the service. The gRPC service `Node` shows them. */
  readonly config: NodeConfig;
  readonly log: {
    readonly level: string;
    readonly format?: LogFormat;
    /** Streams for log lines. Defaults to the output of the service's context. */
    readonly outputs?: readonly NodeJS.WritableStream[];
    /** Form of the addresses in the line `listening`. Defaults to `host:port`. */
    readonly addresses?: 'host:port' | 'url';
  };
  readonly listeners: Listeners;
  /** Names by which HTTP requests without TLS may address the node, besides `localhost` and IP addresses; `*` allows all. */
  readonly hostNames?: ReadonlySet<string>;
  readonly tls: NodeTlsFiles;
  /** Writes certificate files of `tls` into the locked data folder. Only for a node that signs its own certificates. */
  readonly createCertificates?: (() => Promise<void>) | undefined;
}

/** Settings from `commonSettings` and `readSecurity`. */
interface CommonConfig extends NodeConfig {
  readonly logLevel: string;
  readonly listen: string;
  readonly advertise?: string | undefined;
  readonly peerListen?: string;
  readonly httpListen?: string | undefined;
  readonly tls: NodeTlsFiles;
}

/** Returns the options of a node that has the common settings. */
export function commonOptions(
  config: CommonConfig,
): Pick<NodeOptions, 'config' | 'log' | 'listeners' | 'hostNames' | 'tls'> {
  const { tls } = config;
  const at = (address: string | undefined, files: object | undefined): Listener[] =>
    address === undefined ? [] : [{ address, tls: files !== undefined }];
  return {
    config,
    hostNames: hostNamesOf([config.advertise, config.listen, config.httpListen]),
    tls,
    log: { level: config.logLevel },
    listeners: {
      clients: at(config.listen, tls.clients),
      peers: at(config.peerListen, tls.peers),
      http: at(config.httpListen, tls.clients),
    },
  };
}

/** Returns the hosts of some addresses, in lower case. */
export function hostNamesOf(addresses: readonly (string | undefined)[]): Set<string> {
  return new Set(addresses.flatMap((address) => address?.replace(/:\d+$/, '').toLowerCase() ?? []));
}
