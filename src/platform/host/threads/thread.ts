/**
 * Runs a node role, such as the controller, in its own thread: starts it, exchanges plain data with it, and reports its
 * exit. Streams between nodes use the thread's separate RPC port.
 */
import { MessageChannel, type MessagePort, parentPort, workerData } from "node:worker_threads";
import { isError } from "../../base/cross-realm-type-checks.js";
import { realProcess } from "../real-timers.js";
import { startWorker } from "./start-worker.js";

/** The request that runs a thread's `beforeEnd` callback. */
const CLEAN_UP = "clean-up";
/** How long an exiting process waits for that callback. */
const CLEAN_UP_MAX_MS = 1_000;

export interface RoleThread {
  /** For a PortCarrier here; the other end is `threadSide().rpcPort`. Messages wait until the thread reads them. */
  readonly rpcPort: MessagePort;
  /**
   * The value that the thread passes to `ready`; rejects with an earlier error. Errors keep name, message and code, but
   * not their class.
   */
  readonly started: Promise<unknown>;
  /** Sends a request to the thread; rejects with the error of its handler, or when the thread ends. */
  ask(question: string, argument?: unknown, transfer?: readonly ArrayBuffer[]): Promise<unknown>;
  /** Called for unsolicited messages from the thread. */
  onMessage(callback: (fact: unknown) => void): void;
  /** Called once when the thread has ended, with its uncaught error if there is one. */
  onExit(callback: (cause: unknown) => void): void;
  /** Terminates the thread immediately. */
  terminate(): Promise<void>;
}

export interface ThreadSide {
  readonly data: unknown;
  readonly rpcPort: MessagePort;
  ready(started: unknown): void;
  failed(error: unknown): void;
  send(fact: unknown): void;
  handle(question: string, handler: (argument: unknown) => unknown): void;
  /**
   * Sets the callback that runs when the thread fails or the process exits, but not on `terminate`. It may run more
   * than once, and must not throw. An exiting process waits up to a second for it. A thread that serves gRPC must close
   * its hub here: Node aborts if it stops a thread that is receiving a new HTTP/2 stream (nodejs/node#38418).
   */
  beforeEnd(cleanUp: () => void): void;
}

type FromThread =
  | { readonly kind: "ready"; readonly started: unknown }
  | { readonly kind: "failed"; readonly error: ErrorFacts }
  | { readonly kind: "fact"; readonly fact: unknown }
  | { readonly kind: "needs-clean-up"; readonly done: Int32Array<SharedArrayBuffer> }
  | { readonly kind: "answer"; readonly id: number; readonly value: unknown }
  | { readonly kind: "no-answer"; readonly id: number; readonly error: ErrorFacts };

interface Question {
  readonly id: number;
  readonly question: string;
  readonly argument: unknown;
}

interface StartData {
  readonly data: unknown;
  readonly rpcPort: MessagePort;
}

/**
 * @param options.module absolute path of a compiled module, which calls `threadSide()` as it loads
 * @param options.data plain data (structured clone)
 */
export function startThread(options: {
  readonly module: string;
  readonly name: string;
  readonly data: unknown;
  /** The thread fails if its heap exceeds this size. Defaults to the process's limit. */
  readonly heapMaxMb?: number;
}): RoleThread {
  const { port1, port2 } = new MessageChannel();
  const start: StartData = { data: options.data, rpcPort: port2 };
  const { module, name, heapMaxMb } = options;
  const worker = startWorker(module, { name, workerData: start, transferList: [port2] }, heapMaxMb);
  const asked = new Map<
    number,
    { readonly resolve: (value: unknown) => void; readonly reject: (error: unknown) => void }
  >();
  let questions = 0;
  let onMessage: (fact: unknown) => void = () => undefined;
  let onExit: (cause: unknown) => void = () => undefined;
  let uncaught: unknown = undefined;
  let ended = false;
  const cleanUpAtExit = (done: Int32Array<SharedArrayBuffer>) => {
    const wait = () => {
      worker.postMessage({ id: questions++, question: CLEAN_UP, argument: undefined } satisfies Question);
      Atomics.wait(done, 0, 0, CLEAN_UP_MAX_MS);
    };
    realProcess.on("exit", wait);
    worker.on("exit", () => realProcess.off("exit", wait));
  };

  const started = new Promise<unknown>((resolve, reject) => {
    worker.on("message", (message: FromThread) => {
      switch (message.kind) {
        case "ready":
          return resolve(message.started);
        case "failed":
          void worker.terminate();
          return reject(errorOf(message.error));
        case "fact":
          return onMessage(message.fact);
        case "needs-clean-up":
          return cleanUpAtExit(message.done);
        case "answer":
          asked.get(message.id)?.resolve(message.value);
          return void asked.delete(message.id);
        case "no-answer":
          asked.get(message.id)?.reject(errorOf(message.error));
          return void asked.delete(message.id);
      }
    });
    worker.on("error", (error) => {
      uncaught = error;
      reject(error);
    });
    worker.on("exit", () => {
      ended = true;
      const gone = new Error(`the thread ${options.name} has ended`);
      reject(uncaught ?? gone);
      for (const one of asked.values()) one.reject(gone);
      asked.clear();
      onExit(uncaught);
    });
  });

  started.catch(() => undefined); // it may be awaited later

  return {
    rpcPort: port1,
    started,
    ask: (question, argument, transfer) =>
      new Promise((resolve, reject) => {
        if (ended) return reject(new Error(`the thread ${options.name} has ended`));
        const id = questions++;
        asked.set(id, { resolve, reject });
        worker.postMessage({ id, question, argument } satisfies Question, transfer);
      }),
    onMessage: (callback) => (onMessage = callback),
    onExit: (callback) => (onExit = callback),
    terminate: async () => void (await worker.terminate()),
  };
}

/**
 * For a thread started by `startThread`; null in the main thread.
 * @param transferOf selects the buffers of a handler's result that are moved instead of copied
 */
export function threadSide(transferOf?: (value: unknown) => readonly ArrayBuffer[]): ThreadSide | null {
  const port = parentPort;
  if (port === null) return null;
  const { data, rpcPort } = workerData as StartData; // set by startThread
  const handlers = new Map<string, (argument: unknown) => unknown>();
  const send = (message: FromThread) => port.postMessage(message);
  port.on("message", (asked: Question) => void reply(asked));
  const reply = async ({ id, question, argument }: Question) => {
    try {
      const handler = handlers.get(question);
      if (handler === undefined) throw new Error(`no handler for ${question}`);
      const value = await handler(argument);
      port.postMessage({ kind: "answer", id, value } satisfies FromThread, [...(transferOf?.(value) ?? [])]);
    } catch (error) {
      send({ kind: "no-answer", id, error: errorFacts(error) });
    }
  };
  return {
    data,
    rpcPort,
    ready: (started) => send({ kind: "ready", started }),
    failed: (error) => {
      handlers.get(CLEAN_UP)?.(undefined);
      send({ kind: "failed", error: errorFacts(error) });
    },
    send: (fact) => send({ kind: "fact", fact }),
    handle: (question, handler) => void handlers.set(question, handler),
    beforeEnd: (cleanUp) => {
      const done = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
      const run = () => {
        cleanUp();
        Atomics.store(done, 0, 1);
        Atomics.notify(done, 0);
      };
      handlers.set(CLEAN_UP, run);
      realProcess.on("exit", run); // in a thread, emitted after an uncaught error
      send({ kind: "needs-clean-up", done });
    },
  };
}

/** Errors are sent between threads as plain data, without their class. */
interface ErrorFacts {
  readonly name: string;
  readonly message: string;
  readonly code: string;
  readonly stack: string;
}

function errorFacts(error: unknown): ErrorFacts {
  if (!isError(error)) return { name: "Error", message: String(error), code: "", stack: "" };
  return {
    name: error.name,
    message: error.message,
    code: "code" in error ? String(error.code) : "",
    stack: error.stack ?? "",
  };
}

function errorOf(facts: ErrorFacts): Error {
  return Object.assign(new Error(facts.message), facts);
}
