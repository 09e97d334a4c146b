import { eventually } from './eventually';
import { finished } from './finished';
import { isAlive, seen } from './process-table';
import { whereProcessesShow } from './programs';

const node = (source: string, options = {}) => finished(process.execPath, ['-e', source], options);

describe('finished', () => {
  it('returns the exit code, output and errors of a program that read its input', async () => {
    const source =
      'process.stdin.pipe(process.stdout); process.stdin.on("end", () => { console.error("over"); process.exitCode = 3; })';
    expect(await node(source, { input: 'in' })).toMatchObject({ code: 3, out: Buffer.from('in'), err: 'over\n' });
    expect(await node(source)).toMatchObject({ code: 3, out: Buffer.alloc(0), err: 'over\n', output: 'over\n' });
  });

  it('accepts a program that ends before it has read its input', async () => {
    const input = Buffer.alloc(1 << 20);
    expect(await node('process.exit(0)', { input })).toMatchObject({ code: 0, output: '' });
  });

  it('interrupts a program after the awaited output, and kills one whose signal is aborted', async () => {
    const source = 'process.on("SIGINT", () => process.exit(7)); setInterval(() => console.log("tick"), 1)';
    expect(await node(source, { until: /tick\ntick/ })).toMatchObject({ code: 7 });
    const unwanted = new AbortController();
    const killed = node('setInterval(() => undefined, 1_000)', { signal: unwanted.signal });
    unwanted.abort();
    expect(await killed).toMatchObject({ code: null });
  });

  whereProcessesShow('the children of a program', () => {
    it('kills a program that hangs with all its children, and does not wait for others that hold its output', async () => {
      /** Runs a shell script that prints a process id and then hangs. Extracts that id from the timeout error and returns it. */
      const hanging = async (script: string): Promise<number> => {
        const error = await finished('sh', ['-c', script], { withinMs: 1_000 }).catch((reason: Error) => reason);
        const [, pid] =
          /did not end within 1 s; its last output was (\d+)\n$/.exec(error instanceof Error ? error.message : '') ??
          [];
        expect(pid).toBeDefined();
        return Number(pid);
      };
      const [child, orphan] = await Promise.all([
        hanging('sleep 60 & echo $!; wait'),
        // The shell ends at once, but its child keeps the output open.
        hanging('sleep 60 & echo $!'),
      ]);
      const gone = seen(child);
      await eventually('the child processes to end', () => !isAlive(gone));
      expect(isAlive(seen(orphan))).toBe(true);
      process.kill(orphan, 'SIGKILL');
    });
  });

  it('rejects for a program that does not exist', async () => {
    await expect(finished('no-such-program', [])).rejects.toThrow('no-such-program');
  });
});
