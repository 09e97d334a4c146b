import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { whereProcessesShow } from '@synod/harness';
import { ProcessFamily } from './process-family.mjs';

whereProcessesShow('the processes of a command', () => {
  const start = ({ marker }: ProcessFamily) => spawn('cat', { detached: true, env: { ...process.env, [marker]: '' } });

  it('a process outside the group is killed, but not one of another command', async () => {
    const family = new ProcessFamily();
    const [own, other] = [start(family), start(new ProcessFamily())];
    for (const { stdin, stdout } of [own, other]) {
      stdin.write('started');
      await once(stdout, 'data');
    }
    const ends = Promise.all([once(own, 'exit'), once(other, 'exit')]);
    family.kill();
    for (const { stdin } of [own, other]) stdin.destroy();
    expect(await ends).toEqual([
      [null, 'SIGKILL'],
      [0, null],
    ]);
  });
});
