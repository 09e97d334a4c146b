// @ts-check
// Name server for tests: node name-server.mjs ZONE ADDRESS [SILENT_ADDRESS]
// Each line of ZONE has a name and its address in hexadecimal. The file is read for each query. Messages follow RFC 1035, §4.1.
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';

const [zoneFile = '', address = '', silentAddress] = process.argv.slice(2);
const HEADER_BYTES = 12;
/** Length of an address for each record type: A and AAAA. */
const ADDRESS_BYTES = new Map([
  [1, 4],
  [28, 16],
]);

/** @param {Buffer} query */
function answerTo(query) {
  /** @type {string[]} */
  const labels = [];
  let at = HEADER_BYTES;
  for (let length; (length = query.readUInt8(at++)) > 0; at += length)
    labels.push(query.toString('latin1', at, at + length));
  const type = query.readUInt16BE(at);
  const records = readFileSync(zoneFile, 'utf8')
    .split('\n')
    .map((line) => line.split(' '));
  const data = Buffer.from(records.find(([name]) => name === labels.join('.'))?.[1] ?? '', 'hex');
  const matches = data.length === ADDRESS_BYTES.get(type);
  const code = data.length === 0 ? 3 : 0; // 3: no such name
  const header = [...query.subarray(0, 2), 0x85, 0x80 | code, 0, 1, 0, Number(matches), 0, 0, 0, 0];
  const record = matches ? [0xc0, HEADER_BYTES, 0, type, 0, 1, 0, 0, 0, 0, 0, data.length, ...data] : [];
  return Buffer.from([...header, ...query.subarray(HEADER_BYTES, at + 4), ...record]);
}

/** @param {string} host */
async function bound(host) {
  const socket = createSocket(host.includes(':') ? 'udp6' : 'udp4');
  await once(socket.bind(53, host), 'listening');
  return socket;
}

// A closed port would refuse at once. A dead server lets its clients wait.
if (silentAddress !== undefined) await bound(silentAddress);
const server = await bound(address);
server.on('message', (query, from) => server.send(answerTo(query), from.port, from.address));
console.log('serving names');
