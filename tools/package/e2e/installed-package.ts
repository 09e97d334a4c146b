import { globSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { finished, freePortBase, LoggedProcess, type RunOptions, WORKSPACE } from '@synod/harness';
import { fixedPorts, planCluster, SINGLE_SHAPE } from '@synod/launcher';
import { deadLinks } from '../../build/dead-links';

/** Extra CA certificates for a package manager. tools/test/setup-e2e.mjs hides them from other processes. */
export const NPM_ENV = { NODE_EXTRA_CA_CERTS: process.env['NPM_EXTRA_CA_CERTS'] ?? '' };

/** Addresses that `synod up --json` prints. */
export interface ReadyLine {
  readonly consensus: readonly string[];
  readonly coordinators: readonly string[];
  readonly console: string;
}

/** A user's project in a temporary folder, with the package installed from its tarball, and a cluster of `synod up --single`. */
export class InstalledPackage {
  readonly folder = mkdtempSync(path.join(tmpdir(), 'synod-package-'));
  /** File name of the package in the folder. */
  tarball = '';
  /** Value of SYNOD_ENDPOINTS for the cluster. */
  endpoints = '';
  /** Size of `node_modules` before the first start, at which a program saves its compiled code there. */
  installedMb = Infinity;
  private cluster: LoggedProcess | undefined;

  /** Builds and installs the package, and starts the cluster with further environment variables. */
  async start(env: Readonly<Record<string, string>> = {}): Promise<ReadyLine> {
    const { folder } = this;
    await this.pack();
    await this.install(`./${this.tarball}`);
    this.installedMb = Number.parseInt(await this.run('du', ['-sm', 'node_modules']), 10);
    this.cluster = new LoggedProcess('synod', {
      program: path.join(folder, 'node_modules/synod/bin/synod.cjs'),
      flags: ['up', '--single', '--shards=16', '--json', '--port-base', String(await freeSingleBase())],
      env,
      folder,
    });
    const ready = JSON.parse(await this.cluster.logged('"ready":true')) as ReadyLine;
    this.endpoints = ready.consensus.join(',');
    return ready;
  }

  /** Builds the tarball into the folder, and makes the folder a project. */
  async pack(...flags: readonly string[]): Promise<void> {
    const { folder } = this;
    await this.run(process.execPath, [
      path.join(WORKSPACE, 'tools/run.mjs'),
      'package',
      folder,
      '--tarball-only',
      ...flags,
    ]);
    this.tarball = readdirSync(folder).find((name) => name.endsWith('.tgz')) ?? '';
    this.program('package.json', '{ "type": "module" }\n');
  }

  /** Builds and installs the client's package, with further packages. Starts no cluster. */
  async installClient(...others: readonly string[]): Promise<void> {
    await this.pack('--client');
    await this.install(`./${this.tarball}`, ...others);
  }

  async remove(): Promise<void> {
    await this.cluster?.end('SIGTERM');
    rmSync(this.folder, { recursive: true, force: true });
  }

  deadLinks(): string[] {
    const root = path.join(this.folder, 'node_modules/synod');
    return deadLinks(root, globSync('**/*.md', { cwd: root, exclude: ['node_modules/**'] }));
  }

  /** Runs a command in the folder, and returns its output. Throws if it fails. */
  readonly run = async (command: string, args: readonly string[], options: RunOptions = {}): Promise<string> => {
    const { code, output } = await finished(command, args, { cwd: this.folder, ...options });
    if (code !== 0) throw new Error(`${command} ${args.join(' ')} ended with ${code}: ${output}`);
    return output;
  };

  readonly install = (...args: readonly string[]): Promise<string> => {
    return this.run('npm', ['install', '--no-audit', '--no-fund', '--prefer-offline', '--loglevel=error', ...args], {
      env: NPM_ENV,
    });
  };

  readonly read = (file: string): string => readFileSync(path.join(this.folder, file), 'utf8');

  /** Writes source code to a file, and returns the file name. */
  readonly program = (name: string, source: string): string => {
    writeFileSync(path.join(this.folder, name), source);
    return name;
  };

  /** Type-checks the given files and the package's declaration files in strict mode. */
  readonly typeCheck = (...files: readonly string[]): Promise<string> => {
    const flags = ['--strict', '--skipLibCheck', 'false', '--noEmit', '--module', 'nodenext', '--target', 'es2022'];
    const types = ['--typeRoots', path.join(WORKSPACE, 'node_modules/@types'), '--types', 'node'];
    const compiler = path.join(WORKSPACE, 'node_modules/ts7/bin/tsc');
    return this.run(process.execPath, [compiler, ...flags, '--allowImportingTsExtensions', ...types, ...files]);
  };

  /** Compiles a TypeScript file with the copy of esbuild that was installed with the package. */
  readonly compiled = async (file: string): Promise<string> => {
    const target = file.replace(/\.ts$/, '.mjs');
    const flags = ['--format=esm', '--platform=node', '--target=node26', `--outfile=${target}`, '--log-level=error'];
    await this.run(path.join(this.folder, 'node_modules/.bin/esbuild'), [file, ...flags]);
    return path.join(this.folder, target);
  };

  /** Runs a TypeScript file against the cluster, and returns its output. */
  readonly runProgram = async (file: string, node: string = process.execPath): Promise<string> =>
    this.run(node, [await this.compiled(file)], { env: { SYNOD_ENDPOINTS: this.endpoints } });
}

/** Returns a free `--port-base` for one node of each service. */
export function freeSingleBase(): Promise<number> {
  return freePortBase((base) =>
    planCluster(SINGLE_SHAPE, fixedPorts(base)).processes.flatMap(({ ports }) => Object.values({ ...ports })),
  );
}

/** Extracts the code blocks of a language from a page. */
export function codeIn(text: string, language: 'ts' | 'sh' = 'ts'): string[] {
  const blocks = text.matchAll(new RegExp(`^\`{3}${language}\n(.*?)^\`{3}$`, 'gms'));
  return [...blocks].map(([, code = '']) => code);
}
