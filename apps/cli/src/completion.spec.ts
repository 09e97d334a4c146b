import { spawnSync } from 'node:child_process';
import { Argument, Command } from 'commander';
import { completionScript } from './completion';

const PROGRAM = new Command('synod')
  .addCommand(new Command('up').description('Run it.').option('--data <folder>', "the cluster's folder"))
  .addCommand(
    new Command('kv').addCommand(new Command('put').option('--endpoints <list>')).addCommand(new Command('get')),
  )
  .addCommand(new Command('completion').addArgument(new Argument('<shell>').choices(['bash', 'zsh'])));

/** Returns the bash completions for the last element of `words`. */
function offered(...words: readonly string[]): string[] {
  const line = `COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _synod; printf '%s\\n' "\${COMPREPLY[@]}"`;
  const { stdout, stderr } = spawnSync(
    'bash',
    ['-c', `${completionScript(PROGRAM, 'bash')}\n${line}`, 'bash', 'synod', ...words],
    { encoding: 'utf8' },
  );
  expect(stderr).toBe('');
  return stdout.split('\n').filter((word) => word !== '');
}

describe('completion in bash', () => {
  it('offers the commands at each level, and the values of an argument', () => {
    expect(offered('')).toEqual(['up', 'kv', 'completion']);
    expect(offered('k')).toEqual(['kv']);
    expect(offered('kv', '')).toEqual(['put', 'get']);
    expect(offered('completion', 'b')).toEqual(['bash']);
  });

  it('offers the options of a command after a dash', () => {
    expect(offered('kv', 'put', '--')).toEqual(['--endpoints', '--help']);
    expect(offered('up', '--data', 'x', '-')).toEqual(['--data', '--help']);
  });
});

describe('completion in zsh and fish', () => {
  it('quotes descriptions', () => {
    expect(completionScript(PROGRAM, 'zsh')).toContain(`'--data:the cluster'\\''s folder'`);
    expect(completionScript(PROGRAM, 'fish')).toContain(
      `complete -c synod -n '__synod_at " up"' -l data -d 'the cluster'\\''s folder'`,
    );
  });
});
