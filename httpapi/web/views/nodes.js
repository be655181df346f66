// The cluster: a picture of its nodes, and what to do if one is not well.

import { api } from '../data/api.js'
import { diagnose, isApart, isImpaired, isStuck, stateOf, unhealthy } from '../data/diagnosis.js'
import { leads } from '../data/cluster.js'
import { store } from '../data/store.js'
import { count, el, patch, reloadAdvice, shorten, svg, tag, utc, when } from '../parts/dom.js'
import { View } from '../parts/view.js'

/** @typedef {import('../data/cluster.js').Member} Member */

/** @param {Member} node */
const roleOf = (node) => (!node.reachable ? 'down' : node.voter ? node.role : 'learner')

/** Says how many entries of the log a node has yet to apply. @param {Member} node */
function lagOf(node) {
  if (!node.reachable) return 'unreachable'
  const newest = Math.max(...store.nodes.map((other) => other.commitIndex ?? 0))
  const lag = Math.max(0, newest - (node.appliedIndex ?? 0))
  return lag === 0 ? 'up to date' : `${lag.toLocaleString('en')} behind`
}

/** Returns the release that a node runs, as far as it tells. @param {Member} node */
const releaseOf = ({ version, maxLevel }) => [version && `tesd ${version}`, maxLevel && `feature level ${maxLevel}`].filter(Boolean).join(', ')

/** @param {Member} node */
function diskOf({ diskFree }) {
  if (!diskFree) return ''
  const megabytes = diskFree / 1e6
  const [size, unit] = megabytes < 1000 ? [megabytes, 'MB'] : [megabytes / 1000, 'GB']
  return `${size.toLocaleString('en', { maximumFractionDigits: 1 })} ${unit} free on disk`
}

/** Draws the nodes in a ring, where each keeps its place. The log flows from the leader to the others. @param {Member[]} nodes */
function picture(nodes) {
  const radius = 48 // of a node
  const ring = nodes.length === 1 ? 0 : Math.max(140, nodes.length * 28)
  const places = nodes.map((node, i) => {
    const angle = (2 * Math.PI * i) / nodes.length
    return { node, x: Math.round(ring * Math.sin(angle)), y: Math.round(-ring * Math.cos(angle)) }
  })
  const leader = places.find(({ node }) => leads(node))
  const links = places.map(({ node, x, y }) => leader && node !== leader.node && svg('g', { class: node.reachable ? 'flow' : 'flow down' },
    svg('line', { x1: leader.x, y1: leader.y, x2: x, y2: y }),
    svg('text', { x: (leader.x + x) / 2, y: (leader.y + y) / 2 + 4 }, lagOf(node))))
  const circles = places.map(({ node, x, y }) =>
    svg('g', { class: `member ${roleOf(node)} ${unhealthy(node) ? 'unwell' : ''}`, transform: `translate(${x} ${y})` },
      svg('circle', { r: radius }),
      svg('text', { class: 'id', y: -2 }, shorten(node.id, 9)),
      svg('text', { y: 17 }, roleOf(node))))
  const margin = radius + 12
  const halfWidth = Math.max(140, ring) + margin
  const bottom = Math.max(...places.map(({ y }) => y)) + margin
  const viewBox = `${-halfWidth} ${-ring - margin} ${2 * halfWidth} ${ring + margin + bottom}`
  return svg('svg', { class: 'ring', viewBox, role: 'img', 'aria-label': nodes.map((node) => `${node.id}: ${roleOf(node)}`).join(', ') }, links, circles)
}

/** Returns a line with those of the facts that are known. @param {...(string | false)} facts */
const factLine = (...facts) => facts.some(Boolean) && el('small', {}, facts.filter(Boolean).join(' · '))

/** @param {Member} node */
const card = (node) => el('li', { class: 'card node', id: `node-${node.id}` },
  el('div', { class: 'summary' }, el('strong', {}, node.id), node.reachable && el('span', {}, roleOf(node)), tag(stateOf(node), unhealthy(node) ? 'bad' : 'good')),
  factLine(node.httpAddress ?? `Raft address ${node.address}`, node.reachable && !store.leaderless && lagOf(node)),
  factLine(releaseOf(node)),
  factLine(diskOf(node)),
  node.warning && el('small', { class: 'warn' }, node.warning),
  node.httpAddress && api.needsReload(node.httpAddress) && el('small', {}, reloadAdvice(), ' to let it fail over to this node.'))

/** Says which failures the cluster can survive. */
function tolerance() {
  const voters = store.nodes.filter((node) => node.voter)
  const spare = voters.filter((node) => node.reachable && !isImpaired(node)).length - Math.floor(voters.length / 2) - 1
  if (spare <= 0) return 'but cannot lose a node'
  return voters.some(isApart) ? 'but may not survive the loss of its leader' : `and can lose ${count(spare, 'node')}`
}

/** Says what the cluster can do now. */
function outlook() {
  const frozen = store.registries.filter((r) => r.frozen).map((r) => r.registryId)
  const full = store.cluster.state?.full
  const writable = !full && store.nodes.some((node) => leads(node) && node.ready !== false)
  return [
    store.nodes.some(isStuck) && 'The cluster does not accept writes. ',
    full && 'The cluster refuses most writes. ',
    writable && `The cluster accepts writes, ${tolerance()}. `,
    frozen.length > 0 && `These registries are frozen and refuse new releases: ${frozen.join(', ')}.`,
  ]
}

/** Says how far the continuous backup goes, or else when a node last sent a backup. @param {Member[]} nodes */
function lastBackup(nodes) {
  const complete = store.cluster.backupCompleteUntil
  if (complete) return ['The continuous backup is complete up to ', utc(complete), ', ', when(complete), '.']
  const time = Math.max(...nodes.map((node) => node.lastBackup ?? 0))
  if (time === 0) return ['No backup is known, but nodes forget their last backup when they restart. To take one, run ', el('code', {}, 'tesd backup FILE'), '.']
  return ['The last known backup was taken at ', utc(time), ', ', when(time), '.']
}

/** @extends {View<void>} */
export class Nodes extends View {
  connectedCallback() {
    store.watchNodes(true)
    super.connectedCallback()
  }

  disconnectedCallback() {
    store.watchNodes(false)
    super.disconnectedCallback()
  }

  render() {
    const { nodes, cluster } = store
    const problems = diagnose()
    const inBanner = store.leaderless || store.problem ? 1 : 0
    patch(this,
      el('div', { class: 'title' }, el('h2', {}, 'Cluster'),
        nodes.length > 0 && el('small', {}, `Term ${cluster.term}`, Boolean(cluster.level) && ` · feature level ${cluster.level}`)),
      el('div', { class: 'lead', role: 'status' }, el('p', {}, nodes.length + problems.length === 0 ? 'Loading…' : outlook()),
        problems.slice(inBanner).map((text) => el('p', { class: 'bad' }, text)),
        nodes.length > 0 && cluster.warnings?.map((text) => el('p', { class: 'warn' }, text))),
      nodes.length > 0 && el('div', { class: 'cluster' }, picture(nodes), el('ul', { class: 'cards' }, nodes.map(card))),
      nodes.length > 0 && el('p', { class: 'backup' }, lastBackup(nodes)))
  }
}
customElements.define('tes-nodes', Nodes)
