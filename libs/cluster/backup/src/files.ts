import { createHash } from 'node:crypto';
import { type Disk, SynodError } from '@synod/runtime';

/** Creates a file and makes its contents durable. */
export async function writeFile(folder: Disk, name: string, bytes: Buffer): Promise<void> {
  const file = await folder.open(name, { create: true });
  try {
    await file.write(0, bytes);
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Returns the contents of a file; undefined if the file does not exist. */
export async function readFile(folder: Disk, name: string): Promise<Buffer | undefined> {
  const file = await folder.open(name, { readOnly: true }).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  });
  if (file === undefined) return undefined;
  try {
    return await file.read(0, await file.size());
  } finally {
    await file.close();
  }
}

export function sha256(data: Buffer | string): string {
  return createHash('sha256').update(data).digest('hex');
}

export function damaged(reason: string): SynodError {
  return new SynodError(
    'corrupt',
    `the backup is unusable: ${reason}; copy the folder again, or make a new backup with "synod backup save"`,
  );
}
