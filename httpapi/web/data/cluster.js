// The state of the cluster and its nodes.

import { api } from './api.js'

/**
 * @typedef {{id: string, address: string, httpAddress?: string, voter: boolean, role?: string, reachable: boolean,
 *   commitIndex?: number, appliedIndex?: number, ready?: boolean, problem?: string, warning?: string,
 *   version?: string, maxLevel?: number, diskFree?: number, lastBackup?: number}} Member
 */

const greetEvery = 5000 // the minimum number of milliseconds between two calls of api.greet

/** A follower remembers its leader for a while, so only the leader's own word counts. @param {Member} node */
export const leads = (node) => node.reachable && node.role === 'leader'

export class Cluster {
  /** The cluster's members, or none while no node responds. @type {Member[]} */
  nodes = []
  /** @type {{term?: number, level?: number, warnings?: string[], state?: {full: boolean}, backupCompleteUntil?: number}} */
  status = {}
  #greetedAt = 0

  /** Whether nodes respond, but none of them leads. */
  get leaderless() {
    return this.nodes.length > 0 && !this.nodes.some(leads)
  }

  /** Reads the state again. Without a leader, it also makes the HTTP client accept stale reads and look for a ready node. */
  async refresh() {
    const { nodes, ...status } = await api.json('/cluster').catch((error) => {
      this.nodes = []
      throw error
    })
    this.nodes = nodes
    this.status = status
    api.stale = this.leaderless
    if (this.leaderless) api.preferReady()
    if (Date.now() - this.#greetedAt >= greetEvery) {
      this.#greetedAt = Date.now()
      api.greet()
    }
  }
}
