// Checks the format of all files. Prettier defines the format, but needs a minute for the workspace. oxfmt prints nearly the same format
// in a second, so Prettier checks only the files that oxfmt would change.
import { spawnSync } from 'node:child_process';

const { stdout, status } = spawnSync('node_modules/.bin/oxfmt', ['--config', '.prettierrc.json', '--list-different'], {
  encoding: 'utf8',
  stdio: ['ignore', 'pipe', 'inherit'],
});
const suspects = stdout?.match(/.+/g);
// Exit code 1 with a list means that files differ. Any other result is final.
if (status !== 1 || !suspects) process.exit(status ?? 1);

const flags = ['--check', '--log-level', 'warn', '--ignore-unknown'];
process.exit(spawnSync('node_modules/.bin/prettier', [...flags, ...suspects], { stdio: 'inherit' }).status ?? 1);
