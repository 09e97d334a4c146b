import { endOfOutput } from './failure';
import { abandonUnreadLog } from './log-output';
import { runProgram } from './program';
import { guardOutput } from './terminal';

/** Runs the `synod` command, which starts clusters and works with them. */
async function main(): Promise<void> {
  for (const stream of [process.stdout, process.stderr]) guardOutput(stream);
  process.stdout.on('error', endOfOutput);
  const code = await runProgram(process.argv.slice(2), process);
  // After a success, `synod lock` has set the exit code of the command that it ran.
  if (code !== 0) process.exitCode = code;
  abandonUnreadLog();
}

void main();
