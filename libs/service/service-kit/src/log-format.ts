import winston from 'winston';

/** Format of log lines. `json` is Synod's own format; the others are etcd's formats. */
export type LogFormat = 'json' | 'zap' | 'capnslog' | 'console';

/** One-letter codes for log levels in the `capnslog` format. */
const LETTERS: Readonly<Record<string, string>> = { debug: 'D', info: 'I', warn: 'W', error: 'E' };

/** Returns the formatter of log lines. */
export function lineFormat(format: LogFormat): winston.Logform.Format {
  const { combine, json, printf, timestamp } = winston.format;
  switch (format) {
    case 'json':
      return combine(timestamp(), json({ bigint: true }));
    case 'zap':
      return printf(({ level, message, ...fields }) =>
        text({ level, ts: new Date().toISOString(), msg: message, ...fields }),
      );
    case 'console':
      return printf(({ level, message, service, ...fields }) => {
        // A line has exactly five columns, whatever the message contains.
        const oneColumn = String(message).replaceAll(/\p{Cc}/gu, ' ');
        return [new Date().toISOString(), level, String(service), oneColumn, text(fields)].join('\t');
      });
    case 'capnslog':
      return printf(({ level, message, service, node: _, ...fields }) => {
        const time = new Date().toISOString().replace('T', ' ').replace('Z', '000');
        const listed = Object.entries(fields)
          .filter(([, value]) => value !== undefined)
          .map(([name, value]) => `${name}=${text(value).replaceAll(/^"|"$/g, '')}`);
        return `${time} ${LETTERS[level] ?? 'I'} | ${String(service)}: ${[message, ...listed].join(' ')}`;
      });
  }
}

function text(value: unknown): string {
  return JSON.stringify(value, (_, each: unknown) => (typeof each === 'bigint' ? each.toString() : each));
}
