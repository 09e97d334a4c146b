import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import type { Sample } from '../measure';
import type { System } from './system';
import type { WorkloadName } from './workloads';

/** Addresses of a running system. */
export type Target =
  | { readonly system: 'synod'; readonly endpoints: readonly string[] }
  | { readonly system: 'redis' | 'postgres'; readonly port: number };

/** Message that makes a client process run a load. The process answers with a `Sample`. */
export interface Order {
  readonly target: Target;
  readonly workload: WorkloadName | 'transfer';
  /** Number of keys from which each operation draws one. */
  readonly keys: number;
  readonly inflight: number;
  readonly seconds: number;
}

/** Fields that the orders of all client programs have. */
interface Share {
  readonly workload: string;
  readonly inflight: number;
}

/** Clients in processes of their own, like the workers of a web server. Each has its own connections. */
export class ClientProcesses<Load extends Share = Order> implements System {
  private readonly children: ChildProcess[];

  constructor(count: number, main = 'client-main.js') {
    const program = path.join(__dirname, main);
    this.children = Array.from({ length: count }, () => fork(program, { serialization: 'advanced' }));
  }

  /** Runs a load. The processes share the calls in flight evenly. */
  async run(order: Load): Promise<Sample> {
    const inflight = order.inflight / this.children.length;
    const samples = await Promise.all(this.children.map((child) => ask(child, { ...order, inflight })));
    return {
      operations: samples.reduce((sum, { operations }) => sum + operations, 0),
      seconds: Math.max(...samples.map(({ seconds }) => seconds)),
      latenciesMs: samples.flatMap(({ latenciesMs }) => latenciesMs),
    };
  }

  processes(): { readonly role: string; readonly pid: number }[] {
    return this.children.map(({ pid = 0 }) => ({ role: 'client', pid }));
  }

  async remove(): Promise<void> {
    await Promise.all(this.children.filter((child) => child.kill()).map((child) => once(child, 'exit')));
  }
}

function ask(child: ChildProcess, order: Share): Promise<Sample> {
  return new Promise((resolve, reject) => {
    const ended = (): void => reject(new Error(`a client process ended during "${order.workload}"`));
    child.once('exit', ended).once('message', (sample: Sample) => {
      child.off('exit', ended);
      resolve(sample);
    });
    child.send(order);
  });
}
