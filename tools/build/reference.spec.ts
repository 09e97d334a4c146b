import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { loadCommands } from '../../apps/cli/src/program';
import { readConfig as master } from '../../apps/mapreduce-master/src/config';
import { readConfig as worker } from '../../apps/mapreduce-worker/src/config';
import { readConfig as storage } from '../../apps/storage-shard/src/node/config';
import { readConfig as coordinator } from '../../apps/txn-coordinator/src/config';
import { type ConfigSources, InfoRequested } from '../../libs/service/service-kit/src/config';

const PAGE = path.resolve(__dirname, '../../docs/reference/commands-and-settings.md');

/** Returns each command of `synod` with its description, and the names of its subcommands. */
async function commands(): Promise<string[]> {
  const all = await loadCommands();
  return all.flatMap((command) => [
    `${command.name().padEnd(12)}${command.description()}`,
    ...(command.commands.length === 0 ? [] : [' '.repeat(14) + command.commands.map((each) => each.name()).join(', ')]),
  ]);
}

/** Returns the lines of a service's `--help`, by flag. */
function flagsOf(readConfig: (sources: ConfigSources) => unknown): Map<string, string> {
  try {
    readConfig({ argv: ['--help'], env: {} });
  } catch (error) {
    if (!(error instanceof InfoRequested)) throw error;
    const rows = [...error.text.matchAll(/^ {2}(--\S+) +(.+)$/gm)];
    return new Map(rows.map(([, flag = '', text = '']) => [flag, flag.padEnd(25) + text]));
  }
  throw new Error('--help gave no help');
}

/** Returns the flags that all four services share, and then the others of each service. */
function settings(): string[] {
  const services = Object.entries({
    'storage-shard': flagsOf(storage),
    'txn-coordinator': flagsOf(coordinator),
    'mapreduce-master': flagsOf(master),
    'mapreduce-worker': flagsOf(worker),
  });
  const isShared = ([flag, line]: [string, string]) => services.every(([, flags]) => flags.get(flag) === line);
  const indented = ([, line]: [string, string]) => `  ${line}`;
  return [
    'all four',
    ...[...flagsOf(storage)].filter(isShared).map(indented),
    ...services.flatMap(([name, flags]) => [name, ...[...flags].filter((flag) => !isShared(flag)).map(indented)]),
  ];
}

describe('docs/reference/commands-and-settings.md (SYNOD_UPDATE_DOCS=1 writes it)', () => {
  it.each(Object.entries({ commands, settings }))('lists the %s that the programs have', async (name, generate) => {
    const section = new RegExp(`(?<=<!-- generated: ${name} -->\\n).*?(?=<!-- end -->)`, 's');
    const wanted = ['', '```', ...(await generate()), '```', '', ''].join('\n');
    if (process.env['SYNOD_UPDATE_DOCS'] === '1') {
      const page = readFileSync(PAGE, 'utf8');
      writeFileSync(
        PAGE,
        page.replace(section, () => wanted),
      );
    }
    expect(section.exec(readFileSync(PAGE, 'utf8'))?.[0]).toBe(wanted);
  });
});
