import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { builtProgram, eventually } from '@synod/harness';
import { connect } from '@synod/sdk';
import { Place } from './test-cluster';

it('a watch whose reader stalls fails instead of growing', async () => {
  const place = await Place.find();
  await place.start(['--single', '--shards=16']);
  const child = spawn(process.execPath, [builtProgram('cli'), 'watch', '', '--json', '--endpoints', place.endpoint]);
  try {
    const exited = once(child, 'exit');
    await using synod = await connect({ endpoints: [place.endpoint] });
    await eventually('the watch', () => synod.coordination.put('a', '').then(() => child.stdout.readableLength > 0));
    for (let count = 0; count < 60; count++) await synod.coordination.put('a', 'x'.repeat(1e6));
    await eventually('the error', () => child.stderr.readableLength > 0);
    expect(String(child.stderr.read())).toContain('the reader is too slow');
    child.stdout.resume();
    expect(await exited).toEqual([1, null]);
  } finally {
    child.kill('SIGKILL');
    await place.remove();
  }
});
