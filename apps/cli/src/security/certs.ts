import { existsSync } from 'node:fs';
import path from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import {
  CertsFolder,
  CONSOLE,
  DAY_MS,
  type Holder,
  LIFETIME_DAYS,
  type ListedCertificate,
  validFor,
} from '@synod/certificates';
import { certsDirOf, DEFAULT_PORT_BASE, DEFAULT_SHAPE, fixedPorts, holdersOf, planCluster } from '@synod/launcher';
import { SERVICES } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import { NODE_ID, UsageError } from '@synod/service-kit';
import { bareHost } from '@synod/rpc';
import { DEFAULT_FOLDER } from '../foreground';
import { table } from '../format';
import { colorsOf, SYNOD } from '../terminal';
import { layoutOf, machineOf, machinesOf, nodesAt } from './node-hosts';
import { repeated } from './repeated';

const HELP = `
Each holder needs ca.pem and its own nodes/ID.* or users/NAME.*, under the same relative paths. No
holder needs ca.key. "create --hosts" and "add host" collect the files of each machine in
hosts/HOST/, and later commands keep those folders current. Nodes use new files within a second. An
old certificate stays valid until it expires, or until "retire" removes its authority.

A certificate names a node's service and id, so no user can act as a node. Peer ports admit only
nodes of the same service. A stolen key exposes:
  ca.key, consensus               everything
  storage-shard, txn-coordinator  the whole store, and the tokens that clients send to the thief
  mapreduce-master                the same, and all workers
  mapreduce-worker                the code, data, tokens and results of later jobs

Examples:
  synod certs create --hosts m1,m2,m3
  synod certs add user billing
  synod certs add user root --replace    # if the key of root is lost, but not stolen`;

interface FolderOptions {
  readonly certsDir?: string;
}

interface IssueOptions extends FolderOptions {
  readonly days: number;
}

interface AddOptions extends IssueOptions {
  readonly replace?: boolean;
}

/** Returns the `certs` command. Its subcommands work on files and need no running cluster. */
export function certsCommand(): Command {
  const certs = new Command('certs')
    .description('Create and renew the certificates of a secure cluster.')
    .addHelpText('after', HELP);
  issuing(certs.command('create'))
    .description('Create an authority, and certificates for the user root and for the nodes of "synod up".')
    .option('--no-nodes', 'leave out the nodes, to add them one by one')
    .addOption(
      new Option(
        '--hosts <hosts>',
        'machines that each run all five services, such as m1,m2,m3; or a pattern for three nodes of each service, such as {node}.example.com',
      )
        .argParser(layoutOf)
        .conflicts('nodes'),
    )
    .action(create);
  const addCommand = certs
    .command('add')
    .description('Create the certificates of a host, a node, a user or the console.');
  adding(addCommand.command('host'))
    .description('Create the certificates of all services of one machine, in a folder for "synod host".')
    .argument('<host>', 'name or IP address of the machine', machineOf)
    .requiredOption('--hosts <hosts>', 'all machines in their order, as for "synod host"', machinesOf)
    .action(addHost);
  adding(addCommand.command('node <id>'))
    .description('Create the certificate of the node with the given --node-id.')
    .addOption(new Option('--service <service>', 'role of the node').choices(SERVICES).makeOptionMandatory())
    .requiredOption('--host <host>', 'name or IP address at which others reach the node; may be repeated', repeated)
    .action(addNode);
  adding(addCommand.command('user <name>'))
    .description('Create the certificate of a user. The cluster must know the user too: see "synod user add".')
    .action((name: string, options: AddOptions) => add({ kind: 'user', name }, options));
  adding(addCommand.command('console'))
    .description('Create the certificate with which "synod console" serves HTTPS.')
    .requiredOption('--host <host>', 'name or IP address that browsers use; may be repeated', repeated)
    .action((options: AddOptions & { readonly host: string[] }) =>
      add({ ...CONSOLE, hosts: options.host.map(bareHost) }, options),
    );
  inFolder(certs.command('list'))
    .description('Show the certificates, and when they expire.')
    .option('--json', 'one JSON object for each certificate')
    .action(list);
  issuing(certs.command('renew'))
    .description('Replace certificates and their keys. Running nodes need no restart.')
    .argument('[names...]', 'node ids and user names (default: all)')
    .action(renew);
  inFolder(certs.command('rotate')).description('Add a new authority. The old authority stays trusted.').action(rotate);
  inFolder(certs.command('retire')).description('End a rotation: trust only the newest authority.').action(retire);
  return certs;
}

function inFolder(command: Command): Command {
  return command.option(
    '--certs-dir <folder>',
    `certificate folder (default: SYNOD_CERTS_DIR, or ${DEFAULT_FOLDER}/certs)`,
  );
}

function issuing(command: Command): Command {
  return inFolder(command).option('--days <count>', 'lifetime of the certificates', days, LIFETIME_DAYS.holder);
}

function adding(command: Command): Command {
  return issuing(command).option('--replace', 'overwrite an existing certificate of the same name');
}

function folderOf({ certsDir }: FolderOptions): CertsFolder {
  return new CertsFolder(
    certsDir ?? (process.env['SYNOD_CERTS_DIR'] || path.relative('.', certsDirOf(DEFAULT_FOLDER))),
  );
}

async function create(
  options: IssueOptions & { readonly nodes: boolean; readonly hosts?: ReturnType<typeof layoutOf> },
): Promise<void> {
  const folder = folderOf(options);
  await folder.create();
  const { nodes = [], machines = [] } = options.hosts ?? {};
  const isLocal = options.nodes && options.hosts === undefined;
  const plan = isLocal ? planCluster(DEFAULT_SHAPE, fixedPorts(DEFAULT_PORT_BASE)) : { processes: [] };
  await issue([...nodes, ...holdersOf(plan)], options, machines);
  const { cert, key } = folder.authorityFiles;
  process.stdout.write(`Every machine needs ${cert}. No node needs ${key}: keep the key secret.\n`);
  if (!(await folder.makePrivate()))
    process.stdout.write(
      `${folder.path} has other files too, so it got no .gitignore. Keep ca.key and hosts/ out of Git.\n`,
    );
}

async function addHost(host: string, options: AddOptions & { readonly hosts: string[] }): Promise<void> {
  if (!options.hosts.includes(host)) throw new UsageError(`--hosts does not contain ${host}; list all machines`);
  const folder = folderOf(options);
  const nodes = nodesAt(options.hosts.join()).filter(
    (node) => node.kind === 'node' && node.role !== CONSOLE.role && node.hosts.includes(host),
  );
  const taken = nodes.find((node) => existsSync(folder.filesOf(node).cert));
  if (taken !== undefined && options.replace !== true) {
    const advice = `if ${host} takes the place of another machine, add --replace`;
    throw new SynodError('already-exists', `${taken.name} has a certificate already; ${advice}`);
  }
  // All machines share the console's certificate, so it must name the new machine too.
  const consoles = folder
    .list()
    .flatMap(({ holder, state }) =>
      holder.kind === 'node' && holder.role === CONSOLE.role && state !== 'foreign' && !holder.hosts.includes(host)
        ? [{ ...holder, hosts: [...holder.hosts, host] }]
        : [],
    );
  await issue([...nodes, ...consoles], options, [host]);
}

function addNode(
  name: string,
  options: AddOptions & { readonly service: string; readonly host: string[] },
): Promise<void> {
  if (!NODE_ID.test(name)) throw new UsageError(`"${name}" is not a node id; use a name such as storage-shard-4`);
  return add({ kind: 'node', name, role: options.service, hosts: options.host.map(bareHost) }, options);
}

async function add(holder: Holder, options: AddOptions): Promise<void> {
  const { cert } = folderOf(options).filesOf(holder);
  if (existsSync(cert) && options.replace !== true) {
    throw new SynodError('already-exists', `${cert} exists already; use "${SYNOD} certs renew", or --replace`);
  }
  await issue([holder], options);
}

async function renew(names: readonly string[], options: IssueOptions): Promise<void> {
  const holders: Holder[] = [];
  for (const { holder, file, state } of folderOf(options).list()) {
    if (holder.kind === 'authority' || (names.length > 0 && !names.includes(holder.name))) continue;
    // A renewal would make a planted certificate genuine.
    if (state === 'foreign') {
      throw new SynodError('failed-precondition', `${file} is from another authority; delete the file, and try again`);
    }
    holders.push(holder);
  }
  const unknown = names.find((name) => !holders.some((holder) => holder.name === name));
  if (unknown !== undefined)
    throw new SynodError('not-found', `${unknown} has no certificate; see "${SYNOD} certs list"`);
  await issue(holders, options);
}

/** @param machines machines that get a folder with their own files */
async function issue(
  holders: readonly Holder[],
  options: IssueOptions,
  machines: readonly string[] = [],
): Promise<void> {
  const folder = folderOf(options);
  for (const holder of holders) {
    const { cert, key } = await folder.issue(holder, validFor(options.days * DAY_MS));
    process.stdout.write(`wrote ${cert} and ${path.basename(key)}\n`);
  }
  folder.updateHostFolders(machines);
  await folder.makePrivate();
  for (const machine of machines) process.stdout.write(`Copy ${folder.hostFolder(machine)} to ${machine}.\n`);
}

async function rotate(options: FolderOptions): Promise<void> {
  const folder = folderOf(options);
  await folder.rotate();
  folder.updateHostFolders();
  process.stdout.write(`Added a new authority. Continue in this order:
  1. Copy ${folder.authorityFiles.cert} to all nodes and clients.
  2. Run "${SYNOD} certs renew", and copy the new files to their holders.
  3. Run "${SYNOD} certs retire".
`);
}

function retire(options: FolderOptions): void {
  const folder = folderOf(options);
  folder.retire();
  folder.updateHostFolders();
  process.stdout.write(
    `Only the newest authority remains. Copy ${folder.authorityFiles.cert} to all nodes and clients.\n`,
  );
}

function list(options: FolderOptions & { readonly json?: boolean }): void {
  const certificates = folderOf(options).list();
  if (options.json === true) {
    for (const { holder, ...rest } of certificates) process.stdout.write(`${JSON.stringify({ ...holder, ...rest })}\n`);
  } else process.stdout.write(certificateTable(certificates));
}

function certificateTable(certificates: readonly ListedCertificate[]): string {
  const { bold, green, red } = colorsOf(process.stdout);
  const rows = certificates.map(({ holder, notAfter, state }) => [
    holder.name,
    holder.kind === 'node' ? holder.role : holder.kind,
    notAfter.toISOString().slice(0, 'YYYY-MM-DD'.length),
    (state === 'valid' ? green : red)(state),
    holder.kind === 'node' ? holder.hosts.join(' ') : '',
  ]);
  return table([['name', 'kind', 'expires', 'state', 'hosts'].map(bold), ...rows]);
}

function days(text: string): number {
  const value = Number(text);
  if (Number.isInteger(value) && value >= 1 && value < LIFETIME_DAYS.authority) return value;
  throw new InvalidArgumentError(`expected a whole number from 1 to ${LIFETIME_DAYS.authority - 1}`);
}
