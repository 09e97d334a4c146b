import { readFileSync } from 'node:fs';
import * as z from 'zod';
import { decodeText } from '@synod/runtime';
import type { PasswordCredentials } from './etcd-session';

/** User and password for the coordination store, with the path of the file that contains them. */
export interface FileCredentials extends PasswordCredentials {
  readonly file: string;
}

/**
 * Reads `user:password` from a file. A file is safer than a command-line argument, which other users of the machine can see.
 * @throws {Error} if the file cannot be used; the message describes the problem
 */
export function readCredentials(file: string): FileCredentials {
  const [line = ''] = decodeText(readFileSync(file), file).split('\n');
  const [user = '', ...rest] = line.split(':');
  if (user === '' || rest.length === 0) throw new Error(`${file} does not begin with user:password`);
  return { file, user, password: rest.join(':') };
}

/** Returns a zod schema for an optional setting that names a credentials file. Parsing the setting reads the file. */
export function credentialsSetting() {
  return z
    .string({ error: 'a file is wanted' })
    .transform((file, context): FileCredentials => {
      try {
        return readCredentials(file);
      } catch (error) {
        context.addIssue({ code: 'custom', message: (error as Error).message });
        return z.NEVER;
      }
    })
    .optional()
    .describe('file with user:password for the coordination service, where users are checked');
}
