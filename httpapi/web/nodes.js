// The health of the cluster: a summary in the header, and a view with the details.

import { api } from './api.js'
import { columns, duration, el, href, patch } from './dom.js'
import { store } from './store.js'
import { View } from './view.js'

/** @typedef {import('./store.js').Member} Member */

/** A follower remembers its leader for a while, so only the leader's own word counts. @param {Member} node */
const leads = (node) => node.reachable && node.role === 'leader'

/** @param {Member} node */
const stateOf = (node) => (!node.reachable ? 'down' : node.ready === false ? 'not ready' : 'ready')

/** @param {Member} node */
const unhealthy = (node) => Boolean(node.problem) || stateOf(node) !== 'ready'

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
function diagnose() {
  const { nodes, problem } = store
  const leaderless = nodes.length > 0 && !nodes.some(leads)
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

/** The nodes, the most urgent problem, and the age of the data. It is always visible. */
export class Status extends HTMLElement {
  connectedCallback() {
    store.addEventListener('change', () => this.#render())
    this.#render()
  }

  #render() {
    const { nodes, currentAt, access } = store
    const age = Date.now() - currentAt
    const stale = currentAt > 0 && age > 15_000 // a check has failed
    const token = sessionStorage.getItem('token')
    const [notice] = diagnose()
    patch(this,
      el('a', { href: href('nodes'), hidden: nodes.length === 0 }, nodes.map((node) =>
        el('span', { class: unhealthy(node) ? 'node bad' : 'node' }, node.id, leads(node) && ' leader'))),
      el('span', { class: stale && 'bad' }, currentAt > 0 && `as of ${new Date(currentAt).toLocaleTimeString()}`, stale && `, ${duration(age)} ago`),
      (token || api.declined || (access?.actor && !access.allow.includes('admin'))) &&
        el('button', { type: 'button', onclick: () => store.signIn() }, token ? 'Change token' : 'Sign in'),
      notice && el('p', { role: 'status' }, notice))
  }
}
customElements.define('tes-status', Status)

/** @extends {View<void>} */
export class Nodes extends View {
  render() {
    const { nodes } = store
    const newest = Math.max(...nodes.map((node) => node.commitIndex ?? 0))
    const problems = diagnose()
    const frozen = store.registries.filter((r) => r.frozen).map((r) => r.registryId)
    const healthy = frozen.length > 0 ? `All nodes are ready. These registries are frozen and refuse new releases: ${frozen.join(', ')}.`
      : 'The cluster accepts writes, and all nodes are ready.'
    patch(this, el('div', { class: 'title' }, el('h2', {}, 'Nodes')),
      problems.map((text) => el('p', { class: 'bad' }, text)),
      problems.length === 0 && el('p', {}, nodes.length > 0 ? healthy : 'Loading…'),
      nodes.length > 0 && el('table', {}, columns('Name', 'Role', 'Lag', 'Address', 'State'),
        el('tbody', {}, nodes.map((node) => el('tr', {},
          el('th', { scope: 'row' }, node.id),
          el('td', { class: 'role' }, node.voter ? node.role : 'learner'),
          el('td', { class: 'lag' }, node.reachable && newest - (node.appliedIndex ?? 0)),
          el('td', { class: 'address' }, node.httpAddress ?? node.address),
          el('td', { class: unhealthy(node) && 'bad' }, stateOf(node),
            node.warning && el('small', {}, node.warning),
            node.httpAddress && api.needsReload(node.httpAddress) && el('small', {}, 'Reload the page to let it fail over to this node.')))))))
  }
}
customElements.define('tes-nodes', Nodes)
