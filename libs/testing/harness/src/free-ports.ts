import { createServer, type Server } from 'node:net';
import { eventually } from './eventually';

/** Range of ports for tests, below the operating system's ephemeral port range. */
const PORTS = { first: 10_000, end: 32_000 };
/** Number of ports per block. Each test file reserves its own blocks. */
const BLOCK = 2_000;
/** Default offset from a service's client port to its HTTP port. */
const HTTP_OFFSET = 1_000;
/** Layout of the `synod up --port-base` values in a test's port block: `count` values, `step` ports apart, starting at offset `at`. */
const BASES = { at: 0, step: 30, count: 3 };
const REACH = 540;
/** Delay before a finished test file's port block can be reused. */
const HELD_MS = 10_000;
/** Offsets of the ports that are allocated one at a time, relative to the start of a test's port block. */
const SINGLE = { at: 600, end: 600 + 380 };

/** Block of ports reserved for one test file. To mark the block as reserved, the `guard` server listens on its last port. */
class Block {
  private bases = 0;
  private singles = SINGLE.at;

  private constructor(
    private readonly first: number,
    private readonly guard: Server,
  ) {}

  static async take(): Promise<Block> {
    return eventually('ports for this file of tests', async () => {
      const count = (PORTS.end - PORTS.first) / BLOCK;
      const from = Math.floor(Math.random() * count);
      for (let tried = 0; tried < count; tried++) {
        const first = PORTS.first + BLOCK * ((from + tried) % count);
        const guard = await listening(first + BLOCK - 1);
        if (guard !== undefined) return new Block(first, guard.unref());
      }
      return undefined;
    });
  }

  /** Releases this test file's reserved ports after a delay, so its services have time to exit. */
  releaseLater(): void {
    setTimeout(() => this.guard.close(), HELD_MS).unref();
  }

  /** Returns an unused value for `synod up --port-base`, or undefined if none is left. */
  async base(portsFrom: PortsFrom): Promise<number | undefined> {
    while (this.bases < BASES.count) {
      const base = this.first + BASES.at + BASES.step * this.bases++;
      const ports = portsFrom(base);
      const within = ports.every((port) => port >= base && (port - base) % HTTP_OFFSET < REACH);
      if (!within) throw new RangeError(`ports too far from their base ${base}: ${ports.join()}`);
      if (await areFree(ports)) return base;
    }
    return undefined;
  }

  /** Returns the next free port; undefined if no port is free. */
  async singlePort(): Promise<number | undefined> {
    while (this.singles < SINGLE.end) {
      const port = this.first + this.singles++;
      if (await areFree([port, port + HTTP_OFFSET])) return port;
    }
    return undefined;
  }
}

/** Function that maps a base port to all the ports of a service. */
export type PortsFrom = (base: number) => readonly number[];

/** Port blocks reserved by this process. New ports come from the last block in the list. */
const blocks: Promise<Block>[] = [];

// Jest accepts `afterAll` only before the first test begins. Outside Jest, the blocks are released when the process
// ends.
if ('afterAll' in globalThis) {
  // This function runs before the functions that stop the services of a test file.
  afterAll(async () => {
    for (const block of blocks) (await block).releaseLater();
  });
}

/** Returns an unused port. Reserves a new block of ports if necessary. */
async function fromBlock(take: (block: Block) => Promise<number | undefined>): Promise<number> {
  for (;;) {
    const last = blocks.at(-1);
    const taken = last && (await take(await last));
    if (taken !== undefined) return taken;
    // Another caller may have added a block in the meantime.
    if (blocks.at(-1) === last) blocks.push(Block.take());
  }
}

/** Returns free ports reserved for this test file. Never returns the same port twice. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) ports.push(await fromBlock((block) => block.singlePort()));
  return ports;
}

/** Returns an unused value for `--port-base`. No other test file gets the same ports. */
export async function freePortBase(portsFrom: PortsFrom): Promise<number> {
  return fromBlock((block) => block.base(portsFrom));
}

async function areFree(ports: readonly number[]): Promise<boolean> {
  for (const port of ports) if (!(await isFree(port))) return false;
  return true;
}

async function isFree(port: number): Promise<boolean> {
  const server = await listening(port);
  if (server !== undefined) await closed(server);
  return server !== undefined;
}

/** Listens on a port. Returns undefined if the port is in use. */
function listening(port: number): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(undefined));
    server.listen({ port, host: '127.0.0.1', exclusive: true }, () => resolve(server));
  });
}

function closed(server: Server): Promise<void> {
  return new Promise((resolve) => server.close(() => resolve()));
}
