import { SeedFailure } from '../failure';
import { World } from '../world';

/**
 * Simulates a node with an unhandled promise rejection, and returns the resulting error as text. Run this function outside Jest, because
 * Jest would intercept the rejection.
 */
export async function main(): Promise<string> {
  const world = new World({ seed: 1 });
  world
    .addNode('n1', (ports) => {
      void ports.disk.open('missing');
      return {};
    })
    .start();
  world.after(1_000_000, () => world.fail(new Error('the world continued')));
  const failure = await world.run(2_000_000).catch((error: unknown) => error);
  return failure instanceof SeedFailure
    ? `${failure.invariant} on ${failure.node}: ${String(failure.cause)}`
    : 'no failure';
}
