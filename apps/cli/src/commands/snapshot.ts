import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { open, rename, rm, type FileHandle } from 'node:fs/promises';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { Command, InvalidArgumentError, Option } from 'commander';
import { serviceDefinition } from '@synod/messages';
import { type GrpcChannels, statusOf } from '@synod/rpc';
import { openPrivate, PRIVATE_FILE, syncFile, SynodError } from '@synod/runtime';
import { NODE_ID, UsageError } from '@synod/service-kit';
import { PROGRAMS } from '../foreground';
import { table } from '../format';
import {
  checkNoNamespace,
  targetOf,
  type Target,
  tokenFor,
  withChannels,
  withEndpoints,
  type EndpointOptions,
} from '../session';
import { SYNOD } from '../terminal';

const DIGEST_BYTES = 32;

interface SaveOptions extends EndpointOptions {
  readonly dataDir?: string;
  readonly withoutLog?: boolean;
  readonly allowStale?: boolean;
  readonly allowCorrupt?: boolean;
}

/** Details of a snapshot that was built from a stopped member's data folder. */
interface SavedFolder {
  readonly member: string;
  readonly revision: string;
  readonly round: number;
  readonly instance: number;
  readonly fromLog: number;
  readonly unconfirmed: number;
  readonly removed: boolean;
  readonly corruption?: string;
  readonly sizeBytes: number;
}

interface RestoreOptions {
  readonly data: string;
  readonly consensus: string;
  readonly members?: string;
  readonly bumpRevision?: string;
  readonly markCompacted?: boolean;
  readonly skipHashCheck?: boolean;
}

const SAVE_HELP = `
If the cluster checks users, saving needs the role root. A majority must confirm that the member has
all writes, unless you pass --allow-stale or --data-dir.

Examples:
  synod snapshot save coordination.snapshot
  synod snapshot save last.snapshot --data-dir /var/lib/synod/consensus-3`;

const RESTORE_HELP = `
For members on other machines, give --members the names of their --initial-cluster, and move each
folder to its machine. Use each folder only once. If no client has written since the snapshot,
--bump-revision 0 keeps the revision and the history.

Examples:
  synod snapshot restore coordination.snapshot --data restored
  synod snapshot restore etcd.snapshot --data restored --members infra0,infra1,infra2 --bump-revision 0`;

export function snapshotCommand(): Command {
  const snapshot = new Command('snapshot').description(
    'Save the coordination keys to a file, and create a new cluster from it.',
  );
  snapshot.addCommand(
    withEndpoints(new Command('save'))
      .description(
        'Save the keys of one consensus member, as "etcdctl snapshot save" does. For the data of the store, use "backup save".',
      )
      .argument('<file>', 'must not exist')
      .addOption(
        new Option(
          '--data-dir <folder>',
          'of a consensus member that does not run, in place of one that does: when a majority is gone for good',
        ).conflicts(['endpoints', 'certsDir', 'user', 'credentials', 'cacert', 'cert', 'key']),
      )
      .option('--without-log', 'with --data-dir: save the store alone, if the log is corrupt')
      .option(
        '--allow-stale',
        'save a member that may lack later writes: one without a majority, or one that was removed',
      )
      .option('--allow-corrupt', 'with --data-dir: save a member that has found corruption')
      .addHelpText('after', SAVE_HELP)
      .action((file: string, options: SaveOptions) => save(file, options)),
  );
  snapshot.addCommand(
    new Command('status')
      .description('Check a snapshot, and show its content.')
      .argument('<file>')
      .option('--json', 'one JSON object')
      .action((file: string, { json }: { readonly json?: boolean }) => status(file, json === true)),
  );
  snapshot.addCommand(
    new Command('restore')
      .description('Create the data folders of a new consensus cluster from a snapshot of Synod or etcd.')
      .argument('<file>')
      .requiredOption('--data <folder>', 'must not exist; gets a data folder for each member')
      .option('--consensus <count>', 'number of members, with the names that synod up uses', '3')
      .option('--members <names>', 'names of the members instead, for example n1,n2,n3')
      .option(
        '--bump-revision <count>',
        'add only this number to the revision, and keep the history; by default it rises above all earlier ones',
        count,
      )
      .option(
        '--mark-compacted',
        'with --bump-revision: mark all earlier revisions as compacted, so that old watches fail',
      )
      .option('--skip-hash-check', "accept a file without a valid digest, such as a copy of etcd's member/snap/db")
      .addHelpText('after', RESTORE_HELP)
      .action((file: string, options: RestoreOptions) => restore(file, options)),
  );
  return snapshot;
}

async function save(file: string, options: SaveOptions): Promise<void> {
  const { dataDir, withoutLog, allowCorrupt } = options;
  if (dataDir === undefined && (withoutLog ?? allowCorrupt) !== undefined)
    throw new UsageError('--without-log and --allow-corrupt need a --data-dir');
  checkNoNamespace('a snapshot');
  const told = await whole(file, (handle, part) =>
    dataDir === undefined ? saveServed(handle, options) : saveFolder(part, dataDir, options),
  );
  process.stdout.write(`saved ${file}, ${told}\n`);
  process.stdout.write(
    `The file has the coordination keys, and none of the store's data. To save that, run "${SYNOD} backup save FOLDER".\n`,
  );
}

/** Writes a new file under a temporary name, and renames it when the content is complete. Never replaces an existing file. */
async function whole<T>(file: string, fill: (handle: FileHandle, part: string) => Promise<T>): Promise<T> {
  const part = `${file}.part`;
  await (await open(file, 'wx', PRIVATE_FILE.mode)).close();
  const handle = await openPrivate(part).catch(async (error: unknown) => {
    await rm(file, { force: true });
    throw error;
  });
  try {
    const filled = await fill(handle, part);
    await syncFile(handle);
    await rename(part, file);
    return filled;
  } catch (error) {
    await Promise.all([rm(file, { force: true }), rm(part, { force: true })]);
    throw error;
  } finally {
    await handle.close();
  }
}

async function saveServed(handle: FileHandle, options: SaveOptions): Promise<string> {
  const target = await targetOf(options);
  const [endpoint = ''] = target.endpoints;
  return withChannels(target, async (channels) => {
    if (options.allowStale !== true)
      await catchUp(channels, endpoint, target).catch((cause: unknown) => {
        if (cause instanceof SynodError && ['permission-denied', 'unauthenticated'].includes(cause.kind)) throw cause;
        throw new SynodError(
          'unavailable',
          `no majority confirms that ${endpoint} has all writes (${(cause as Error).message}); name another member, or save this one as it is with --allow-stale`,
          { cause },
        );
      });
    return download(handle, channels, target);
  });
}

/** Waits until a member has all acknowledged writes. It answers a linearizable read only then. */
async function catchUp(channels: GrpcChannels, endpoint: string, target: Target): Promise<void> {
  const { Range } = serviceDefinition('etcdserverpb.KV');
  const metadata = await tokenFor(channels, endpoint, target);
  await channels.callUnary(endpoint, Range, { key: Buffer.of(0) }, { metadata, deadlineMs: 10_000 });
}

async function download(handle: FileHandle, channels: GrpcChannels, target: Target): Promise<string> {
  const [endpoint = ''] = target.endpoints;
  const { Snapshot } = serviceDefinition('etcdserverpb.Maintenance');
  try {
    const metadata = await tokenFor(channels, endpoint, target);
    const digest = createHash('sha256');
    let held = Buffer.alloc(0);
    let size = 0;
    for await (const { blob } of channels.callServerStream(endpoint, Snapshot, {}, { metadata })) {
      await handle.write(blob);
      size += blob.length;
      // The last bytes of the file are the digest of all bytes before them. Hold back the last bytes until more data arrives.
      held = Buffer.concat([held, blob]);
      digest.update(held.subarray(0, Math.max(0, held.length - DIGEST_BYTES)));
      held = Buffer.from(held.subarray(Math.max(0, held.length - DIGEST_BYTES)));
    }
    if (!held.equals(digest.digest()))
      throw new SynodError('corrupt', 'the snapshot was damaged on its way; try again');
    return `${size} bytes from ${endpoint}`;
  } catch (error) {
    const failure = statusOf(error);
    throw failure === undefined
      ? error
      : new SynodError('unavailable', `${endpoint}: ${failure.details}`, { cause: error });
  }
}

async function saveFolder(file: string, folder: string, options: SaveOptions): Promise<string> {
  const { withoutLog = false, allowCorrupt = false, allowStale = false } = options;
  const saved = await runTool({ kind: 'save-folder', folder, file, withoutLog });
  const { member, revision, round, instance, fromLog, unconfirmed, removed, corruption, sizeBytes } =
    saved as unknown as SavedFolder;
  if (corruption !== undefined && !allowCorrupt)
    throw new SynodError(
      'corrupt',
      `${member} found corruption before it stopped (${corruption}); save another member, or this one with --allow-corrupt`,
    );
  if (removed && !allowStale)
    throw new SynodError(
      'failed-precondition',
      `the cluster removed ${member}, so it lacks all later writes; save another member, or this one with --allow-stale`,
    );
  const log = fromLog === 0 ? '' : `; instances from its log: ${fromLog}, by its vote alone: ${unconfirmed}`;
  return `${sizeBytes} bytes from ${folder}: ${member} at revision ${revision}, round ${round}, instance ${instance}${log}`;
}

async function status(file: string, json: boolean): Promise<void> {
  const found = await runTool({ kind: 'status', file });
  if (json) process.stdout.write(`${JSON.stringify(found)}\n`);
  else {
    const rows = Object.entries(found).map(([name, value]) => [name, String(value)]);
    process.stdout.write(table(rows.filter(([, value]) => value !== '')));
  }
}

async function restore(file: string, options: RestoreOptions): Promise<void> {
  const { bumpRevision, markCompacted = false, skipHashCheck = false } = options;
  if (markCompacted && (bumpRevision ?? '0') === '0')
    throw new UsageError('--mark-compacted needs a --bump-revision above 0');
  const members = membersOf(options);
  const flags = { bumpRevision, markCompacted, skipHashCheck };
  const outcome = await runTool({ kind: 'restore', file, folder: options.data, members, ...flags });
  process.stdout.write(`${JSON.stringify(outcome)}\n`);
}

function membersOf({ members, consensus }: RestoreOptions): string[] {
  const count = Number(consensus);
  const names = members?.split(',') ?? Array.from({ length: count }, (_, index) => `consensus-${index + 1}`);
  const wellNamed = names.every((name) => NODE_ID.test(name));
  if (!wellNamed || new Set(names).size < names.length || ![1, 3, 5, 7].includes(names.length)) {
    throw new UsageError('a cluster has 1, 3, 5 or 7 members with different names');
  }
  return names;
}

/** Runs the consensus service's snapshot tool. Only that service knows the snapshot format. */
export async function runTool(job: Readonly<Record<string, unknown>>): Promise<Record<string, unknown>> {
  const program = path.join(PROGRAMS, 'consensus', 'snapshot-main.js');
  const child = spawn(process.execPath, [program, JSON.stringify(job)], { stdio: ['ignore', 'pipe', 'pipe'] });
  const ended = new Promise<{ code: number | null; signal: string | null }>((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (code, signal) => resolve({ code, signal }));
  });
  const [output, complaint, { code, signal }] = await Promise.all([text(child.stdout), text(child.stderr), ended]);
  if (code !== 0) throw new Error(complaint.replace(/^error: /, '') || `${program} ended with ${signal ?? code}`);
  return JSON.parse(output) as Record<string, unknown>;
}

function count(given: string): string {
  if (!/^\d{1,18}$/.test(given)) throw new InvalidArgumentError('expected a whole number');
  return given;
}
