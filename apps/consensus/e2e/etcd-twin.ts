import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { finished, freePorts } from '@synod/harness';

/** Runs a real etcd server with one member, to compare its answers with Synod's. */
export class EtcdTwin {
  private constructor(
    readonly address: string,
    private readonly process: ChildProcess,
    private readonly folder: string,
  ) {}

  static start(extraFlags: readonly string[] = [], program = 'etcd'): Promise<EtcdTwin> {
    return EtcdTwin.run(program, extraFlags, () => Promise.resolve());
  }

  /** Starts etcd with the content of a snapshot file. */
  static restored(file: string): Promise<EtcdTwin> {
    return EtcdTwin.run('etcd', [], async (flags) => {
      const { code, output } = await finished('etcdctl', ['snapshot', 'restore', file, ...flags], {
        env: { ETCDCTL_API: '3' },
      });
      if (code !== 0) throw new Error(`etcdctl snapshot restore: ${output}`);
    });
  }

  private static async run(
    program: string,
    extraFlags: readonly string[],
    prepare: (memberFlags: readonly string[]) => Promise<void>,
  ): Promise<EtcdTwin> {
    const folder = mkdtempSync(path.join(tmpdir(), 'synod-etcd-'));
    const [client = 0, peer = 0] = await freePorts(2);
    const urls = { client: `http://127.0.0.1:${client}`, peer: `http://127.0.0.1:${peer}` };
    const memberFlags = [
      ['--name', 'twin', '--data-dir', path.join(folder, 'data')],
      ['--initial-cluster', `twin=${urls.peer}`, '--initial-advertise-peer-urls', urls.peer],
    ].flat();
    await prepare(memberFlags);
    const flags = [
      ['--listen-client-urls', urls.client, '--advertise-client-urls', urls.client],
      ['--listen-peer-urls', urls.peer, '--log-level', 'error'],
    ].flat();
    const process = spawn(program, [...memberFlags, ...flags, ...extraFlags], { stdio: 'ignore' });
    return new EtcdTwin(`127.0.0.1:${client}`, process, folder);
  }

  /** Path of the etcd database file. Stop the server before copying it. */
  get database(): string {
    return path.join(this.folder, 'data/member/snap/db');
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<void> {
    if (this.process.exitCode !== null || this.process.signalCode !== null) return;
    const ended = new Promise((resolve) => this.process.on('close', resolve));
    this.process.kill(signal);
    await ended;
  }

  async destroy(): Promise<void> {
    await this.stop('SIGKILL');
    rmSync(this.folder, { recursive: true, force: true });
  }
}
