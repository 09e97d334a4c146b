import { type ClientPorts, Routing, ShardRouter } from '@synod/routing';
import { awaitRoom, type CorruptFolder, notRepaired } from '@synod/membership';
import { type Coordination, isSameFolder, type NodeFolder } from '@synod/metadata';
import { type Disk, SynodError } from '@synod/runtime';
import { replay } from '@synod/wal';
import { WAL_FOLDER } from '../folders';
import { RESCUE_ADVICE } from './outage-log';
import { otherCluster } from './admission';

const RETRY_US = 1_000_000;

export interface DiskRecoveryOptions {
  readonly self: NodeFolder;
  readonly folder: Omit<CorruptFolder, 'reserveIncarnation'>;
  readonly ports: ClientPorts & { readonly coordination: Coordination };
}

/**
 * Checks the log of a node that has joined a cluster. Changes nothing.
 * @throws {SynodError} `corrupt` if the log is damaged or missing
 */
export async function checkLog(disk: Disk): Promise<void> {
  const hasFolder = (await disk.list('')).includes(WAL_FOLDER);
  if (hasFolder && (await replay({ disk, folder: WAL_FOLDER, onRecord: () => undefined })).newestSegment > 0) return;
  throw new SynodError('corrupt', 'the write-ahead log is missing, and a node without its log must not vote');
}

/**
 * Moves the contents of a corrupt data folder to quarantine. The node then starts as if its disk were blank.
 *
 * Invariant `last-copy-stays`: files are moved only after each of the node's shards has confirmed that it has a majority without this node.
 * @throws {SynodError} `corrupt` if the other nodes cannot replace the data
 */
export async function recoverDisk(corruption: SynodError, options: DiskRecoveryOptions): Promise<void> {
  const { folder, ports } = options;
  ports.log.error('the data folder is corrupt; checking that the other nodes can replace its contents', {
    corruption: corruption.message,
  });
  const routing = new Routing(ports);
  const router = new ShardRouter(ports, routing);
  try {
    await awaitRoom(() => folder.checkQuarantineRoom(), ports);
    await waitForMajorities(routing, router, options);
  } catch (reason) {
    throw reason instanceof SynodError ? notRepaired(corruption, reason) : reason;
  } finally {
    router.close();
    routing.close();
  }
  ports.log.warn('moved the old contents of the data folder to quarantine; returning with new replicas', {
    place: await folder.quarantine(),
  });
}

async function waitForMajorities(
  routing: Routing,
  router: ShardRouter,
  { self, folder, ports }: DiskRecoveryOptions,
): Promise<void> {
  const { clusterId } = await routing.ready();
  if (folder.clusterId !== undefined && folder.clusterId !== clusterId)
    throw otherCluster(self.nodeId, folder.clusterId, clusterId);
  for (const shard of routing.map.shards) {
    const members = routing.reportOf(shard)?.members ?? [];
    if (!members.some((member) => isSameFolder(member, self))) continue;
    if (members.every((member) => member.learner || isSameFolder(member, self)))
      throw new SynodError('failed-precondition', `no other node has shard ${shard}; ${RESCUE_ADVICE}`);
    while (!(await hasMajority(router, shard))) {
      ports.log.error(
        'the data folder is corrupt, and stays untouched until its shards have a majority without this node',
        { shard, advice: `if no majority returns, ${RESCUE_ADVICE}` },
      );
      await new Promise<void>((resolve) => ports.timers.after(RETRY_US, resolve));
    }
  }
}

/**
 * Reports whether a shard has a working majority without this corrupt node. The local replicas are stopped, so a read-index request
 * succeeds only if the other replicas form a majority.
 */
function hasMajority(router: ShardRouter, shard: number): Promise<boolean> {
  return router.send({ kind: 'read-index', shard }).then(
    () => true,
    () => false,
  );
}
