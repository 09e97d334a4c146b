import { spawnSync } from 'node:child_process';
import { readFile, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { S3Server } from '@synod/harness';
import { filesOf } from './inputs';

const BUCKET = 'bench';

/** SeaweedFS on this machine, as the source of a job's input. */
export class S3Input {
  private constructor(private readonly server: S3Server) {}

  /** Returns undefined if SeaweedFS is not installed. */
  static async start(say: (text: string) => void): Promise<S3Input | undefined> {
    if (spawnSync('weed', ['version']).error === undefined) return new S3Input(await S3Server.start([BUCKET]));
    say('SeaweedFS (weed) is not installed, so the rows with S3 are left out');
    return undefined;
  }

  /** Variables that let the nodes read the bucket. */
  get environment(): Record<string, string> {
    return { ...this.server.env, SYNOD_JOB_FOLDERS: `${tmpdir()},s3://${BUCKET}` };
  }

  /** Uploads a file or the files of a folder, and returns the URL. */
  async upload(input: string): Promise<string> {
    const nameOf = (file: string): string => `${BUCKET}/${path.relative(path.dirname(input), file)}`;
    const files = (await stat(input)).isFile() ? [input] : await filesOf(input);
    for (const file of files) await this.server.put(nameOf(file), await readFile(file));
    return `s3://${nameOf(input)}`;
  }

  remove(): Promise<void> {
    return this.server.remove();
  }
}
