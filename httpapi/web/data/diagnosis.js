// What is wrong with the cluster, and what to do about it.

import { store } from './store.js'

/** @typedef {import('./cluster.js').Member} Member */

/** @param {Member} node */
export function stateOf(node) {
  if (!node.reachable) return 'down'
  return node.ready === false ? 'not ready' : 'ready'
}

/** @param {Member} node */
export const unhealthy = (node) => Boolean(node.problem) || stateOf(node) !== 'ready'

/** Reports whether a node has been behind, or unable to forward writes, for several seconds. @param {Member} node */
export const isImpaired = (node) => /^this node (is behind|cannot confirm with|cannot forward writes to) the leader/.test(node.problem ?? '')

/** Reports whether a node leads, but lastingly cannot commit. @param {Member} node */
export const isStuck = (node) => (node.problem ?? '').startsWith('this leader cannot commit writes')

/** Reports whether a follower warns that it cannot reach another. @param {Member} node */
export const isApart = (node) => (node.warning ?? '').includes('writes may stop if the leader fails')

/** @param {Member[]} nodes @param {Intl.ListFormatType} [type] */
const names = (nodes, type = 'conjunction') => new Intl.ListFormat('en', { type }).format(nodes.map((node) => node.id))

/**
 * Explains why there is no leader, by the rules of "tesd status". Returns "" if the problem of the only voter says it all.
 * @param {Member[]} voters
 */
function explainNoLeader(voters) {
  const up = voters.filter((node) => node.reachable)
  const down = voters.filter((node) => !node.reachable && !node.problem)
  const missing = Math.floor(voters.length / 2) + 1 - up.length
  const alone = voters.length === 1 && up.length === 1 // it has nobody to reach
  if (alone) return up[0].problem ? '' : `No leader, although ${names(up)} is the only voter. If this persists, read its log.`
  if (missing <= 0) return `No leader, although ${names(up)} can be reached. If this persists, check the network between the nodes.`
  const summary = `No quorum: ${up.length > 0 ? `only ${names(up)}` : 'no voter'} can be reached.`
  if (missing > down.length) return `${summary} Start the others with their data, or restore a backup if it is lost.`
  if (missing === down.length) return `${summary} Start ${names(down)}.`
  if (missing === 1) return `${summary} Start ${names(down, 'disjunction')}.`
  return `${summary} Start ${missing} of ${names(down)}.`
}

/** Returns what is wrong and what to do about it, the most urgent first. */
export function diagnose() {
  const { nodes, problem, isRefused, leaderless } = store
  const problems = []
  if (leaderless) problems.push(explainNoLeader(nodes.filter((node) => node.voter)))
  else if (problem) problems.push(isRefused ? problem : `${problem.replace(/\.$/, '')}. Retrying.`)
  for (const node of nodes.filter(unhealthy)) {
    if (node.problem) problems.push(`${node.id}: ${node.problem}`)
    else if (leaderless) continue // already explained
    else if (node.reachable) problems.push(`${node.id} is not ready.`)
    else if (node.voter) problems.push(`${node.id} is unreachable. Start it before another node fails.`)
    else problems.push(`${node.id} is unreachable and not yet a voter. Start it, or run: tesd node remove ${node.id}`)
  }
  return problems.filter(Boolean)
}
