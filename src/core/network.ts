/** The networks that can connect the nodes of a cluster with each other and with the clients. */

/**
 * - proxies: a user-space proxy for each direction of each pair.
 * - namespaces: a sandbox with its own address for each node, on Linux.
 * - hosts: a remote host for each node.
 * - direct: plain loopback connections, which cannot be broken.
 */
export const NETWORKS = ["proxies", "namespaces", "hosts", "direct"] as const;
export type NetworkKind = (typeof NETWORKS)[number];
