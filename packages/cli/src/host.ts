// What commands get from the process around them. `scripts/queen-ts.mjs` supplies the real thing,
// tests supply their own; no command touches `process`.

/** How a broker process is started. */
export interface BrokerLaunch {
  /** The complete environment of the broker. */
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Called once, when the broker serves requests at `url`. */
  readonly onReady?: (url: string) => void;
}

/** The process that runs a command. */
export interface CliHost {
  /** The version of the installed package. */
  readonly version: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly writeOut: (text: string) => void;
  readonly writeError: (text: string) => void;
  /** Runs a broker in the foreground, passing signals on to it. Resolves with its exit code. */
  readonly runBroker: (launch: BrokerLaunch) => Promise<number>;
}

/** The host, and a way to report the result of a command. */
export interface CliContext extends CliHost {
  /** The exit code is 0 unless this is called. */
  readonly setExitCode: (exitCode: number) => void;
}
