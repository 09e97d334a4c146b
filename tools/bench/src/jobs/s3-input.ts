import { spawnSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { S3Server } from '@synod/harness';
import { filesOf } from './inputs';

const BUCKET = 'bench';

/** SeaweedFS on this machine, as the source of a job's input. */
export class S3Input {
  private constructor(private readonly server: S3Server) {}

  /** Returns undefined if SeaweedFS is not installed. */
  static async start(): Promise<S3Input | undefined> {
    return spawnSync('weed', ['version']).error ? undefined : new S3Input(await S3Server.start([BUCKET]));
  }

  /** Variables that let the nodes read the bucket. */
  get environment(): Record<string, string> {
    return { ...this.server.env, SYNOD_JOB_FOLDERS: `${tmpdir()},s3://${BUCKET}` };
  }

  /** Uploads the files of a folder, and returns their URL. */
  async upload(folder: string): Promise<string> {
    const target = `${BUCKET}/${path.basename(folder)}`;
    for (const file of await filesOf(folder))
      await this.server.put(`${target}/${path.basename(file)}`, await readFile(file));
    return `s3://${target}`;
  }

  remove(): Promise<void> {
    return this.server.remove();
  }
}
