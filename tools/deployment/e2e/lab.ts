import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { eventually, finished, type Finished, WORKSPACE } from '@synod/harness';

/** Time limit for a command or a test. It is generous, because a command may build an image on a busy machine. */
export const HANG_MS = 40 * 60_000;
/** Root file system of Debian. It is kept between runs like any other build product, because making it takes minutes. */
const DEBIAN = path.join(WORKSPACE, 'dist/debian.tar');

/** Shell in the lab. Variables and functions last from one call to the next, as in a terminal. */
export interface Terminal {
  /** Runs commands, and returns their standard output. Throws if a command fails. */
  run(commands: string): Promise<string>;
  /** Runs commands that may fail. */
  attempt(commands: string): Promise<Finished>;
}

/** Sandbox for tests that install software: Linux namespaces with a fresh copy of the repository. See lab/start.sh. */
export class Lab {
  private terminals = 0;

  private constructor(
    private readonly folder: string,
    private readonly keeper: ChildProcess,
  ) {}

  /**
   * Starts a lab that has no route to the outside.
   * @param installation commands that run first, while the lab still reaches the registries of packages. They must start no program of Synod.
   */
  static async start(installation: string): Promise<Lab> {
    const folder = mkdtempSync(path.join(tmpdir(), 'synod-lab-'));
    const keeper = spawn(path.join(__dirname, 'lab/start.sh'), [folder]);
    let output = '';
    for (const stream of [keeper.stdout, keeper.stderr])
      stream.on('data', (text: Buffer) => (output += text.toString()));
    const lab = new Lab(folder, keeper);
    try {
      await eventually('the lab', () => {
        if (keeper.exitCode !== null) throw new Error(`the lab does not start; it needs root: ${output}`);
        return /^ready$/m.test(output);
      });
      for (const name of ['synod', 'tmp']) mkdirSync(path.join(folder, name));
      await lab.terminal().run(`
        git -C '${WORKSPACE}' ls-files -z --deduplicate --cached --others --exclude-standard |
          tar -C '${WORKSPACE}' --null --ignore-failed-read -T - -c | tar -x
        cp -al '${WORKSPACE}/node_modules' . || cp -a '${WORKSPACE}/node_modules' .
        tools/deployment/e2e/lab/stand-in.sh '${DEBIAN}'
        ${installation}`);
      await lab.disconnect();
    } catch (error) {
      await lab.stop();
      throw error;
    }
    return lab;
  }

  /** Opens a shell in the copy of the repository. */
  terminal(): Terminal {
    const { folder } = this;
    const state = path.join(folder, `terminal-${++this.terminals}`);
    const env = {
      HOME: '/root',
      TMPDIR: path.join(folder, 'tmp'),
      DOCKER_HOST: 'unix:///run/docker.sock',
      npm_config_prefix: folder,
      npm_config_userconfig: '/root/.npmrc',
      PATH: `${folder}/bin:${(process.env['PATH'] ?? '').replaceAll(/[^:]*node_modules\/\.bin:/g, '')}`,
    };
    const attempt = (commands: string): Promise<Finished> => {
      // The workspace of this test is built, but its copy is not.
      const script = `unset SYNOD_BUILT; cd ${folder}/synod; touch ${state}; . ${state}; trap '{ export -p; declare -f; } >${state}' EXIT\n${commands}`;
      return finished(path.join(folder, 'enter'), ['bash', '-eo', 'pipefail', '-c', script], {
        env,
        withinMs: HANG_MS,
      });
    };
    return {
      attempt,
      run: async (commands) => {
        const { code, out, output } = await attempt(commands);
        if (code !== 0) throw new Error(`${commands}\nended with ${code}: ${output.slice(-8_000)}`);
        return out.toString();
      },
    };
  }

  async stop(): Promise<void> {
    const ended = this.keeper.exitCode === null ? once(this.keeper, 'exit') : undefined;
    this.keeper.stdin?.end();
    await ended;
    rmSync(this.folder, { recursive: true, force: true });
  }

  /** Ends the process that carries the lab's packets. Its network device and all routes through it disappear with it. */
  private async disconnect(): Promise<void> {
    process.kill(Number(readFileSync(path.join(this.folder, 'connection.pid'), 'utf8')));
    await this.terminal().run('while ip link show outside &>/dev/null; do sleep 0.1; done');
  }
}
