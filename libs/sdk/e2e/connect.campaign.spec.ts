import { freePorts } from '@synod/harness';
import { connect } from '../src/sdk';

it('a client waits for a cluster as long as it is told, also beyond the time limit of one call', async () => {
  const [port] = await freePorts(1);
  const startMs = performance.now();
  await expect(connect({ endpoints: [`127.0.0.1:${port}`], timeoutMs: 12_000 })).rejects.toMatchObject({
    kind: 'unavailable',
  });
  // A busy machine can only make the wait longer. Calls give up after 8 s.
  expect(performance.now() - startMs).toBeGreaterThan(10_000);
});
