import path from 'node:path';
import { startCluster } from './start-cluster';

it('startCluster warns about the arguments that it ignores', async () => {
  const warn = jest.spyOn(process, 'emitWarning').mockReturnValue();
  const args = [{ program: path.join(__dirname, 'missing.js'), nodes: 3 }, true] as unknown as [];
  await expect(startCluster(...args)).rejects.toThrow('does not start');
  expect(warn.mock.calls).toEqual([[expect.stringContaining('ignores the option "nodes" and further arguments')]]);
  warn.mockRestore();
});
