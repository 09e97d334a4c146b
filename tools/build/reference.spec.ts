import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { loadCommands } from '../../apps/cli/src/program';
import { MEANINGS, settingsCommand } from '../../apps/cli/src/store/settings';
import { durationText, sizeText } from '../../apps/cli/src/units';
import { readConfig as master } from '../../apps/mapreduce-master/src/config';
import { readConfig as worker } from '../../apps/mapreduce-worker/src/config';
import { readConfig as storage } from '../../apps/storage-shard/src/node/config';
import { readConfig as coordinator } from '../../apps/txn-coordinator/src/config';
import { DEFAULT_SETTINGS, SLOW_QUERY_MS_DEFAULT } from '../../libs/cluster/metadata/src/store-records';
import { SPLIT_BYTES, splitLimitsFor } from '../../libs/cluster/metadata/src/store/split-limits';
import { RANGES, REPLICA_COUNTS } from '../../libs/cluster/metadata/src/store/store-admin';
import { type ConfigSources, InfoRequested } from '../../libs/service/service-kit/src/config';
import { LIMITS } from './limit-rows';

const WORKSPACE = path.resolve(__dirname, '../..');

const read = (file: string): string => readFileSync(path.join(WORKSPACE, file), 'utf8');
const fenced = (lines: string[]): string[] => ['```', ...lines, '```'];

/** Returns the lines of a Markdown table, padded as Prettier does it. */
function table(head: readonly string[], rows: readonly (readonly string[])[]): string[] {
  const widths = head.map((_, column) => Math.max(...[head, ...rows].map((row) => row[column]?.length ?? 0)));
  const line = (row: readonly string[]) =>
    `| ${widths.map((width, column) => row[column]?.padEnd(width)).join(' | ')} |`;
  return [head, widths.map((width) => '-'.repeat(width)), ...rows].map(line);
}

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

/** Returns the table of the options of `synod settings`. The compiler demands a row for each. */
function storeSettings(): string[] {
  const range = (field: (typeof RANGES)[number]['field'], text: (value: number) => string) =>
    RANGES.filter((each) => each.field === field)
      .map(({ min, max }) => `${text(min)} to ${text(max)}`)
      .join();
  const count = (value: number) => value.toLocaleString('en-US');
  const values: Record<keyof typeof MEANINGS, [byDefault: string, allowed: string]> = {
    replicas: [count(DEFAULT_SETTINGS.replicas), REPLICA_COUNTS.join(', ')],
    grace: [durationText(DEFAULT_SETTINGS.graceMs), range('graceMs', durationText)],
    retention: [durationText(DEFAULT_SETTINGS.retentionMs), range('retentionMs', durationText)],
    moveRate: [sizeText(DEFAULT_SETTINGS.moveBytesPerSecond), range('moveBytesPerSecond', sizeText)],
    leaderZone: [DEFAULT_SETTINGS.leaderZone ?? 'none', 'a zone'],
    splitSize: [`${sizeText(SPLIT_BYTES.min)} to ${sizeText(SPLIT_BYTES.max)}`, range('splitBytes', sizeText)],
    splitLoad: [count(splitLimitsFor(DEFAULT_SETTINGS, []).splitLoad), range('splitLoad', count)],
    slowQuery: [durationText(SLOW_QUERY_MS_DEFAULT), range('slowQueryMs', durationText)],
  };
  const { options } = settingsCommand();
  const rows = (Object.keys(values) as (keyof typeof values)[]).map((name) => [
    `\`${options.find((option) => option.attributeName() === name)?.long}\``,
    ...values[name],
    MEANINGS[name],
  ]);
  return table(['option', 'default', 'allowed', 'meaning'], rows);
}

/** Returns a heading and a table for each topic of the limits. */
function sizes(): string[] {
  return Object.entries(LIMITS)
    .flatMap(([topic, rows]) => ['', `### ${topic}`, '', ...table(['what', 'at most'], rows)])
    .slice(1);
}

describe('the generated parts of the manual (SYNOD_UPDATE_DOCS=1 writes them)', () => {
  const parts: [page: string, name: string, generate: () => string[] | Promise<string[]>][] = [
    ['commands-and-settings', 'commands', async () => fenced(await commands())],
    ['commands-and-settings', 'settings', () => fenced(settings())],
    ['commands-and-settings', 'store', storeSettings],
    ['limits', 'sizes', sizes],
  ];

  it.each(parts)('%s.md has the part "%s" as the code gives it', async (page, name, generate) => {
    const file = `docs/reference/${page}.md`;
    const section = new RegExp(`(?<=<!-- generated: ${name} -->\\n).*?(?=<!-- end -->)`, 's');
    const wanted = ['', ...(await generate()), '', ''].join('\n');
    if (process.env['SYNOD_UPDATE_DOCS'] === '1') {
      writeFileSync(
        path.join(WORKSPACE, file),
        read(file).replace(section, () => wanted),
      );
    }
    expect(section.exec(read(file))?.[0]).toBe(wanted);
  });
});

it('tools/simulator/GUARANTEES.md has a row for each guarantee of the manual', () => {
  const [promises = ''] = read('docs/reference/guarantees.md').split('\n## Not promised');
  const guarantees = Array.from(promises.matchAll(/^- \*\*(.+?)[.,:]?\*\*/gm), ([, text]) => text);
  const rows = read('tools/simulator/GUARANTEES.md').matchAll(/^\| (?!guarantee |-)(.+?) +\|/gm);
  expect(guarantees).not.toEqual([]);
  expect(Array.from(rows, ([, text]) => text)).toEqual(guarantees);
});
