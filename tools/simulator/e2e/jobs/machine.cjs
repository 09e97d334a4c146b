'use strict';
// Loaded into every process of a test cluster before its program. Gives each master and each worker with its executors a machine of its
// own: a host name, network links, a disk and a clock. `machines.ts` controls the machine through the files of a folder.
const { ChildProcess } = require('node:child_process');
const fs = require('node:fs');
const { Socket } = require('node:net');
const os = require('node:os');

const { NODE_OPTIONS, MACHINES, MACHINE = process.argv.join(' ').match(/--node-id[ =](\S+)/)?.[1] } = process.env;

function setting(name) {
  const file = `${MACHINES}/${MACHINE}.${name}`;
  return fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '';
}

/** Calls `hook` with the arguments of a method, before each call of the method. */
function before(object, method, hook) {
  const original = object[method];
  object[method] = function (...args) {
    hook(...args);
    return original.apply(this, args);
  };
}

function passOnToExecutors() {
  const variables = Object.entries({ NODE_OPTIONS, MACHINES, MACHINE }).map((pair) => pair.join('='));
  before(ChildProcess.prototype, 'spawn', ({ envPairs }) => envPairs.push(...variables));
}

function connectThroughLinks() {
  const links = JSON.parse(setting('links'));
  before(Socket.prototype, 'connect', (args) => {
    // `net.connect` passes its arguments as one array.
    if (Array.isArray(args) && args[0].port in links) args[0] = { ...args[0], port: links[args[0].port] };
  });
}

function failWrites() {
  before(fs, 'writeSync', (file) => {
    const code = setting('disk');
    if (code !== '' && fs.fstatSync(file).isFile())
      throw Object.assign(new Error(`${code}: write`), { code, syscall: 'write' });
  });
}

function shiftClock() {
  const RealDate = Date;
  const { now } = Date;
  let offsetMs = 0;
  setInterval(() => (offsetMs = Number(setting('clock'))), 50).unref();
  Date.now = () => now() + offsetMs;
  globalThis.Date = new Proxy(Date, {
    construct: (_, args) => new RealDate(...(args.length > 0 ? args : [Date.now()])),
  });
}

if (setting('links') !== '') {
  os.hostname = () => MACHINE; // Reducers would otherwise read the files of other workers directly.
  passOnToExecutors();
  connectThroughLinks();
  failWrites();
  shiftClock();
}
