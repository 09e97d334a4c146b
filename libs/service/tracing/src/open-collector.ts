import type * as OpenTelemetry from './opentelemetry';
import type { Collector, CollectorOptions } from './collector';

const PROTOCOL = 'http/protobuf';

/** Key under which every copy of `@opentelemetry/api` 1.x keeps the registered providers. */
const REGISTERED = Symbol.for('opentelemetry.js.api.1');

/** Reports whether the application has registered a tracer provider. Loads no code of OpenTelemetry. */
export function hasApplicationProvider(): boolean {
  return (globalThis as { [REGISTERED]?: { trace?: unknown } })[REGISTERED]?.trace !== undefined;
}

/** Returns a collector, or undefined if OpenTelemetry is off. Only a collector loads the OpenTelemetry SDK. */
export function openCollector(options: CollectorOptions): Collector | undefined {
  if (variable('OTEL_SDK_DISABLED')?.toLowerCase() === 'true') return undefined;
  if (options.usesApplicationProvider === true) return load().applicationCollector();
  return wantsExport(options.log) ? load().exportingCollector(options) : undefined;
}

/**
 * Reports whether the standard OTEL_* environment variables turn on span export. An unsupported value only logs a warning: hosting
 * platforms set these variables for all their programs, and the node must still start.
 */
function wantsExport(log: CollectorOptions['log']): boolean {
  const endpoint = variable('OTEL_EXPORTER_OTLP_TRACES_ENDPOINT') ?? variable('OTEL_EXPORTER_OTLP_ENDPOINT');
  const exporter = variable('OTEL_TRACES_EXPORTER') ?? (endpoint === undefined ? 'none' : 'otlp');
  if (exporter === 'none') return false;
  const protocol = variable('OTEL_EXPORTER_OTLP_TRACES_PROTOCOL') ?? variable('OTEL_EXPORTER_OTLP_PROTOCOL');
  const off = (reason: string): false => {
    log.warn(`tracing stays off: ${reason}`);
    return false;
  };
  if (!exporter.split(/\s*,\s*/).includes('otlp')) return off(`OTEL_TRACES_EXPORTER is ${exporter}; set it to otlp`);
  if (protocol !== undefined && protocol !== PROTOCOL)
    return off(`the OTLP protocol is ${protocol}; set OTEL_EXPORTER_OTLP_TRACES_PROTOCOL to ${PROTOCOL}`);
  // The text of the address stays out of the log, because it may contain a password.
  if (endpoint !== undefined && !(/^https?:\/\//i.test(endpoint) && URL.canParse(endpoint)))
    return off('the OTLP endpoint is no URL; set OTEL_EXPORTER_OTLP_ENDPOINT as in http://127.0.0.1:4318');
  return true;
}

/** Returns a variable from `process.env`, which the OpenTelemetry SDK also reads. An empty variable counts as unset. */
function variable(name: string): string | undefined {
  return process.env[name]?.trim() || undefined;
}

/** Loads the OpenTelemetry SDK. The build leaves this call as it is, and puts the module into a file of its own beside each program. */
function load(): typeof OpenTelemetry {
  // oxlint-disable-next-line typescript/no-require-imports
  return require('./opentelemetry') as typeof OpenTelemetry;
}
