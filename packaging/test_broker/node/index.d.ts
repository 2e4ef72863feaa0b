/// <reference lib="esnext.disposable" />

export interface BrokerOptions {
  /** Created at the first start. Each is `NAME[:PARTITIONS][:KEY=VALUE]`, as for `braid serve --topic`; an object gives partition counts. */
  topics?: string | readonly string[] | Readonly<Record<string, number>>;
  /** Broker configuration keys, such as `auto.create.topics.enable`. */
  settings?: Readonly<Record<string, string | number | boolean>>;
  /** Bounds each start and stop. The default is 30,000. */
  timeoutMs?: number;
}

/** The broker did not start or stop properly. The message ends with the end of its log, and `log` has all of it. */
export class BrokerError extends Error {
  constructor(problem: string, log?: string);
  readonly log: string;
}

/** A broker on a free port of 127.0.0.1, with a temporary data directory. Calls that overlap take effect in their order. */
export class Broker {
  constructor(options?: BrokerOptions);
  /** `HOST:PORT`. It exists from `start()` until `close()`, and stays the same. */
  readonly bootstrapServers: string;
  readonly port: number;
  /** What the broker has logged, over all its restarts. It is empty after `close()`. */
  log(): string;
  /** Resolves to the bootstrap address when clients are served. After `stop()` or `kill()`, the broker has its earlier port and data. */
  start(): Promise<string>;
  /** Shuts the broker down with SIGTERM. Rejects if that fails, or if the broker had crashed. */
  stop(): Promise<void>;
  /** Ends the broker with SIGKILL, like a crash. No acknowledged record is lost. */
  kill(): Promise<void>;
  /** `stop()`, then `start()`. */
  restart(): Promise<string>;
  /** Ends the broker, deletes its data and frees its port. A later `start()` begins anew. */
  close(): Promise<void>;
  /** `close()`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** Calls `body` with a running broker, and closes the broker afterwards, also if `body` fails. */
export function withBroker<T>(options: BrokerOptions, body: (broker: Broker) => T | Promise<T>): Promise<T>;
