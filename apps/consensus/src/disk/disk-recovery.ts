import { invariant } from '@synod/invariant';
import type { NodeId } from '@synod/groups';
import { type Disk, type Log, type Random, SynodError, type Timers, type Transport } from '@synod/runtime';
import { TableStore, type TableStoreOptions } from '@synod/table-engine';
import { replay } from '@synod/wal';
import { awaitRoom, type CorruptFolder, notRepaired } from '@synod/membership';
import { WAL_FOLDER } from '../data-format';
import { Bootstrap, type InitialMember } from '../membership/bootstrap';
import { BootstrapStore } from '../membership/bootstrap-store';

/** Contents of a data folder, for the corruption check at startup. */
export interface FolderContents {
  readonly disk: Disk;
  /** Corruption report saved in the data folder by an earlier run. */
  readonly recorded?: string;
  /** Checks the store. Rejects with `corrupt` if it is damaged. */
  readonly checkStore: () => Promise<void>;
}

export interface DiskRecoveryOptions {
  readonly nodeId: NodeId;
  readonly initialMembers: readonly InitialMember[];
  readonly token?: string;
  readonly folder: CorruptFolder;
  readonly peerTransport: Transport;
  readonly ports: { readonly timers: Timers; readonly random: Random; readonly log: Log };
}

/** Interval between log reminders that a corrupt node is still waiting for the other members. */
const REMINDER_US = 30_000_000;

/**
 * Checks all files of a data folder for corruption.
 * @returns an error that describes the corruption, or undefined if all files are intact
 * @throws {Error} if a file cannot be read
 */
export async function findCorruption({ disk, recorded, checkStore }: FolderContents): Promise<SynodError | undefined> {
  if (recorded !== undefined) return new SynodError('corrupt', recorded);
  try {
    await new BootstrapStore(disk).read();
    await replay({ disk, folder: WAL_FOLDER, onRecord: () => undefined });
    await checkStore();
    return undefined;
  } catch (error) {
    if (error instanceof SynodError && error.kind === 'corrupt') return error;
    throw error;
  }
}

/**
 * Verifies every byte of a store that is not open, and changes nothing.
 * @throws {SynodError} `corrupt`, with the location of the damage
 */
export async function checkTables(options: TableStoreOptions): Promise<void> {
  const store = await TableStore.open({ ...options, mode: 'read-only' });
  await store.scrub(() => Promise.resolve()).finally(() => store.close());
}

/**
 * Checks that this node can replace its corrupt data with a copy from the other members.
 * @throws {SynodError} if a repair is impossible or not allowed
 */
export async function checkRepairable(initialMembers: readonly InitialMember[], folder: CorruptFolder): Promise<void> {
  if (initialMembers.length === 1 || folder.clusterId === undefined) {
    throw new SynodError('failed-precondition', 'no other member has its data');
  }
  await folder.checkQuarantineRoom();
}

/**
 * Replaces a corrupt replica. First, the cluster removes the old replica and accepts this node as a new replica. Then this node moves the
 * old contents of its data folder to quarantine. Resolves when the data folder is empty.
 *
 * Invariant `taken-back-first`: all files stay in place until a majority of the other members has accepted this node as a new replica.
 * @throws {SynodError} `corrupt` if this node cannot rejoin the cluster
 */
export async function recoverDisk(corruption: SynodError, options: DiskRecoveryOptions): Promise<void> {
  const { nodeId, initialMembers, token, folder, peerTransport, ports } = options;
  const { clusterId } = folder;
  await awaitRoom(() => checkRepairable(initialMembers, folder), ports).catch((reason: unknown) => {
    throw notRepaired(corruption, reason);
  });
  invariant(clusterId !== undefined, 'taken-back-first', () => `${nodeId} has no cluster to rejoin`);
  const incarnation = await folder.reserveIncarnation();
  const bootstrap = new Bootstrap({
    nodeId,
    incarnation,
    initialMembers,
    returnsTo: clusterId,
    ...(token === undefined ? {} : { token }),
    store: { read: () => Promise.resolve(undefined), write: () => Promise.resolve() },
    ports: { ...ports, transport: withoutServing(peerTransport) },
  });
  const stopReminders = remind(corruption, clusterId, ports);
  try {
    const { clusterId: acceptedBy, joined } = await bootstrap.establish();
    const isAccepted = joined?.members.some((member) => member.nodeId === nodeId && member.incarnation === incarnation);
    invariant(acceptedBy === clusterId && isAccepted === true, 'taken-back-first', () => `${nodeId} by ${acceptedBy}`);
  } catch (reason) {
    if (reason instanceof SynodError) throw notRepaired(corruption, reason);
    throw reason;
  } finally {
    stopReminders();
    bootstrap.stop();
  }
  const place = await folder.quarantine();
  ports.log.warn('rejoined as a new replica; moved the old contents of the data folder to quarantine', {
    place,
    incarnation,
    corruption: corruption.message,
  });
}

/** Returns a transport that makes outgoing connections but accepts no incoming ones. */
function withoutServing(transport: Transport): Transport {
  return {
    connect: (protocol, address, handler) => transport.connect(protocol, address, handler),
    serve: () => undefined,
  };
}

/**
 * Logs the corruption immediately and then periodically.
 * @returns a function that stops the logging
 */
function remind(
  corruption: SynodError,
  cluster: string,
  { log, timers }: { readonly log: Log; readonly timers: Timers },
): () => void {
  let cancel = (): void => undefined;
  const write = (): void => {
    log.error('the data folder is corrupt; asking the other members to replace its contents', {
      corruption: corruption.message,
      cluster,
    });
    cancel = timers.after(REMINDER_US, write);
  };
  write();
  return () => cancel();
}
