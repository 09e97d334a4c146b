import { type ClientPorts, FailoverClient } from '@synod/routing';
import { storageProtocol, type StorageResponse } from '@synod/messages';
import {
  clusterCodec,
  clusterKey,
  type Coordination,
  type CoordinationEntry,
  nodeCodec,
  nodeKey,
} from '@synod/metadata';
import { callWithin, SynodError } from '@synod/runtime';
import type { StorageNodeOptions } from '../node-options';
import { RESCUE_ADVICE } from './outage-log';
import { nodeAt } from '../replicas/peer-addresses';

const PING = { tryTimeoutUs: 1_000_000 } as const;
const RETRY_US = 100_000;

type Pong = StorageResponse & { kind: 'pong' };

/**
 * Prevents a node from registering under the id of another running node (invariant `living-node-keeps-its-id`). Without this check, the
 * cluster would conclude that the running node had lost its disk, and would discard that node's replicas.
 */
export class Admission {
  /** Response that this process sends to a ping. */
  readonly pong: Pong;
  private stopped = false;

  constructor(
    private readonly ports: ClientPorts & { readonly coordination: Coordination },
    private readonly self: Pick<StorageNodeOptions, 'nodeId' | 'incarnation' | 'clusterId' | 'returnsTo'>,
  ) {
    this.pong = { kind: 'pong', nodeId: self.nodeId, runId: ports.random.bytes(8).toString('hex') };
  }

  /**
   * Waits until no other data folder is registered under this node's id, or until `stop` is called.
   * @throws {SynodError} `failed-precondition` if the data folder belongs to another cluster, or if a running node has the same id
   */
  async pass(): Promise<void> {
    while (!this.stopped) {
      const verdict = await this.check().catch((error: unknown) => {
        if (error instanceof SynodError) return 'wait';
        throw error;
      });
      if (verdict instanceof SynodError) throw verdict;
      if (verdict === 'admitted') return;
      await new Promise<void>((resolve) => this.ports.timers.after(RETRY_US, resolve));
    }
  }

  stop(): void {
    this.stopped = true;
  }

  private async check(): Promise<'admitted' | 'wait' | SynodError> {
    const { nodeId, incarnation, returnsTo, clusterId = returnsTo } = this.self;
    const read = async (key: Buffer) => (await this.ports.coordination.range(key)).entries[0];
    const [cluster, registration] = await Promise.all([read(clusterKey()), read(nodeKey('storage-shard', nodeId))]);
    const found = cluster && clusterCodec.decode(cluster).clusterId;
    if (found !== undefined && clusterId !== undefined && found !== clusterId)
      return otherCluster(nodeId, clusterId, found);
    if (registration === undefined) return 'admitted';

    const other = nodeCodec.decode(registration);
    const pong = await this.ping(other.address);
    const reachedItself = pong?.runId === this.pong.runId;
    if (pong?.nodeId === nodeId && !reachedItself) return idInUse(nodeId, other.address);
    if (other.incarnation === incarnation) return 'admitted';
    // If this process has taken over the address, the registered process has ended. Otherwise only the lease can tell.
    if (reachedItself) await this.remove(registration);
    else
      this.ports.log.warn('another data folder is registered under this node id; waiting for its lease to end', {
        address: other.address,
      });
    return 'wait';
  }

  private async remove({ key, modRevision }: CoordinationEntry): Promise<void> {
    await this.ports.coordination.transaction({
      compare: [{ key, target: 'mod-revision', equals: modRevision }],
      success: [{ kind: 'delete', key }],
      failure: [],
    });
  }

  private async ping(address: string): Promise<Pong | undefined> {
    const client = new FailoverClient(this.ports, storageProtocol());
    const call = callWithin(this.ports.clock, PING.tryTimeoutUs);
    const answer = await client.ask(nodeAt(address), { kind: 'ping', shard: 0 }, call, PING).catch(() => undefined);
    client.close();
    return answer;
  }
}

/** Returns the error for a mismatch between the cluster ids of the data folder and the coordination service. */
export function otherCluster(nodeId: string, ofFolder: string, ofService: string): SynodError {
  return new SynodError(
    'failed-precondition',
    `the data folder of ${nodeId} belongs to cluster ${ofFolder}, the coordination service to ${ofService}; correct --consensus, or use an empty --data-dir. If the folder's cluster is lost, ${RESCUE_ADVICE}`,
  );
}

function idInUse(nodeId: string, address: string): SynodError {
  return new SynodError(
    'failed-precondition',
    `storage node ${nodeId} is already running at ${address}; stop that node first, or use another --node-id with an empty --data-dir (see \`synod node list\`)`,
  );
}
