// The parts of every view that show the health of the cluster: a summary in the header, a banner and the footer.

import { api } from '../data/api.js'
import { diagnose, isStuck, unhealthy } from '../data/diagnosis.js'
import { store } from '../data/store.js'
import { choice } from './choice.js'
import { count, duration, el, patch } from './dom.js'

/** Renders an element after every change. @param {string} selector @param {() => any} content */
function keepCurrent(selector, content) {
  const element = /** @type {HTMLElement} */ (document.querySelector(selector))
  store.addEventListener('change', () => patch(element, content()))
}

/** Returns the problems and warnings that the Cluster view shows, the most urgent first. */
function concerns() {
  const ofNodes = store.nodes.filter((node) => node.warning).map((node) => `${node.id}: ${node.warning}`)
  return [...diagnose(), ...(store.cluster.warnings ?? []), ...ofNodes]
}

/** Returns the health of the cluster in a few words, and their tone. */
function summary() {
  const { nodes, leaderless } = store
  const sick = nodes.filter(unhealthy)
  if (nodes.length === 0) return store.problem && !store.needsToken ? ['Cluster unknown', 'bad'] : []
  if (leaderless) return ['No leader', 'bad']
  if (nodes.some(isStuck)) return ['Writes fail', 'bad']
  if (store.cluster.state?.full) return ['Cluster full', 'bad']
  if (sick.length > 0) return [`${nodes.length - sick.length} of ${count(nodes.length, 'node')}`, 'warn']
  if (concerns().length > 0) return [count(concerns().length, 'warning'), 'warn']
  return ['Cluster healthy', 'good']
}

keepCurrent('#health', () => {
  const [text, tone] = summary()
  const token = sessionStorage.getItem('token')
  const signIn = (api.declined || store.access) && el('button', { type: 'button', onclick: () => store.signIn() }, 'Sign in')
  return [
    text && el('a', { class: `dot ${tone}`, href: choice.href('nodes'), title: concerns()[0] ?? 'All nodes are ready' }, text),
    token ? el('button', { type: 'button', onclick: () => api.signOut() }, 'Sign out') : signIn,
  ]
})

keepCurrent('#trouble', () => {
  if (store.needsToken) return el('p', { class: 'calm' }, 'Sign in to use this page. The cluster requires a token.')
  return (store.leaderless || store.problem) && el('p', {}, el('strong', {}, diagnose()[0]),
    store.leaderless && ' Without a leader, nothing can be released, and this page shows the last state known to one node.')
})

keepCurrent('footer', () => [sessionStorage.getItem('token') && store.access && ['Signed in as ', el('bdi', {}, store.access.actor), '. '], freshness()])

function freshness() {
  if (store.currentAt === 0) return 'All times are in UTC.'
  const age = Date.now() - store.currentAt
  const outdated = age > 15_000 // a check has failed
  const time = new Date(store.currentAt).toISOString().slice(11, 19)
  return el('span', { class: outdated && 'bad' }, `Current as of ${time} UTC`, outdated && `, ${duration(age)} ago`)
}
