// Storage nodes join and leave a cluster of `synod up` through `cluster.json`: `synod node` edits the file, and `synod up` follows.
import { watch } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import {
  addressesOf,
  checkPortsAreFree,
  type ClusterPlan,
  DEFAULT_PORT_BASE,
  fixedPorts,
  loadPlan,
  planStorageNode,
  type ProcessPlan,
  savePlan,
  type Supervisor,
  withProcess,
} from '@synod/launcher';
import { lockFolder, SynodError } from '@synod/runtime';
import { lineOf } from './failure';

/** Name of the lock file that guards changes of `cluster.json`. */
export const PLAN_LOCK = 'plan.lock';
/** Interval at which the plan is read without a notification. Some file systems send none. */
const POLL_MS = 5_000;

/**
 * Watches the saved cluster plan, and starts or stops processes to match the plan. The promise never resolves, but does not keep
 * this process alive.
 */
export async function followPlan(folder: string, supervisor: Supervisor): Promise<never> {
  let reported = '';
  let changed = new AbortController();
  changed.abort(); // The plan may have changed before the watch began.
  try {
    watch(folder, { persistent: false }, () => changed.abort()).on('error', () => undefined);
  } catch {
    // The system has no watches left, so only the polling remains.
  }
  for (;;) {
    await pause(POLL_MS, undefined, { ref: false, signal: changed.signal }).catch(() => undefined);
    changed = new AbortController();
    try {
      const plan = await loadPlan(folder);
      if (plan !== undefined && idsOf(plan).join() !== idsOf(supervisor.plan).join())
        await supervisor.replan({ ...supervisor.plan, processes: plan.processes });
    } catch (error) {
      // A damaged file must not stop a running cluster.
      if (lineOf(error) !== reported) process.stderr.write((reported = lineOf(error)));
    }
  }
}

/** Loads the plan of the local cluster in `folder`. Returns undefined if none of the `endpoints` belongs to that cluster. */
export async function localPlan(folder: string, endpoints: readonly string[]): Promise<ClusterPlan | undefined> {
  // An unreadable local folder must not stop a command that addresses another cluster.
  const plan = await loadPlan(folder).catch(() => undefined);
  return plan && addressesOf(plan, 'consensus').some((member) => endpoints.includes(member)) ? plan : undefined;
}

/**
 * Adds a storage node to the saved plan.
 * @param usedIds ids of the storage nodes that the cluster knows, including removed nodes
 */
export function addLocalNode(folder: string, usedIds: readonly string[]): Promise<ProcessPlan> {
  return withLockedPlan(folder, async (plan) => {
    const portBase = plan.processes.find(({ service }) => service === 'consensus')?.ports.client ?? DEFAULT_PORT_BASE;
    const node = planStorageNode([...usedIds, ...idsOf(plan)], fixedPorts(portBase));
    await checkPortsAreFree([node]);
    await savePlan(folder, await withProcess(plan, node));
    return node;
  });
}

/** Drops a node from the saved plan. The node's data folder stays. */
export function dropLocalNode(folder: string, nodeId: string): Promise<void> {
  return withLockedPlan(folder, (plan) =>
    savePlan(folder, { ...plan, processes: plan.processes.filter(({ id }) => id !== nodeId) }),
  );
}

async function withLockedPlan<T>(folder: string, work: (plan: ClusterPlan) => Promise<T>): Promise<T> {
  const lock = await lockFolder(folder, PLAN_LOCK).catch((cause: unknown) => {
    if (!(cause instanceof SynodError)) throw cause;
    const reason = `the cluster in ${folder} runs with --single, or another command is changing its nodes`;
    throw new SynodError('failed-precondition', `${reason}; start it without --single, or try again`, { cause });
  });
  try {
    const plan = await loadPlan(folder);
    if (plan === undefined) throw new SynodError('not-found', `${folder} has no cluster; correct --data`);
    return await work(plan);
  } finally {
    await lock.release();
  }
}

function idsOf({ processes }: ClusterPlan): string[] {
  return processes.map(({ id }) => id);
}
