export type { Cluster } from "./testing.js";
export { startCluster } from "./testing.js";
