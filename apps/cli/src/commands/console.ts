import { existsSync } from 'node:fs';
import { UsageError } from '@synod/service-kit';
import { Command, InvalidArgumentError } from 'commander';
import { consoleIdentity, startConsole } from '@synod/console';
import { DEFAULT_CONSOLE_PORT } from '@synod/launcher';
import { type Address, clientTlsFiles, loopbackHost, parseAddress, TlsMaterial } from '@synod/rpc';
import { tunnelWanted } from '@synod/routing';
import { silentLog } from '@synod/runtime';
import { consoleDoctor } from '../doctor/console-doctor';
import { DEFAULT_FOLDER, PROGRAMS, stopRequested } from '../foreground';
import { CONNECTION_OPTIONS, namedEndpoints, TUNNEL_HELP } from '../session';
import { localPlan } from '../local-nodes';
import { SYNOD } from '../terminal';

interface ConsoleOptions {
  readonly listen?: Address;
  readonly endpoints?: string;
  readonly tunnel?: boolean;
  readonly certsDir?: string;
}

const HELP = `
In a secure cluster, the console reads only ca.pem and nodes/console.*, and calls the services as
the visitor. It keeps the visitor's password in memory during the session, which ends after 30 idle
minutes, or after 12 hours. It holds 64 sessions, 8 for one user. Without TLS, the logs and errors
of jobs with code or files need the key in the printed link.

A visitor needs:
  any user     for nodes, health, the ring, moves, and their own calls in Top and Traces
  read         for keys, locks, records and related collections, their sizes and their location;
               for a quota, on the whole namespace
  read, write  to edit a key or a record; for a record, also read on its parents
  read, write  on synod/queues/ and synod/schedules/, for queues and schedules
  --jobs       for their own jobs
  --operate    for all jobs, Top, Usage and Traces; findings, measurements, overloads, transactions
               in doubt, kill and pause; and for hot keys that they may read
  role root    for logs, watches, all leases, and findings about logs, settings and roles

The doctor's problems turn the line at the top amber, but most of its warnings leave it green.
Without --operate you cannot see an overload, so the line is grey instead of green.

The doctor runs every 30 s while the Overview is open. The page Usage measures at most once a minute
by itself, because that can cost the nodes seconds of processor time. Hot keys are a sample of the
last 5 to 10 s.

The editors take values of up to 16 KiB and records of up to 48 KiB, and keep their TTL. "Save raw"
skips the collection's shape, but not its checks and references. If a change gets no answer, you can
send it again: an unchanged message is enqueued once, and "Run now" starts one run.

The keys 1 to 9 open the first nine pages, and / goes to the search field, where \\xNN is one byte.
"Find by" reads a text as its field's type. If the collection's shape gives none, the form decides:
7, 7n, true, null, a date in UTC such as 2030-01-31T12:00Z, or else a text.

Examples:
  synod console --endpoints 10.0.0.1:2379
  synod console --certs-dir certs --endpoints 10.0.0.1:2379 --listen '[::]:3380'`;

export function consoleCommand(): Command {
  return new Command('console')
    .description('Serve the web console for a cluster, until Ctrl-C. "synod up" has its own.')
    .option(
      '--listen <address>',
      `host:port; without TLS only loopback (default: 127.0.0.1:${DEFAULT_CONSOLE_PORT})`,
      address,
    )
    .optionsGroup(CONNECTION_OPTIONS)
    .option(
      '--endpoints <addresses>',
      'consensus members, host:port,… (default: SYNOD_ENDPOINTS, or the cluster on this machine)',
    )
    .option('--tunnel', TUNNEL_HELP)
    .option(
      '--certs-dir <folder>',
      'certificates of a secure cluster; the console then serves HTTPS (default: SYNOD_CERTS_DIR)',
    )
    .optionsGroup('Options:')
    .addHelpText('after', HELP)
    .action(serveConsole);
}

/** Serves the console. The cluster need not run: the page says so, and shows the cluster once it answers. */
async function serveConsole(options: ConsoleOptions): Promise<void> {
  const stop = stopRequested();
  const endpoints = namedEndpoints(options).addresses;
  const certsDir =
    options.certsDir ??
    (process.env['SYNOD_CERTS_DIR'] || (await localPlan(DEFAULT_FOLDER, endpoints))?.security?.certsDir);
  const listen = options.listen ?? { host: loopbackHost(), port: DEFAULT_CONSOLE_PORT };
  const warn = (message: string, fields = {}): void =>
    void process.stderr.write(`${message} ${JSON.stringify(fields)}\n`);
  const log = { ...silentLog, warn };
  const running = await startConsole({
    listen,
    endpoints,
    tunnel: tunnelWanted(options.tunnel, process.env),
    programs: PROGRAMS,
    doctor: consoleDoctor,
    log,
    ...(certsDir !== undefined && secureFiles(certsDir)),
  });
  process.stdout.write(`The console is at ${running.link}\nPress Ctrl-C to stop.\n`);
  await stop;
  await running.stop();
  // A call to a silent node would keep the process alive until its deadline.
  process.exit(0);
}

/** Returns the files that the console needs in a secure cluster. None of them is the key of a user. */
function secureFiles(certsDir: string) {
  const [tls, identity] = [clientTlsFiles(certsDir), consoleIdentity(certsDir)];
  // Report an unusable authority now, and not to the first visitor.
  new TlsMaterial(tls, silentLog).close();
  if (!existsSync(identity.cert.path))
    throw new UsageError(
      `${identity.cert.path} does not exist; create it with "${SYNOD} certs add console --host HOST"`,
    );
  return { tls, identity };
}

function address(text: string): Address {
  try {
    return parseAddress(text);
  } catch {
    throw new InvalidArgumentError('expected host:port or [ipv6]:port');
  }
}
