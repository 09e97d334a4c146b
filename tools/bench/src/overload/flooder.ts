import { fork } from 'node:child_process';
import path from 'node:path';
import type { Rates } from './arrivals';
import type { CROWDS } from './crowds';
import { pin } from './target';

export type Order =
  | {
      readonly kind: 'open';
      readonly api: 'store' | 'etcd';
      readonly load: string;
      readonly endpoints: readonly string[];
    }
  | { readonly kind: 'saturate'; readonly inflight: number; readonly seconds: number }
  | { readonly kind: 'arrive'; readonly perSecond: number; readonly seconds: number }
  | { readonly kind: 'gather'; readonly crowd: keyof typeof CROWDS; readonly endpoints: readonly string[] }
  | { readonly kind: 'once' };

/** Time that an order may take beyond its own `seconds`. The process is then killed, whatever it does. */
const ORDER_MS_MAX = 180_000;

/** Process that makes the calls of a load. It is apart from the benchmark's own, so that it does not delay the bystander. */
export class Flooder implements Disposable {
  private readonly child = fork(path.join(__dirname, 'flood-main.js'), {
    execArgv: ['--max-semi-space-size=64'],
    // Linux shares the processor among sessions, and each node has its own. The process still ends with its parent.
    detached: true,
  });

  constructor() {
    if (this.child.pid !== undefined) pin(this.child.pid, 'clients');
  }

  order(order: Order): Promise<Rates> {
    const { child } = this;
    const limitMs = ORDER_MS_MAX + ('seconds' in order ? order.seconds * 1_000 : 0);
    const timer = setTimeout(() => child.kill('SIGKILL'), limitMs);
    return new Promise<Rates>((resolve, reject) => {
      const ended = (): void => reject(new Error(`the process of the load ended during "${order.kind}"`));
      child.once('exit', ended).once('message', (rates: Rates) => {
        child.off('exit', ended);
        resolve(rates);
      });
      child.send(order);
    }).finally(() => clearTimeout(timer));
  }

  [Symbol.dispose](): void {
    this.child.kill('SIGKILL');
  }
}
