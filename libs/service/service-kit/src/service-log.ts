import winston from 'winston';
import { currentTraceId } from '@synod/rpc';
import type { Log, LogFields, Tracer } from '@synod/runtime';
import { lineFormat, type LogFormat } from './log-format';
import { LogTail } from './log-tail';

/** Log that writes lines to streams, by default in JSON. Each line contains the service and the node. Lines that belong to a request also contain its trace id. */
export class ServiceLog implements Log {
  /** Newest lines, which the gRPC service `Node` returns. */
  readonly tail = new LogTail();
  /** Log for the steps of traced calls. They stay out of `tail`, where they would displace the node's own events. */
  readonly steps: Pick<Log, 'info'> = { info: (message, fields) => void this.logger.log('info', message, fields) };
  private readonly logger: winston.Logger;
  private tracer: Tracer | undefined;

  constructor(
    identity: { readonly service: string; readonly node: string },
    level: string,
    output: NodeJS.WritableStream | readonly NodeJS.WritableStream[],
    format: LogFormat = 'json',
  ) {
    this.logger = winston.createLogger({
      level,
      defaultMeta: identity,
      format: lineFormat(format),
      transports: [output].flat().map((stream) => new winston.transports.Stream({ stream })),
    });
  }

  /** Adds the id of the active span's trace to all further lines. */
  addTraceIds(tracer: Tracer): void {
    this.tracer = tracer;
  }

  debug(message: string, fields?: LogFields): void {
    this.write('debug', message, fields);
  }

  info(message: string, fields?: LogFields): void {
    this.write('info', message, fields);
  }

  warn(message: string, fields?: LogFields): void {
    this.write('warn', message, fields);
  }

  error(message: string, fields?: LogFields): void {
    this.write('error', message, fields);
  }

  private write(level: string, message: string, fields: LogFields | undefined): void {
    if (!this.logger.isLevelEnabled(level)) return;
    const traceId = this.tracer?.active()?.traceId ?? currentTraceId();
    const all = { ...fields, ...(traceId === undefined ? {} : { traceId }) };
    this.tail.add(level, message, all);
    this.logger.log(level, message, all);
  }
}
