// @ts-check
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { buildSync } from 'esbuild';

/** @typedef {typeof import('@synod/sdk')} Sdk Today's types of the SDK. An earlier release has a part of them. */
/** @typedef {import('@synod/sdk').Synod} Synod */
/** @typedef {typeof import('@synod/table-engine')} Engine */
/** @typedef {{ tablesIn: (dataFolder: string) => import('@synod/table-engine').TableStoreOptions }} Folders */

export const SHARDS = 4;
const STORAGE_NODES = ['storage-shard-1', 'storage-shard-2', 'storage-shard-3'];
/** Node with compressed tables. They do not shrink in the archive, so only one node has them. The test ends with it as the leader. */
const COMPRESSED_NODE = 'storage-shard-2';
const NODES = ['consensus-1', ...STORAGE_NODES, 'txn-coordinator-1', 'mapreduce-master-1', 'mapreduce-worker-1'];
/** Places that the SDK has had, the latest first. */
const SDK_FILES = [
  'libs/sdk/src/sdk.ts',
  'libs/sdk/src/index.ts',
  'libs/cluster/client/src/sdk.ts',
  'libs/cluster/sdk/src/index.ts',
  'libs/client/src/index.ts',
];
/** Secret with which the masters encrypt their journal. The sample includes it, so it must not be the account's own. */
const SECRET = 'a'.repeat(64);
const WAIT_MS = 120_000;

/**
 * Polls until a condition holds.
 * @param {string} what
 * @param {() => boolean | Promise<boolean>} holds
 */
export async function until(what, holds) {
  for (const deadline = performance.now() + WAIT_MS; !(await holds()); await sleep(100))
    assert(performance.now() < deadline, `waited in vain for ${what}`);
}

/** Cluster, SDK and command line of a built checkout, in a temporary folder. */
export class Release {
  #folder = mkdtempSync(path.join(tmpdir(), 'synod-sample-'));
  /** @type {Map<string, import('node:child_process').ChildProcess>} */
  #running = new Map();

  /**
   * @param {string} version
   * @param {string} checkout
   * @param {number} firstPort
   */
  constructor(version, checkout, firstPort) {
    /** @type {string} */
    this.version = version;
    this.checkout = checkout;
    this.firstPort = firstPort;
    mkdirSync(this.at('files'));
    symlinkSync(path.join(checkout, 'node_modules'), this.at('node_modules'));
    if (this.isAtLeast('0.6.0')) {
      writeFileSync(this.at('files/secret'), SECRET, { mode: 0o600 });
      // The SDK in this process reads the variable too.
      process.env['SYNOD_SECRET_FILE'] = this.at('files/secret');
    }
    const entry = SDK_FILES.find((file) => existsSync(path.join(checkout, file)));
    this.sdk = /** @type {Sdk} */ (this.load(entry ?? assert.fail('the checkout has no SDK')));
  }

  /** @param {string} version */
  isAtLeast(version) {
    return this.version.localeCompare(version, 'en', { numeric: true }) >= 0;
  }

  /** @param {string[]} names */
  at(...names) {
    return path.join(this.#folder, ...names);
  }

  /**
   * @param {string} node
   * @param {'client' | 'http' | 'peer'} port
   */
  addressOf(node, port = 'client') {
    return `127.0.0.1:${this.firstPort + 3 * NODES.indexOf(node) + ['client', 'http', 'peer'].indexOf(port)}`;
  }

  /**
   * Returns the exports of a source file of the checkout.
   * @param {string} file
   * @returns {unknown}
   */
  load(file) {
    const outfile = this.at(`${file.replaceAll('/', '-')}.cjs`);
    buildSync({
      entryPoints: [path.join(this.checkout, file)],
      outfile,
      tsconfig: path.join(this.checkout, 'tsconfig.base.json'),
      bundle: true,
      platform: 'node',
      target: 'node26',
      packages: 'external',
    });
    return createRequire(outfile)(outfile);
  }

  /** @param {string} [namespace] */
  connect(namespace) {
    return this.sdk.connect({ endpoints: [this.addressOf('consensus-1')], ...(namespace && { namespace }) });
  }

  /**
   * Runs a command, and returns its output.
   * @param {string[]} args
   */
  async synod(...args) {
    const options = { cwd: this.at(), env: this.#environment() };
    return (await promisify(execFile)(process.execPath, [this.#program('cli'), ...args], options)).stdout;
  }

  /**
   * Starts a program in a process group of its own, which `stop` ends. The task processes of 0.2.0 and 0.2.1 may outlive their worker.
   * @param {string} name
   * @param {string} app
   * @param {string[]} args
   */
  spawn(name, app, args) {
    const child = spawn(process.execPath, [this.#program(app), ...args], {
      cwd: this.at(),
      env: this.#environment(),
      stdio: 'inherit',
      detached: true,
    });
    this.#running.set(name, child);
  }

  async start(nodes = NODES) {
    for (const node of nodes) this.spawn(node, node.replace(/-\d+$/, ''), this.#flagsOf(node));
    for (const node of nodes) {
      const probe = () => fetch(`http://${this.addressOf(node, 'http')}/readyz`);
      await until(node, async () => (await probe().catch(() => undefined))?.ok === true);
    }
  }

  /**
   * @param {string[]} names
   * @param {'SIGTERM' | 'SIGKILL'} signal
   */
  async stop(names, signal) {
    const ends = names.map(async (name) => {
      const child = this.#running.get(name);
      this.#running.delete(name);
      if (child?.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
      process.kill(-child.pid, signal);
      await once(child, 'exit');
    });
    await Promise.all(ends);
  }

  async restartStorage() {
    await this.stop(STORAGE_NODES, 'SIGTERM');
    if (this.isAtLeast('0.6.0')) await this.#compressTables(COMPRESSED_NODE);
    await this.start(STORAGE_NODES);
  }

  kill() {
    return this.stop([...this.#running.keys()], 'SIGKILL');
  }

  async remove() {
    await this.kill();
    rmSync(this.#folder, { recursive: true });
  }

  /** @param {string} app */
  #program(app) {
    return path.join(this.checkout, 'dist/apps', app, 'main.js');
  }

  #environment() {
    const { PATH, SYNOD_SECRET_FILE } = process.env;
    return { PATH, SYNOD_SECRET_FILE, SYNOD_ENDPOINTS: this.addressOf('consensus-1') };
  }

  /** @param {string} node */
  #flagsOf(node) {
    const peer = this.addressOf(node, 'peer');
    const flags = ['--node-id', node, '--data-dir', this.at('nodes', node), '--log-level', 'error'];
    flags.push('--listen', this.addressOf(node), '--http-listen', this.addressOf(node, 'http'));
    if (node === 'consensus-1')
      return [...flags, '--peer-listen', peer, '--initial-cluster', `${node}=${peer}`, '--shards', `${SHARDS}`];
    if (STORAGE_NODES.includes(node)) flags.push('--peer-listen', peer);
    // A stalled task keeps its slot, and the other tasks must pass it.
    if (node === 'mapreduce-worker-1') flags.push('--slots', '6');
    return [...flags, '--consensus', this.addressOf('consensus-1')];
  }

  /**
   * Lets the checkout's engine compress the store of a stopped node. A node does that only with more data than a sample should have.
   * @param {string} node
   */
  async #compressTables(node) {
    const engine = /** @type {Engine} */ (this.load('libs/storage/table-engine/src/index.ts'));
    const { tablesIn } = /** @type {Folders} */ (this.load('apps/storage-shard/src/maintenance/folders.ts'));
    const sizes = { ...engine.sizesWithCache(), largeTables: Number.EPSILON };
    const store = await engine.TableStore.open({ ...tablesIn(this.at('nodes', node)), sizes, mayCompress: true });
    await until('compressed tables', () => store.usage.storedBytes <= store.usage.recordBytes / 2);
    await store.close();
  }
}
