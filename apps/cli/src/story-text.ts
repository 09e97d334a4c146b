import { randomBytes } from 'node:crypto';
import type { Command } from 'commander';
import type { Stories, Story } from '@synod/sdk';
import { escapeBytes } from './format';

/** Adds `--trace` to a command that works through `withClient`. */
export function withTrace(command: Command): Command {
  return command.option('--trace', 'afterwards, print what each node did to standard error');
}

/** Runs `work` under a fresh trace id, and prints its story, also after a failure. */
export async function printingStory<T>(client: Stories, work: () => Promise<T>): Promise<T> {
  const id = randomBytes(6).toString('hex');
  try {
    return await client.trace(id, work);
  } finally {
    // The outcome of the command matters more than its story.
    const text = await client.story(id).then(storyText, (error: Error) => `note: no story: ${plain(error.message)}\n`);
    process.stderr.write(`trace ${id}\n${text}`);
  }
}

export function storyText({ lines, notes }: Story): string {
  return [...lines, ...notes.map((note) => `note: ${note}`)].map((line) => `${plain(line)}\n`).join('');
}

/** The names of nodes come from whoever registers them. */
function plain(text: string): string {
  return escapeBytes(Buffer.from(text));
}
