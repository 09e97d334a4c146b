import { createInterface } from 'node:readline';
import { buffer } from 'node:stream/consumers';
import { checkNewPassword } from '@synod/access';
import { decodeText } from '@synod/runtime';
import { UsageError } from '@synod/service-kit';

/** Asks for a password on the terminal, without showing the typed characters. */
export async function askPassword(prompt: string): Promise<string> {
  // An interface without an output stream turns the terminal's echo off, and prints nothing itself.
  const lines = createInterface({ input: process.stdin, terminal: true, historySize: 0 });
  process.stderr.write(`${prompt}: `);
  try {
    for await (const line of lines) return line;
    throw new UsageError('no password was entered');
  } finally {
    lines.close();
    process.stderr.write('\n');
  }
}

/** Reads a new password. Asks twice on a terminal, and otherwise takes the first line of standard input. */
export async function readNewPassword(user: string): Promise<string> {
  const { isTTY } = process.stdin;
  const input = isTTY
    ? await askPassword(`New password of ${user}`)
    : decodeText(await buffer(process.stdin), 'the password');
  const [password = ''] = input.split('\n');
  if (password === '') throw new UsageError('the password is empty; type a password, or send one to standard input');
  // The user should learn of a bad length before typing the password again.
  checkNewPassword(password);
  if (isTTY && (await askPassword('Repeat the password')) !== password) {
    throw new UsageError('the two passwords differ; nothing was changed');
  }
  return password;
}
