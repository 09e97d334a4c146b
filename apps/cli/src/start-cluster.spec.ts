import { shareCluster } from './shared-cluster';
import { startCluster } from './start-cluster';

it.each([
  [[{ secured: true }], 'leave out "secured"'],
  [[{ secure: 'false' }], 'true or false'],
  [[true], 'pass an object'],
  [[{}, { secure: true }], 'takes one argument'],
])('startCluster refuses the arguments %j', async (args, message) => {
  await expect(startCluster(...(args as []))).rejects.toThrow(message);
});

it('shareCluster refuses an unknown option', async () => {
  await expect(shareCluster({ nodes: 3 } as object)).rejects.toThrow('leave out "nodes"');
});
