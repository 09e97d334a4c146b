import { arrive, type Rates, saturate } from './arrivals';
import { CROWDS } from './crowds';
import { ETCD_LOADS } from './etcd-loads';
import type { Order } from './flooder';
import { STORE_LOADS } from './store-loads';

/** Process of a `Flooder`. It takes its orders, and so its addresses, only from the benchmark that has started the cluster. */
function main(): void {
  // Nine calls in ten fail. Their stacks would cost more than the calls.
  Error.stackTraceLimit = 0;
  let call: () => Promise<unknown>;
  const obey = async (order: Order): Promise<Rates> => {
    switch (order.kind) {
      case 'saturate':
        return saturate(call, order.inflight, order.seconds);
      case 'arrive':
        return arrive(call, order.perSecond, order.seconds);
      case 'open': {
        const load = (order.api === 'store' ? STORE_LOADS : ETCD_LOADS)[order.load];
        if (load === undefined) throw new Error(`there is no load "${order.load}"`);
        call = await load.open(order.endpoints);
        break;
      }
      case 'gather':
        call = await CROWDS[order.crowd](order.endpoints);
        break;
      case 'once':
        await call();
    }
    return { offered: 0, useful: 0 };
  };
  process.on('message', (order: Order) => void obey(order).then((rates) => process.send?.(rates)));
  process.on('disconnect', () => process.exit(0));
}

main();
