import { drawFaultPlan } from '../draw-plan';
import type { Drain } from '../driver';
import { jsonProtocol } from '../json-protocol';
import { Nemesis } from '../nemesis';
import type { NodePorts } from '../sim-node';
import { World } from '../world';

const gossip = jsonProtocol<{ readonly hop: number }, { readonly hop: number }>('/test.Gossip/Exchange');
const HOPS_MAX = 40;
const NAMES = ['a', 'b', 'c'];

/**
 * Simulates a small cluster under random faults for two virtual seconds. The cluster uses every simulated interface. Returns the digest of
 * the run's trace.
 */
export async function chatter(
  seed: number,
  options: { readonly extraDraw?: boolean; readonly drain?: Drain } = {},
): Promise<string> {
  const plan = drawFaultPlan(seed, { servers: NAMES, horizonUs: 1_500_000, datagramProtocols: [gossip.name] });
  const world = new World({ seed, shape: plan.shape, drain: options.drain ?? 'turning' });
  for (const name of NAMES) world.addNode(name, (ports) => gossiper(name, ports, options.extraDraw === true)).start();
  new Nemesis(world, plan).start();
  await world.run(2_000_000);
  return world.trace.digest();
}

async function gossiper(name: string, ports: NodePorts, extraDraw: boolean): Promise<void> {
  const file = await ports.disk.open('log', { create: true });
  await ports.disk.syncDirectory('');
  let size = await file.size();
  if (extraDraw) ports.random.below(2);
  ports.transport.serve(gossip, (connection) => ({
    receive: ({ hop }) => {
      ports.log.debug('heard', { hop, at: ports.clock.monotonicUs() });
      void (async () => {
        await file.write(size++, Buffer.from([hop]));
        await file.sync();
        ports.store.transaction((tx) => tx.put(Buffer.from([hop & 0xff]), Buffer.from(name)));
        if (hop < HOPS_MAX) connection.send({ hop: hop + 1 });
      })();
    },
    closed: () => undefined,
  }));
  const dial = (): void => {
    const other = NAMES[ports.random.below(NAMES.length)] as string;
    const connection = ports.transport.connect(gossip, `${other}:1`, {
      receive: ({ hop }) => void connection.send({ hop: hop + 1 }),
      closed: () => undefined,
    });
    connection.send({ hop: 0 });
    ports.timers.after(50_000 + ports.random.below(50_000), dial);
  };
  dial();
}

/**
 * Runs one simulation.
 * @param argument seed and optional mode: `7,frozen`
 */
export function main(argument: string): Promise<string> {
  const [seed, drain] = argument.split(',');
  return chatter(Number(seed), drain === undefined ? {} : { drain: drain as Drain });
}
