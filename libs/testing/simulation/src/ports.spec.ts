import { describeDisk, describePointStore, describeRandom, describeStore, describeTime } from '@synod/runtime/testing';
import type { Disk, PointStore } from '@synod/runtime';
import { CALM } from './shape';
import type { NodePorts } from './sim-node';
import { World } from './world';

let seed = 1;

/** Runs a scenario on a simulated node until the scenario ends. */
async function onNode(
  scenario: (ports: NodePorts, world: World) => Promise<void> | void,
  world = new World({ seed: seed++ }),
): Promise<void> {
  let over = false;
  world
    .addNode('n', async (ports) => {
      await scenario(ports, world);
      over = true;
    })
    .start();
  expect(await world.run(() => over)).toBe(true);
}

describe.each([1, 2])('with fate %i', (fate) => {
  describeDisk('SimDisk', async (scenario) => {
    const world = new World({ seed: 1000 + fate });
    await throughLives(world, (ports) => ports.disk, scenario);
  });
  describeStore('SimStore', async (scenario) => {
    const world = new World({ seed: 2000 + fate });
    await throughLives(
      world,
      (ports) => ports.store,
      ({ disk, powerCut }) => scenario({ store: disk, powerCut }),
    );
  });

  describePointStore('SimStore with slow ranges', async (scenario) => {
    const world = new World({ seed: 2000 + fate });
    await throughLives(
      world,
      (ports) => ports.pointStore,
      ({ disk, powerCut }) => scenario({ store: disk, powerCut }),
    );
  });
});

/** Runs a test scenario against a simulated node's disk or store. The scenario runs outside the node, so it continues after power cuts. */
async function throughLives<P extends Disk | PointStore>(
  world: World,
  portOf: (ports: NodePorts) => P,
  scenario: (bench: { readonly disk: P; powerCut(): Promise<P> }) => Promise<void> | void,
): Promise<void> {
  const node = world.addNode<NodePorts>('n', (ports) => ports);
  const boot = (): Promise<P> =>
    new Promise((resolve) => {
      world.after(0, () => {
        node.kill('power');
        node.start();
        world.after(1, () => {
          if (node.host !== undefined) resolve(portOf(node.host));
        });
      });
    });
  let over = false;
  let failure: Error | undefined;
  world.after(0, () => {
    void (async () => {
      try {
        await scenario({ disk: await boot(), powerCut: boot });
      } catch (error) {
        failure = error as Error;
      }
      over = true;
    })();
  });
  expect(await world.run(() => over)).toBe(true);
  if (failure !== undefined) throw failure;
}

describeTime('SimClock', (scenario) => onNode((ports) => scenario(ports)));
describeTime('SimClock with drift, and late timers', async (scenario) => {
  const shape = { ...CALM, timers: { latenessUsMax: 20_000, turnUsMax: 500 } };
  const world = new World({ seed: seed++, shape });
  await onNode((ports) => {
    world.node('n').clock.setError({ wallOffsetMs: -5_000, driftPpm: -200, wallDriftPpm: 100_000 });
    return scenario(ports);
  }, world);
});
describeRandom('Draws', () => new World({ seed: seed++ }).draws('host', 'n'));
