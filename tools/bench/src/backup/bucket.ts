import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { devNull } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';

/** Files in the order of their names. A year has too many for an array. */
export interface Objects {
  readonly count: number;
  at(index: number): { readonly name: string; readonly bytes: number };
  read(name: string): Promise<Buffer>;
}

export interface Bucket extends Disposable {
  readonly url: string;
  readonly env: Readonly<Record<string, string>>;
  readonly requestCount: () => number;
}

const DELAY_MS = 20;
const PAGE_NAMES = 1_000;
const FOLDER = 'main/';

/** Serves listings and reads of S3 on loopback. Each request takes 20 ms. A real server would need hours to receive a year's files. */
export async function serveBucket(objects: Objects): Promise<Bucket> {
  let requestCount = 0;
  const server = createServer((request, response) => {
    requestCount++;
    const { pathname, searchParams: query } = new URL(request.url ?? '', 'http://127.0.0.1');
    sleep(DELAY_MS)
      .then(() => (query.has('list-type') ? listing(objects, query) : objects.read(pathname.split('/').at(-1) ?? '')))
      .then((body) => response.writeHead(200, { etag: '"1"', 'content-length': body.length }).end(body))
      .catch(() => response.writeHead(404).end('<Error><Code>NoSuchKey</Code></Error>'));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const env = {
    ...{ AWS_ENDPOINT_URL: endpoint, AWS_ENDPOINT_URL_S3: endpoint, AWS_REGION: 'us-east-1', AWS_PROFILE: '' },
    ...{ AWS_ACCESS_KEY_ID: 'bench', AWS_SECRET_ACCESS_KEY: 'bench', AWS_SESSION_TOKEN: '' },
    ...{ AWS_CONFIG_FILE: devNull, AWS_SHARED_CREDENTIALS_FILE: devNull, AWS_EC2_METADATA_DISABLED: 'true' },
  };
  return { url: `s3://vault/${FOLDER}`, env, requestCount: () => requestCount, [Symbol.dispose]: () => server.close() };
}

function listing(objects: Objects, query: URLSearchParams): Buffer {
  const prefix = query.get('prefix') ?? '';
  const after = query.get('continuation-token') ?? query.get('start-after') ?? '';
  const keyAt = (index: number): string => FOLDER + objects.at(index).name;
  let [index, high] = [0, objects.count];
  while (index < high) {
    const middle = (index + high) >> 1;
    if (keyAt(middle) < prefix || keyAt(middle) <= after) index = middle + 1;
    else high = middle;
  }
  const hasMore = (): boolean => index < objects.count && keyAt(index).startsWith(prefix);
  const rows: string[] = [];
  for (; rows.length < PAGE_NAMES && hasMore(); index++)
    rows.push(`<Contents><Key>${keyAt(index)}</Key><ETag>1</ETag><Size>${objects.at(index).bytes}</Size></Contents>`);
  const next = hasMore() ? `<NextContinuationToken>${keyAt(index - 1)}</NextContinuationToken>` : '';
  return Buffer.from(
    `<ListBucketResult><IsTruncated>${hasMore()}</IsTruncated>${next}${rows.join('')}</ListBucketResult>`,
  );
}
