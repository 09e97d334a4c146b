import { fork } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { anonymousBytes, childrenOf, endedChildrenCpuUs, familyCpuUs, type System, untilIdle } from '../store/system';

/** Cost of one piece of work. */
export interface Cost {
  /** Processor time of this process, the programs that it has run, and the server. */
  readonly cpuUs: number;
  readonly seconds: number;
  /** Peak memory of the command that has done the work, or else of this process. */
  readonly clientBytes: number;
  readonly serverBytes: number;
  /** Median latency of another client's gets during the work, divided by that before it. */
  readonly getsFactor?: number;
}

/** Does some work. A number that it returns must equal that of the peer. */
export type Work = () => Promise<number | undefined | void>;

export interface Measured extends Cost {
  readonly result: number | undefined;
}

const SAMPLE_MS = 100;
const USUAL_GETS_MS = 2_000;

/** Measures work that begins on an idle server. Merges and checkpoints that come after its end do not count. */
export async function measure(server: Pick<System, 'processes'>, work: Work, probe?: GetProbe): Promise<Measured> {
  const [pid] = server.processes().map((each) => each.pid);
  const usedUs = (): number => ownCpuUs() + (pid === undefined ? 0 : familyCpuUs(pid));
  await untilIdle(server);
  const usualMs = await probe?.usualMs();
  const earlier = new Set(childrenOf(process.pid));
  let [ownBytes, commandBytes, serverBytes] = [0, 0, 0];
  const sample = (): void => {
    const commands = childrenOf(process.pid).filter((child) => !earlier.has(child));
    ownBytes = Math.max(ownBytes, anonymousBytes(process.pid));
    commandBytes = Math.max(commandBytes, ...commands.map(anonymousBytes));
    serverBytes = Math.max(serverBytes, anonymousBytes(pid ?? 0));
  };
  sample();
  const sampling = setInterval(sample, SAMPLE_MS);
  const [startUs, startMs] = [usedUs(), performance.now()];
  const result = await work().finally(() => clearInterval(sampling));
  const seconds = (performance.now() - startMs) / 1_000;
  const cpuUs = usedUs() - startUs;
  const gets = probe && usualMs !== undefined && { getsFactor: (await probe.endPeriod()) / usualMs };
  return { result: result ?? undefined, cpuUs, seconds, clientBytes: commandBytes || ownBytes, serverBytes, ...gets };
}

function ownCpuUs(): number {
  const { user, system } = process.cpuUsage();
  return user + system + endedChildrenCpuUs(process.pid);
}

/** Process that reads beside the measured work. */
export interface GetProbe extends Disposable {
  /** Returns the median latency of the gets since the last call, in milliseconds. */
  endPeriod(): Promise<number>;
  /** Waits, and returns the median latency of that time. */
  usualMs(): Promise<number>;
}

export async function startGetProbe(endpoints: readonly string[]): Promise<GetProbe> {
  const child = fork(path.join(__dirname, 'get-probe-main.js'), endpoints);
  const answer = async (): Promise<number> => ((await once(child, 'message')) as [number])[0];
  const endPeriod = (): Promise<number> => {
    child.send('end');
    return answer();
  };
  await answer();
  return {
    endPeriod,
    async usualMs() {
      await endPeriod();
      await sleep(USUAL_GETS_MS);
      return endPeriod();
    },
    [Symbol.dispose]: () => child.kill(),
  };
}
