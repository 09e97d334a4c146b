// Runs a storm. `main.ts` starts this program in namespaces of its own, so exiting is all the cleanup that it needs.
import { inspect } from 'node:util';
import { optionsOf } from './options';
import { Storm } from './storm';

if (process.ppid !== 1) throw new Error('this program changes the network; start it with "npm run campaign -- storm"');

const storm = new Storm(optionsOf(process.argv.slice(2)));
const end = (unfinished?: string): never => process.exit(storm.conclude(unfinished));
const crash = (error: unknown): never => {
  process.stdout.write(`${inspect(error)}\n`);
  // The error of a command has the command in its first line, and the cause in the second.
  return end(`the storm or its clients failed: ${String(error).split('\n', 2).join('; ')}`);
};

// After Ctrl-C, the reader of the output may be gone. The report is still written to its file.
process.stdout.on('error', () => undefined);
process.stdin.on('end', () => end('interrupted')).resume();
process.on('uncaughtException', crash);
storm.run().then(() => end(), crash);
