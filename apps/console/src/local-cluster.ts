import path from 'node:path';
import { addressOf, type ClusterPlan, type Supervisor } from '@synod/launcher';
import { SynodError } from '@synod/runtime';
import type { NodeAddress } from '@synod/sdk';
import { processUsing } from '@synod/service-kit';
import type { NodeAction } from './api';

/** Time after which a paused node is resumed automatically. While paused, a process cannot notice that its parent has exited. */
const PAUSE_MS = 30_000;

/** Development cluster on the console's own machine. */
export interface LocalClusterOptions {
  readonly plan: () => ClusterPlan;
  /** Folder that contains the data folders of all nodes. */
  readonly folder: string;
  /**
   * Way in which the console controls the nodes' processes:
   * - a supervisor in this process: a killed node stays down until the visitor starts it
   * - `signals`: other processes supervise the nodes and restart a killed node
   * - `none`: the console offers no actions
   */
  readonly control: Pick<Supervisor, 'kill' | 'start' | 'running'> | 'signals' | 'none';
  /** Reports whether the cluster is still starting. The console offers no actions during startup, because killing a node would abort it. */
  readonly isStarting?: () => boolean;
}

/** Kills and pauses the nodes of a development cluster, so that a visitor can watch the recovery. */
export class LocalCluster {
  /** Functions that resume the paused nodes, by node id. */
  private readonly paused = new Map<string, () => void>();

  private readonly onExit = (): void => this.close();

  constructor(private readonly options: LocalClusterOptions) {
    process.once('exit', this.onExit);
  }

  nodes(): NodeAddress[] {
    return this.options
      .plan()
      .processes.map((node) => ({ service: node.service, nodeId: node.id, address: addressOf(node) }));
  }

  actionsFor(id: string): NodeAction[] {
    const { control, plan, isStarting } = this.options;
    if (control === 'none' || isStarting?.() === true || !plan().processes.some((node) => node.id === id)) return [];
    if (control !== 'signals' && !control.running().some((node) => node.id === id)) return ['start'];
    return ['kill', this.paused.has(id) ? 'resume' : 'pause'];
  }

  /** @throws {SynodError} `failed-precondition` if the action is not possible now */
  async act(id: string, action: NodeAction): Promise<void> {
    const { control } = this.options;
    if (!this.actionsFor(id).includes(action))
      throw new SynodError('failed-precondition', `the console cannot ${action} ${id} now`);
    if (action === 'resume') return this.paused.get(id)?.();
    if (action === 'pause') return this.pause(id, await this.pidOf(id));
    if (typeof control === 'object') await (action === 'kill' ? control.kill(id) : control.start([id]));
    else signal(await this.pidOf(id), 'SIGKILL');
    this.paused.get(id)?.();
  }

  /** Resumes all paused nodes, so that they can stop in order. */
  close(): void {
    process.off('exit', this.onExit);
    for (const resume of this.paused.values()) resume();
  }

  private pause(id: string, pid: number): void {
    if (this.paused.has(id)) return;
    const resume = (): void => {
      clearTimeout(timer);
      this.paused.delete(id);
      signal(pid, 'SIGCONT');
    };
    const timer = setTimeout(resume, PAUSE_MS);
    this.paused.set(id, resume);
    signal(pid, 'SIGSTOP');
  }

  private async pidOf(id: string): Promise<number> {
    const pid = (await processUsing(path.join(this.options.folder, id)))?.pid;
    if (pid === undefined) throw new SynodError('failed-precondition', `${id} does not run yet`);
    // With `synod up --single`, the node would be the console itself.
    if (pid === process.pid) throw new SynodError('failed-precondition', `${id} runs in the console's own process`);
    return pid;
  }
}

function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
