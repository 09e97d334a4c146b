import type { Cluster } from '../machines/cluster';
import { command } from '../machines/command';

/**
 * Makes the cluster lose acknowledged writes, to show that the checkers notice. Copies all disks, lets the clients work, and then puts the
 * copies back. No system survives that.
 * @param work function that waits until the clients have written more
 */
export async function sabotage(cluster: Cluster, work: () => Promise<unknown>): Promise<void> {
  const whileDown = async (script: string): Promise<void> => {
    await Promise.all(cluster.processes.map((each) => each.kill()));
    for (const { disk } of Object.values(cluster.machines)) await command('sh', ['-c', script, 'sh', disk.folder]);
    cluster.start();
    await work();
  };
  await whileDown('cp -a "$1" "$1.copy"');
  await whileDown('rm -r "$1"/* && cp -a "$1.copy"/. "$1" && rm -r "$1.copy"');
}
