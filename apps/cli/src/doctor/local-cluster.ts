import { open } from 'node:fs/promises';
import path from 'node:path';
import { addressOf, type ClusterPlan } from '@synod/launcher';
import { localAddress } from '@synod/rpc';
import type { KnownNode, NodeFacts } from './facts';

/** Number of bytes that are read from the end of a log file. */
const TAIL_BYTES = 64 * 1024;

/** Cluster of `synod up` on this machine. Its folder contains the node list and the log files, even while the cluster is stopped. */
export interface LocalCluster {
  readonly folder: string;
  readonly plan: ClusterPlan;
}

export function plannedNodes({ plan }: LocalCluster): KnownNode[] {
  return plan.processes.map((process) => ({
    service: process.service,
    nodeId: process.id,
    address: addressOf(process),
    httpAddress: localAddress(process.ports.http),
  }));
}

/** Returns the last lines of a node's log file; undefined if the node is not in the cluster plan or the file cannot be opened. */
export async function logFileOf({ folder, plan }: LocalCluster, nodeId: string): Promise<NodeFacts['logFile']> {
  if (!plan.processes.some(({ id }) => id === nodeId)) return undefined;
  const name = path.join(folder, 'logs', `${nodeId}.log`);
  const file = await open(name).catch(() => undefined);
  if (file === undefined) return undefined;
  try {
    const position = Math.max(0, (await file.stat()).size - TAIL_BYTES);
    const { buffer, bytesRead } = await file.read(Buffer.alloc(TAIL_BYTES), 0, TAIL_BYTES, position);
    const lines = buffer.toString('utf8', 0, bytesRead).trimEnd().split('\n');
    // Audit lines name users and their rights. The first line may be incomplete.
    return {
      path: name,
      lines: lines.slice(position > 0 ? 1 : 0).filter((line) => !line.includes('"message":"audit"')),
    };
  } finally {
    await file.close();
  }
}
