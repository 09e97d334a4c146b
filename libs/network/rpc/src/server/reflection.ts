import { status } from '@grpc/grpc-js';
import type { FileDescriptor, reflectionV1 } from '@synod/messages';
import type { CallContext } from './call-context';
import type { ResponseWriter } from './handlers';

type Question = reflectionV1.ServerReflectionRequest__Output;
type Answer = reflectionV1.ServerReflectionResponse;

/** Names of gRPC's reflection service. grpcurl uses v1alpha, newer clients use v1. */
export const REFLECTION_SERVICES = [
  'grpc.reflection.v1.ServerReflection',
  'grpc.reflection.v1alpha.ServerReflection',
] as const;

/** Serves gRPC reflection, so that `grpcurl` and `buf curl` need no proto files. */
export class Reflection {
  private readonly byName = new Map<string, FileDescriptor>();
  private readonly bySymbol = new Map<string, FileDescriptor>();

  constructor(
    files: readonly FileDescriptor[],
    /** Returns the full names of all services of the server. Called for each request, because services may be added later. */
    private readonly services: () => readonly string[],
  ) {
    for (const file of files) {
      this.byName.set(file.name, file);
      for (const symbol of file.symbols) this.bySymbol.set(symbol, file);
    }
  }

  /** Serves a stream of gRPC reflection requests. An invalid request gets an error response, and the stream stays open. */
  async serve(
    questions: AsyncIterable<Question>,
    answers: ResponseWriter<Answer>,
    context: Pick<CallContext, 'aborted'>,
  ): Promise<void> {
    for await (const question of questions) {
      const answer = { validHost: question.host, originalRequest: question, ...this.answer(question) };
      while (!context.aborted && !answers.send(answer)) await answers.drained();
    }
  }

  private answer(question: Question): Answer {
    switch (question.messageRequest) {
      case 'fileByFilename':
        return this.fileAnswer(this.byName.get(question.fileByFilename ?? ''), `file ${question.fileByFilename ?? ''}`);
      case 'fileContainingSymbol': {
        const symbol = question.fileContainingSymbol ?? '';
        return this.fileAnswer(this.bySymbol.get(symbol), `symbol ${symbol}`);
      }
      case 'fileContainingExtension':
        return notFound(`extension of ${question.fileContainingExtension?.containingType ?? ''}`);
      case 'allExtensionNumbersOfType': {
        const type = question.allExtensionNumbersOfType ?? '';
        // The protos of this project contain no extensions, so the list of extensions is empty for every known type.
        if (!this.bySymbol.has(type)) return notFound(`type ${type}`);
        return { allExtensionNumbersResponse: { baseTypeName: type, extensionNumber: [] } };
      }
      case 'listServices':
        return { listServicesResponse: { service: [...this.services()].sort().map((name) => ({ name })) } };
      case undefined:
      default: // Of a newer version of the protocol.
        return { errorResponse: { errorCode: status.INVALID_ARGUMENT, errorMessage: 'the request asks nothing' } };
    }
  }

  private fileAnswer(file: FileDescriptor | undefined, what: string): Answer {
    if (file === undefined) return notFound(what);
    return { fileDescriptorResponse: { fileDescriptorProto: this.withImports(file).map(({ bytes }) => bytes) } };
  }

  /** Returns a .proto file and all files that it imports, without duplicates. */
  private withImports(file: FileDescriptor): FileDescriptor[] {
    const found = new Set([file]);
    for (const { dependencies } of found) {
      for (const name of dependencies) {
        const imported = this.byName.get(name);
        if (imported !== undefined) found.add(imported);
      }
    }
    return [...found];
  }
}

function notFound(what: string): Answer {
  return { errorResponse: { errorCode: status.NOT_FOUND, errorMessage: `there is no ${what} here` } };
}
