// Compiles under exactOptionalPropertyTypes only if every option may be given as undefined.
import type { ClientOptions, LockSetOptions, Options, WatchOptions } from "lockd";
import type { startCluster } from "lockd/testing";

type Unset<Given> = Record<keyof NonNullable<Given>, undefined>;
type ClusterOptions = Parameters<typeof startCluster>[0];

export const client = (options: Unset<ClientOptions>): ClientOptions => options;
export const tls = (tls: Unset<ClientOptions["tls"]>): ClientOptions => ({ tls });
export const lock = (options: Unset<Options>): Options => options;
export const set = (options: Unset<LockSetOptions>): LockSetOptions => options;
export const watch = (options: Unset<WatchOptions>): WatchOptions => options;
export const cluster = (options: Unset<ClusterOptions>): ClusterOptions => options;
