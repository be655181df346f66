// What is wrong with the cluster, and the parts of every view that say so: a summary in the header, a banner and the footer.

import { api } from './api.js'
import { choice } from './choice.js'
import { count, duration, el, patch } from './dom.js'
import { store } from './store.js'

/** @typedef {import('./store.js').Member} Member */

/** @param {Member} node */
export const stateOf = (node) => (!node.reachable ? 'down' : node.ready === false ? 'not ready' : 'ready')

/** @param {Member} node */
export const unhealthy = (node) => Boolean(node.problem) || stateOf(node) !== 'ready'

/** @param {Member[]} nodes @param {Intl.ListFormatType} [type] */
const names = (nodes, type = 'conjunction') => new Intl.ListFormat('en', { type }).format(nodes.map((node) => node.id))

/** Explains why there is no leader, by the rules of "tesd status". @param {Member[]} voters */
function explainNoLeader(voters) {
  const up = voters.filter((node) => node.reachable)
  const down = voters.filter((node) => !node.reachable && !node.problem)
  const missing = Math.floor(voters.length / 2) + 1 - up.length
  if (missing <= 0) return `No leader, although ${names(up)} can be reached. If this lasts, check the network between the nodes.`
  const summary = `No quorum: ${up.length > 0 ? `only ${names(up)}` : 'no voter'} can be reached.`
  if (missing > down.length) return `${summary} Start the others with their data, or restore a backup if it is lost.`
  if (missing === down.length) return `${summary} Start ${names(down)}.`
  return `${summary} Start ${missing === 1 ? names(down, 'disjunction') : `${missing} of ${names(down)}`}.`
}

/** Returns what is wrong and what to do about it, the most urgent first. */
export function diagnose() {
  const { nodes, problem, leaderless } = store
  const problems = []
  if (leaderless) problems.push(explainNoLeader(nodes.filter((node) => node.voter)))
  else if (problem) problems.push(`${problem.replace(/\.$/, '')}. Retrying.`)
  for (const node of nodes.filter(unhealthy)) {
    if (node.problem) problems.push(`${node.id}: ${node.problem}`)
    else if (leaderless) continue // already explained
    else if (node.reachable) problems.push(`${node.id} is not ready.`)
    else if (node.voter) problems.push(`${node.id} is unreachable. Start it before another node fails.`)
    else problems.push(`${node.id} is unreachable and not yet a voter. Start it, or run: tesd node remove ${node.id}`)
  }
  return problems
}

/** Renders an element after every change. @param {string} selector @param {() => any} content */
function keepCurrent(selector, content) {
  const element = /** @type {HTMLElement} */ (document.querySelector(selector))
  store.addEventListener('change', () => patch(element, content()))
}

/** Returns the health of the cluster in a few words, and their tone. */
function summary() {
  const { nodes, leaderless } = store
  const sick = nodes.filter(unhealthy)
  if (nodes.length === 0) return store.problem ? ['Cluster unknown', 'bad'] : []
  if (leaderless) return ['No leader', 'bad']
  if (sick.length > 0) return [`${nodes.length - sick.length} of ${count(nodes.length, 'node')}`, 'warn']
  return ['Cluster healthy', 'good']
}

keepCurrent('#health', () => {
  const [text, tone] = summary()
  const token = sessionStorage.getItem('token')
  const limited = store.access?.actor && !store.access.allow.includes('admin')
  return [
    text && el('a', { class: `dot ${tone}`, href: choice.href('nodes'), title: diagnose()[0] ?? 'All nodes are ready' }, text),
    (token || api.declined || limited) && el('button', { type: 'button', onclick: () => store.signIn() }, token ? 'Change token' : 'Sign in'),
  ]
})

keepCurrent('#trouble', () => (store.leaderless || store.problem) && el('p', {}, el('strong', {}, diagnose()[0]),
  store.leaderless && ' Without a leader, nothing can be released, and this page shows what one node knew last.'))

keepCurrent('footer', () => {
  if (store.currentAt === 0) return 'All times are in UTC.'
  const age = Date.now() - store.currentAt
  const outdated = age > 15_000 // a check has failed
  const time = new Date(store.currentAt).toISOString().slice(11, 19)
  return el('span', { class: outdated && 'bad' }, `Current as of ${time} UTC`, outdated && `, ${duration(age)} ago`)
})
