/// <reference lib="esnext.disposable" />

export interface BrokerOptions {
  /** Created at the first start. Each is `NAME[:PARTITIONS][:KEY=VALUE]`, as for `braid serve --topic`; an object gives partition counts. */
  topics?: string | readonly string[] | Readonly<Record<string, number>>;
  /** Broker configuration keys, such as `auto.create.topics.enable`. */
  settings?: Readonly<Record<string, string | number | boolean>>;
  /** Bounds each start and stop. The default is 30,000. */
  timeoutMs?: number;
  /** The default, 0, picks a free port. */
  port?: number;
}

/** Give one of `error`, `delayMs`, `disconnect` and `loseResponse`. */
export interface FaultOptions {
  /** A Kafka error, by name or number. */
  error?: string | number;
  /** Holds the response back. */
  delayMs?: number;
  /** Closes the connection before the request is handled. */
  disconnect?: boolean;
  /** Closes the connection after the request has taken effect. */
  loseResponse?: boolean;
  topic?: string;
  /** For OffsetCommit. */
  group?: string;
  clientId?: string;
  /** How many requests fail. By default, all do until the fault is cleared or the broker stops. */
  count?: number;
  /** A file of client properties, for a broker with SASL or TLS. */
  commandConfig?: string;
}

export interface Fault {
  readonly name: string;
  /** How many requests it has struck. Rejects if the broker has stopped since, unless the fault was cleared before. */
  hits(): Promise<number>;
  /** Removes the fault, and releases the responses that it delays. */
  clear(): Promise<void>;
  /** `clear()`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** The broker did not start or stop properly. The message ends with the end of its log, and `log` has all of it. */
export class BrokerError extends Error {
  constructor(problem: string, log?: string);
  readonly log: string;
}

/** A broker on 127.0.0.1, with a temporary data directory. Calls that overlap take effect in their order. */
export class Broker {
  constructor(options?: BrokerOptions);
  /** `HOST:PORT`. It exists from `start()` until `close()`, and stays the same. */
  readonly bootstrapServers: string;
  readonly port: number;
  /** What the broker has logged, over all its restarts. It is empty after `close()`. */
  log(): string;
  /** Resolves to the bootstrap address when clients are served. After `stop()` or `kill()`, the broker has its earlier port and data. */
  start(): Promise<string>;
  /** Shuts the broker down cleanly. Rejects if that fails, or if the broker had crashed. */
  stop(): Promise<void>;
  /** Ends the broker with SIGKILL, like a crash. No acknowledged record is lost. */
  kill(): Promise<void>;
  /** `stop()`, then `start()`. */
  restart(): Promise<string>;
  /** Makes requests fail. It resolves when the fault is in force. */
  fault(api: "Produce" | "Fetch" | "OffsetCommit" | "EndTxn", options: FaultOptions): Promise<Fault>;
  /** Ends the broker, deletes its data and frees its port. A later `start()` begins anew. */
  close(): Promise<void>;
  /** `close()`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** Calls `body` with a running broker, and closes the broker afterwards, also if `body` fails. */
export function withBroker<T>(options: BrokerOptions, body: (broker: Broker) => T | Promise<T>): Promise<T>;
