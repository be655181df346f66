// The nodes of the cluster: their state in the header, and a view with the details.

import { api } from './api.js'
import { href, columns, duration, el, patch } from './dom.js'
import { store } from './store.js'

/** @typedef {import('./store.js').Member} Member */

/** What is wrong with a node, or "". @param {Member} node */
const fault = (node) => node.problem || (!node.reachable ? 'no answer' : node.ready === false ? 'not ready' : '')

/** What is wrong with the cluster, one sentence each. */
function problems() {
  const { cluster, problem } = store
  if (problem) return [`${problem.replace(/\.$/, '')}. The page keeps trying.`]
  return [
    cluster && !cluster.leader && 'There is no leader: the cluster takes no changes.',
    ...(cluster?.nodes ?? []).filter(fault).map((node) => `${node.id}: ${fault(node)}`),
  ].filter(Boolean)
}

/** The nodes, what is wrong, and how old the data is. It is always visible. */
export class Status extends HTMLElement {
  connectedCallback() {
    store.addEventListener('change', () => this.update())
    this.update()
  }

  update() {
    const { cluster, currentAt } = store
    const age = Date.now() - currentAt
    const old = currentAt > 0 && age > 15_000 // a check has failed
    const token = sessionStorage.getItem('token')
    document.body.classList.toggle('stale', old)
    patch(this,
      el('a', { href: href('nodes') }, (cluster?.nodes ?? []).map((node) =>
        el('span', { class: fault(node) ? 'node bad' : 'node' }, node.id, node.id === cluster?.leader && el('span', {}, ' leader')))),
      el('span', { class: old && 'bad' }, currentAt > 0 ? `as of ${new Date(currentAt).toLocaleTimeString()}` : 'Loading …',
        old && `, ${duration(age)} ago`),
      (token || api.declined) && el('button', { type: 'button', onclick: () => api.newToken(token, '') }, 'Token'),
      problems().length > 0 && el('p', { role: 'status' }, problems().join(' ')))
  }
}
customElements.define('tes-status', Status)

export class Nodes extends HTMLElement {
  #update = () => this.show()

  connectedCallback() {
    store.addEventListener('change', this.#update)
  }

  disconnectedCallback() {
    store.removeEventListener('change', this.#update)
  }

  show() {
    const nodes = store.cluster?.nodes ?? []
    const newest = Math.max(...nodes.map((node) => node.commitIndex ?? 0))
    const wrong = problems()
    patch(this, el('h2', {}, 'Nodes'),
      wrong.map((text) => el('p', { class: 'bad' }, text)),
      wrong.length === 0 && el('p', {}, 'The cluster takes changes, and all its nodes are ready.'),
      el('table', {}, columns('Name', 'Role', 'Behind', 'Address', 'State'),
        el('tbody', {}, nodes.map((node) => el('tr', {},
          el('th', { scope: 'row' }, node.id),
          el('td', { class: 'role' }, node.voter ? node.role : 'learner'),
          el('td', { class: 'behind' }, node.reachable && newest - (node.appliedIndex ?? 0)),
          el('td', { class: 'address' }, node.httpAddress ?? node.address),
          el('td', { class: fault(node) && 'bad' }, !node.reachable ? 'down' : node.ready === false ? 'not ready' : 'ready',
            node.warning && el('small', {}, node.warning),
            node.httpAddress && !api.allows(node.httpAddress) &&
              el('small', {}, 'It is new. Reload this page, so that it can use this node, too.')))))))
  }
}
customElements.define('tes-nodes', Nodes)
