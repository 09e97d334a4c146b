// Runs the commands under "Stubs" in docs/develop/grpc.md and in the examples' README on the installed package, compiles the stubs, and calls
// a cluster with the examples. The libraries of Go and Java are Debian's.
import { cpSync, existsSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { PYTHON, where, whereInstalled, wherePythonHas, WORKSPACE } from '@synod/harness';
import { codeIn, InstalledPackage } from './installed-package';

const STORE = 'synod/store/v1/store.proto';
const ALL_PROTOS = "$(cd node_modules/synod/protos && find synod *pb -name '*.proto')";
const GO_LIBRARIES = '/usr/share/gocode';
const JARS = [
  ...['api', 'context', 'core', 'netty', 'protobuf', 'protobuf-lite', 'stub'].map((name) => `grpc-${name}`),
  ...['buffer', 'codec', 'codec-http', 'codec-http2', 'common', 'handler', 'resolver', 'transport'].map(
    (name) => `netty-${name}`,
  ),
  'geronimo-annotation-1.3-spec',
  'guava',
  'perfmark-api',
  'proto-google-common-protos',
  'protobuf',
].map((name) => `/usr/share/java/${name}.jar`);

const installed = new InstalledPackage();
let coordinator: string;

beforeAll(async () => {
  coordinator = (await installed.start()).coordinators[0] ?? '';
});
afterAll(() => installed.remove());

function commandsFor(language: string): string[] {
  return ['docs/develop/grpc.md', 'examples/plain-grpc/README.md']
    .flatMap((file) => installed.read(`node_modules/synod/${file}`).split('\n### '))
    .filter((section) => section.startsWith(`${language}\n`))
    .flatMap((section) => codeIn(section, 'sh'));
}

/** Makes a folder with the package and the examples. Returns a function that runs shell commands there. */
function project(name: string, env: Record<string, string> = {}): (commands: string) => Promise<string> {
  const cwd = path.join(installed.folder, name);
  mkdirSync(cwd, { recursive: true });
  symlinkSync(path.join(installed.folder, 'node_modules'), path.join(cwd, 'node_modules'));
  cpSync(path.join(cwd, 'node_modules/synod/examples/plain-grpc'), cwd, { recursive: true });
  cpSync(path.join(__dirname, 'testdata/stubs'), cwd, { recursive: true });
  return (commands) => installed.run('sh', ['-euc', commands], { cwd, env: { TZ: 'Asia/Shanghai', ...env } });
}

function expectVisit(output: string, id: string): void {
  const [record = '', reason] = output.trim().split('\n').slice(-2);
  expect(reason).toBe('RECORD_EXISTS visits');
  expect(JSON.parse(record)).toEqual({ id, at: { $date: expect.stringMatching(/\.\d{3}Z$/) as unknown } });
}

whereInstalled('python-grpc-tools-protoc', 'Python with grpcio-tools', () => {
  it('the example reads the details with the package of googleapis', async () => {
    const sh = project('python');
    const useTools = 'PATH=$(dirname "$(command -v python-grpc-tools-protoc)"):$PATH';
    expectVisit(await sh(`${useTools}\n${commandsFor('Python')[0]}python3 client.py ${coordinator}`), 'python');
  });
});

whereInstalled(['protoc', 'grpc_python_plugin'], "Python with Debian's protoc", () => {
  wherePythonHas('grpc', 'its stubs', () => {
    it('a long error keeps its status, and the stubs of all protos load together', async () => {
      const [sh, [, generate = '']] = [project('debian-python'), commandsFor('Python')];
      expect(await sh(`${generate}${PYTHON} long_error.py ${coordinator}`)).toBe('INVALID_ARGUMENT\n');
      await sh(generate.replace(STORE, ALL_PROTOS));
      await sh(`echo "${ALL_PROTOS}" | sed 's/^/import /; s/.proto$/_pb2_grpc/; y,/,.,' | ${PYTHON}`);
    });
  });
});

whereInstalled(['protoc', 'go', 'protoc-gen-go', 'protoc-gen-go-grpc'], 'Go', () => {
  where(existsSync(`${GO_LIBRARIES}/src/google.golang.org/grpc`), 'golang-google-grpc-dev', 'its stubs', () => {
    const root = path.join(installed.folder, 'go');
    const env = { GO111MODULE: 'off', CGO_ENABLED: '0', GOPATH: `${root}:${GO_LIBRARIES}`, GOCACHE: `${root}/cache` };

    it('the example runs, and the stubs of all protos compile', async () => {
      const [sh, [store = '', txn]] = [project('go/src/example.com/app', env), commandsFor('Go')];
      expectVisit(await sh(`${store}go run client.go ${coordinator}`), 'go');
      await sh(`${txn}go build ./synod/...`);
      await project('go/src', env)(`${store.replace(STORE, ALL_PROTOS)}go build synod/...`);
    });
  });
});

whereInstalled(['protoc', 'javac', 'grpc_java_plugin'], 'Java', () => {
  where(JARS.every(existsSync), 'the Java libraries of .ci/tools.sh', 'its stubs', () => {
    const env = { CLASSPATH: ['.', ...JARS].join(':') };

    it('the example runs', async () => {
      const [sh, [generate = '']] = [project('java', env), commandsFor('Java')];
      // Debian's googleapis is older than ErrorInfo.
      await sh(`protoc -I '${WORKSPACE}/tools/contracts/reflected' --java_out=. google/rpc/error_details.proto`);
      expectVisit(await sh(`${generate}javac -encoding UTF-8 Client.java\njava Client ${coordinator}`), 'java');
    });

    describe('all protos', () => {
      const areas = readdirSync(path.join(WORKSPACE, 'protos/synod')).filter((name) => !name.includes('.'));
      let sh: ReturnType<typeof project>;

      beforeAll(async () => {
        sh = project('all-java', env);
        await sh(commandsFor('Java').join('').replace(STORE, ALL_PROTOS));
      });

      it.each(areas)('the stubs of %s compile', async (area) => {
        await sh(`javac -J-XX:TieredStopAtLevel=1 -encoding UTF-8 synod/${area}/v1/*.java`);
      });
    });
  });
});
