import { hostNames } from '@synod/rpc';
import { DataFolder } from '../data-folder';
import { checkPlatform } from '../machine/platform';
import { Metrics } from '../metrics';
import { countedRefusals, type NodeTls, openTls } from '../node-tls';
import { nodeTracer } from '../node-tracing';
import type { Running, ServiceContext } from '../run-service';
import { ServiceLog } from '../service-log';
import { notifySystemd } from '../systemd';
import { checkAddresses } from './check-addresses';
import { OpenNode, type Telemetry } from './node';
import type { NodeOptions } from './node-options';
import { Shutdown } from './shutdown';

/** Time limit for the clean-up after a failed start. A step that hangs must not hide the cause of the failure. */
const CLEAN_UP_MS = 2_000;

/**
 * Starts a node of any service. Checks its addresses, opens the parts that all nodes have, and lets `assemble` add the service.
 * If the start fails, stops everything that was started, and rejects with the cause.
 * @param assemble creates the service's parts, and passes the stop of each to `OpenNode.onStop`
 */
export async function openNode(
  context: ServiceContext,
  options: NodeOptions,
  assemble: (node: OpenNode) => Promise<void>,
): Promise<Running> {
  checkPlatform();
  await checkAddresses(options, context.env);
  const shutdown = new Shutdown();
  const telemetry = startTelemetry(context, options, shutdown);
  try {
    const files = await openFiles(options, telemetry, shutdown);
    const node = new OpenNode(context, options, { ...telemetry, ...files }, shutdown);
    await node.listenForProbes();
    // The probes come first. A supervisor that gets no answer during a long conversion would restart the node, again and again.
    await node.data.migrate(telemetry.log);
    await assemble(node);
    return {
      stop: () => {
        notifySystemd('STOPPING=1', { env: context.env, log: telemetry.log });
        return shutdown.run();
      },
    };
  } catch (error) {
    await cleanUp(shutdown, telemetry.log);
    throw error;
  }
}

function startTelemetry(context: ServiceContext, options: NodeOptions, shutdown: Shutdown): Telemetry {
  const identity = { service: options.service, node: options.config.nodeId };
  const { level, format, outputs = context.output } = options.log;
  const log = new ServiceLog(identity, level, outputs, format);
  for (const note of options.config.notes) log.info(note);
  shutdown.add('process', hostNames.logTo(log));
  const metrics = new Metrics(identity);
  const tracer = nodeTracer(identity, log, metrics);
  shutdown.add('process', () => tracer.close());
  return { log, metrics, tracer, refusals: countedRefusals(log, metrics) };
}

/** Loads the certificates and locks the data folder. */
async function openFiles(
  options: NodeOptions,
  telemetry: Telemetry,
  shutdown: Shutdown,
): Promise<{ readonly tls: NodeTls; readonly data: DataFolder }> {
  const openFolder = async (): Promise<DataFolder> => {
    const data = await DataFolder.lock({ ...options, folder: options.config.dataDir, nodeId: options.config.nodeId });
    shutdown.add('process', () => data.release());
    if (data.stillOpen !== undefined)
      telemetry.log.warn('other accounts may read the data folder; give it to this account, or restrict its volume', {
        path: data.stillOpen,
      });
    return data;
  };
  // A wrong certificate must leave the folder untouched. Only a node that keeps its own certificates there needs the folder first.
  const early = options.createCertificates && (await openFolder());
  await options.createCertificates?.();
  const tls = openTls(options.tls, telemetry);
  shutdown.add('connections', () => tls.close());
  return { tls, data: early ?? (await openFolder()) };
}

async function cleanUp(shutdown: Shutdown, log: ServiceLog): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<void>((resolve) => (timer = setTimeout(resolve, CLEAN_UP_MS)));
  await Promise.race([shutdown.run(), late]).catch((error: unknown) =>
    log.warn('the clean-up after a failed start has failed too', { error: String(error) }),
  );
  clearTimeout(timer);
}
