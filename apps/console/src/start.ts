import { createServer, type RequestListener, type Server } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import path from 'node:path';
import { CertsFolder, CONSOLE } from '@synod/certificates';
import { addressesOf, consolePortOf, LOCAL_HOSTS } from '@synod/launcher';
import {
  type Address,
  clientTlsFiles,
  formatAddress,
  guardServer,
  isLoopback,
  listenAt,
  loopbackHost,
  type TlsFiles,
  TlsMaterial,
} from '@synod/rpc';
import { type Log, silentLog, SynodError } from '@synod/runtime';
import { HTTP_IDLE_MS, readStaticFiles, type StaticFiles } from '@synod/service-kit';
import { Calls } from './calls';
import type { Doctor } from './cluster/examinations';
import type { Target } from './connection';
import { isKind } from './failure';
import { consoleListener } from './http/listener';
import { LocalCluster, type LocalClusterOptions } from './local-cluster';
import { OwnerKey } from './owner-key';

export type { DoctorRule } from './api';
export type { Doctor };

/** Maximum number of connections from browsers. */
const CONNECTIONS_MAX = 1_024;
/** Time in which a browser must send its whole request. */
const REQUEST_MS = 30_000;

export interface ConsoleOptions extends Target {
  readonly listen: Address;
  /** Certificate with which the console serves HTTPS. Without one, the console listens on loopback only. */
  readonly identity?: TlsFiles['identity'];
  /** Folder with the bundled programs. The files of the page are in its subfolder `console`. */
  readonly programs: string;
  readonly local?: LocalClusterOptions;
  /** Without a doctor, the Overview has no findings. */
  readonly doctor?: Doctor | undefined;
  /** Log for problems with the certificate. */
  readonly log?: Log;
}

export interface RunningConsole {
  /** Address for the browser, such as `http://127.0.0.1:3380/`. */
  readonly url: string;
  /** Address for the account that runs the console. Without TLS, it has a key that shows the logs and errors of that account's jobs. */
  readonly link: string;
  stop(): Promise<void>;
}

/**
 * Starts the console. Until the first request arrives, the console only holds its port: it reads no file and calls no node.
 * @throws {SynodError} `invalid-argument` for an exposed port without TLS, or an unusable certificate; `unavailable` if the port is taken
 */
export async function startConsole(options: ConsoleOptions): Promise<RunningConsole> {
  const { listen, identity, endpoints, tls, tunnel, programs, log = silentLog } = options;
  if (identity === undefined && !isLoopback(listen)) {
    throw new SynodError(
      'invalid-argument',
      `--listen ${formatAddress(listen)} is reachable from other machines and has no TLS; add the --certs-dir of a secure cluster, or listen on ${loopbackHost()}`,
    );
  }
  const local = options.local && new LocalCluster(options.local);
  let files: StaticFiles | undefined;
  let calls: Calls | undefined;
  const ownerKey = new OwnerKey();
  const listener = consoleListener({
    fileAt: (url) => (files ??= readStaticFiles(path.join(programs, 'console')))(url),
    answer: (...call) =>
      (calls ??= new Calls({ endpoints, tls, tunnel }, local, options.doctor, ownerKey)).answer(...call),
  });
  const material = identity && new TlsMaterial({ identity }, log);
  const { address, servers } = await listenAt(formatAddress(listen), () => httpServer(listener, material)).catch(
    (error: unknown) => {
      material?.close();
      throw error;
    },
  );
  const url = `${material ? 'https' : 'http'}://${formatAddress(address)}/`;
  return {
    url,
    link: material ? url : `${url}#key=${ownerKey.text}`,
    stop: async () => {
      const closed = Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
      for (const server of servers) server.closeAllConnections();
      local?.close();
      material?.close();
      calls?.close();
      await closed;
    },
  };
}

function httpServer(listener: RequestListener, material: TlsMaterial | undefined): Server {
  const server = material
    ? guardServer(createSecureServer(material.serverOptions, listener), material)
    : createServer(listener);
  return Object.assign(server, {
    maxConnections: CONNECTIONS_MAX,
    requestTimeout: REQUEST_MS,
    headersTimeout: REQUEST_MS,
    keepAliveTimeout: HTTP_IDLE_MS,
  });
}

/** Starts the console of a development cluster. If the default port is in use, falls back to a free port instead of failing. */
export async function startLocalConsole(
  programs: string,
  local: LocalClusterOptions,
  doctor?: Doctor,
): Promise<RunningConsole> {
  const plan = local.plan();
  const certsDir = plan.security?.certsDir;
  if (certsDir !== undefined) await new CertsFolder(certsDir).ensure([{ ...CONSOLE, hosts: LOCAL_HOSTS }]);
  const secure = certsDir === undefined ? {} : { tls: clientTlsFiles(certsDir), identity: consoleIdentity(certsDir) };
  const startOn = (port: number): Promise<RunningConsole> =>
    startConsole({
      ...secure,
      programs,
      local,
      doctor,
      endpoints: addressesOf(plan, 'consensus'),
      listen: { host: loopbackHost(), port },
    });
  return startOn(consolePortOf(plan)).catch((error: unknown) => {
    if (!isKind(error, 'unavailable')) throw error;
    return startOn(0);
  });
}

/** Returns the console's certificate files in the certificate folder of a secure cluster. */
export function consoleIdentity(certsDir: string): NonNullable<TlsFiles['identity']> {
  const { cert, key } = new CertsFolder(certsDir).filesOf(CONSOLE);
  return { cert: { name: '--certs-dir', path: cert }, key: { name: '--certs-dir', path: key } };
}
