// What moves with what: the graph of a registry with a preview of a bump, or that of the packages of all registries.

import { api, APIError, backoff } from '../data/api.js'
import { keyOf, maxWhole, Network, readAllUses, splitKey, Uses } from '../parts/network.js'
import { scopesOf } from '../data/schemes.js'
import { store } from '../data/store.js'
import { all } from '../parts/choice.js'
import { columns, count, el, entities, href, patch, svg, tag } from '../parts/dom.js'
import { Drawing } from '../parts/drawing.js'
import { mark } from '../parts/marks.js'
import { readOwners } from '../parts/source.js'
import { View } from '../parts/view.js'
import { registryCards } from './registries.js'

/** @typedef {import('../parts/network.js').Graph} Graph */
/** @typedef {import('../parts/network.js').Vertex} Vertex */
/** @typedef {{network: Network, owned: Set<string>}} Data owned has the ids of the entities that belong to a repository */
/** @typedef {{request: string, revision: number, freeze?: string, changes?: import('../data/entities.js').Change[], problem?: string, retryAt?: number}} DryRun */

const retryAfter = 2000 // milliseconds after a dry run that got no answer

/** What each kind of edge means, in the legend and in the list. */
const kinds = {
  linked: { legend: 'child moves with its parent', list: 'child of' },
  independent: { legend: 'child moves on its own', list: 'independent child of' },
  depends: { legend: 'gets a patch', list: 'depends on' },
  requires: { legend: 'is required by', list: 'requires' },
  contains: { legend: 'is contained in', list: 'contains' },
  ambiguous: { legend: 'may be required by: several registries provide the package', list: 'may require' },
}

/** @extends {View<Data>} */
export class GraphView extends View {
  #heading = el('h2')
  #showAs = el('div', { id: 'as', class: 'choice', role: 'group', 'aria-label': 'Show as' })
  #starts = el('datalist', { id: 'starts' })
  #start = el('input', { id: 'start', list: 'starts', placeholder: 'Start at another entity', 'aria-label': 'Start at', autocomplete: 'off' })
  #startProblem = el('p', { class: 'bad', role: 'alert' })
  #bar = el('section', { class: 'bar', 'aria-label': 'Selection' })
  #drawing = new Drawing((vertex) => this.#select(vertex))
  #below = el('div')
  #registries = el('div')
  #uses = new Uses()
  /** The latest dry run that has ended. @type {DryRun | undefined} */
  #dryRun
  #previewing = false

  constructor() {
    super()
    this.#start.oninput = () => this.#suggest()
    this.#start.onchange = () => this.#startAt(this.#start.value.trim())
    // The input stays in place, because moving it would take the focus from a user who is typing.
    const title = el('div', { class: 'title' }, this.#heading, el('div', { class: 'actions' }, this.#start, this.#showAs))
    this.append(title, this.#startProblem, this.status, this.#bar, this.#drawing, this.#below, this.#registries, this.#starts)
  }

  get across() {
    return true // a package can be used in any registry
  }

  get #ofAll() {
    return this.query.registry === all
  }

  get #asList() {
    return this.query.as === 'list'
  }

  get #whole() {
    return this.#ofAll || store.entities.size <= maxWhole
  }

  /** The key of the selected entity, if there is one. */
  get #selected() {
    return this.query.entity ? keyOf(this.query.in || store.registryId, this.query.entity) : undefined
  }

  /** The keys whose neighbors are drawn. A large graph starts at the selected entity, or else where most can move. */
  get #expanded() {
    if (this.query.open) return this.query.open.split(',')
    if (this.#whole) return []
    const { list, dependents } = store.index
    const followers = (/** @type {{id: string}} */ { id }) => dependents.get(id)?.length ?? 0
    return [this.#selected ?? keyOf(store.registryId, list.reduce((most, e) => (followers(e) > followers(most) ? e : most)).id)]
  }

  async load() {
    this.isCostly = this.#ofAll
    const [network, owners] = await Promise.all([this.#loadNetwork(), this.#ofAll ? [] : readOwners()])
    return { network, owned: new Set(owners.flatMap((owner) => owner.entities)) }
  }

  async #loadNetwork() {
    if (this.#ofAll) return new Network('', await readAllUses())
    await store.whenComplete()
    if (!this.isConnected) throw new Error('Another registry may be open by now.')
    const { registryId } = store
    const own = this.#expanded.map(splitKey).filter((entity) => entity.registryId === registryId)
    const ids = new Set((this.#whole ? store.index.list : own).map((entity) => entity.id))
    return new Network(registryId, await this.#uses.read([...ids]))
  }

  /** Selects an entity and draws more of its neighbors. If there is nothing to add, a second click clears the selection. @param {Vertex} vertex */
  #select({ key, id, registryId, own, undrawn }) {
    const expanded = this.#expanded
    const expands = undrawn > 0 || (!this.#whole && !expanded.includes(key))
    const clears = key === this.#selected && !expands
    const open = (expands ? [...expanded, key] : expanded).join(',')
    this.set({ entity: clears ? '' : id, in: clears || own ? '' : registryId, open }, { keepData: true })
  }

  /** @param {string} entity */
  #startAt(entity) {
    if (store.entities.has(entity)) {
      this.#start.value = ''
      this.set({ entity, in: '', open: '' })
    } else if (entity) {
      const line = el('span', {}, `No entity has the id "${entity}". Choose one of the suggestions.`)
      this.#startProblem.replaceChildren(line)
      mark(this.#start, line)
    }
  }

  #suggest() {
    const text = this.#start.value.toLowerCase()
    const { list, names } = store.index
    patch(this.#starts, list.filter((_, i) => names[i].includes(text)).slice(0, 30).map((e) => el('option', { value: e.id }, e.displayName)))
  }

  render() {
    // The data of an earlier visit means nothing until the store has the entities of this registry again.
    const waiting = !this.#ofAll && !store.complete
    const allPackages = this.#ofAll && this.#asList // the list has room for everything
    const graph = waiting ? undefined : this.data?.network.select(this.#whole, this.#expanded, allPackages)
    if (this.#ofAll && graph?.vertices.length === 0) this.#openHome()
    this.#renderTitle(graph)
    this.status.hidden = waiting
    patch(this.#registries, this.#ofAll && graph && [
      el('h3', { class: 'day' }, 'Choose a registry to see all its entities, and what a bump would move'), registryCards('graph')])

    if (waiting) this.#renderMessage(el('p', { class: 'empty', role: 'status' }, store.problem || 'Loading…'))
    else if (!graph) this.#renderMessage() // the status says why
    else if (graph.vertices.length === 0) this.#renderMessage(el('p', { class: 'empty' }, this.#whyEmpty()))
    else this.#renderGraph(graph)
  }

  /** Replaces the empty graph of all registries with that of the default one, if that has entities. The menu keeps its choice. */
  #openHome() {
    const home = store.registries.find((r) => r.registryId === store.homeId)
    if (home?.entities) this.redirect(href('graph', { registry: home.registryId }), { choice: all })
  }

  /** @param {Graph} [graph] */
  #renderTitle(graph) {
    const toggle = (/** @type {string} */ as, /** @type {string} */ title, /** @type {boolean} */ pressed) =>
      el('button', { 'aria-pressed': String(pressed), onclick: () => this.set({ as }, { keepData: true }) }, title)
    patch(this.#heading, this.#ofAll ? 'Who uses what' : 'What moves with what')
    patch(this.#showAs, toggle('', 'Graph', !this.#asList), toggle('list', 'List', this.#asList))
    this.#start.hidden = !graph || this.#whole
  }

  /** Shows a message in place of the graph. @param {HTMLElement} [message] */
  #renderMessage(message) {
    this.#bar.hidden = true
    this.#drawing.hide()
    patch(this.#below, message)
  }

  /** @param {Graph} graph */
  #renderGraph(graph) {
    const selected = graph.vertices.find(({ key }) => key === this.#selected)
    const { reached, content } = selected ? this.#explain(selected, graph) : { reached: undefined, content: this.#introduce(graph) }
    this.#bar.hidden = false
    patch(this.#bar, content)
    if (this.#asList) {
      this.#drawing.hide()
      patch(this.#below, table(graph, reached, (vertex) => this.#select(vertex)))
    } else {
      this.#drawing.show(graph, { selected: selected?.key, reached })
      patch(this.#below, legend(graph))
    }
  }

  #whyEmpty() {
    if (this.#ofAll) return 'No package has any known users.'
    if (store.isMissing) return `The registry ${store.registryId} does not exist.`
    return store.entities.size === 0 ? 'This registry is empty.' : 'The registry has no such entity.'
  }

  /** Says what the graph shows while nothing is selected. @param {Graph} graph */
  #introduce({ vertices }) {
    const behind = this.data?.network.behind() ?? 0
    const { entity } = this.query
    return el('p', {},
      entity && el('span', { class: 'bad' }, 'This graph has no entity ', el('bdi', {}, entity), '. '),
      this.#hint(vertices),
      behind > 0 && el('span', { class: 'bad' }, ` ${count(behind, 'package is', 'packages are')} behind.`),
      this.#ofAll && el('small', {}, 'Dependencies are known only for versions with details, such as those from ', el('code', {}, 'tesd publish'), '. Other entities are left out.'))
  }

  /** @param {Vertex[]} vertices */
  #hint(vertices) {
    if (this.#ofAll) {
      const total = this.data?.network.packages ?? 0
      const part = vertices.length < total ? ` The graph shows ${vertices.length} of ${count(total, 'package')}, and the list shows all of them.` : ''
      return `Packages that others use, and their users.${part} Select one to follow it.`
    }
    if (this.#whole) return 'Select an entity to see what its bump would move.'
    const own = vertices.filter((vertex) => vertex.own).length
    return `${own} of ${entities(store.entities.size)}. Select one to add its neighbors and preview its bump.`
  }

  /** Returns what a change of an entity reaches, and the content of the bar. @param {Vertex} vertex @param {Graph} graph */
  #explain(vertex, graph) {
    const target = { registry: vertex.registryId, entity: vertex.id }
    const name = el('a', { class: 'kind link', href: href('entity', target) }, el('bdi', {}, vertex.name))
    const followsRanges = !vertex.own || this.data?.owned.has(vertex.id) || this.#uses.isPackage(vertex.id)
    if (!followsRanges) return this.#explainBump(vertex, name)
    const reached = new Map([[vertex.key, {}]])
    for (const key of reached.keys()) for (const edge of graph.edges) if (edge.from === key && edge.kind !== 'independent') reached.set(edge.to, {})
    const behind = this.data?.network.behind(vertex.key) ?? 0
    const users = reached.size > 1 ? ` reaches ${count(reached.size - 1, 'package')} in this graph` : ' has no users in this graph'
    return {
      reached,
      content: [
        el('p', { role: 'status' }, name, users, '.',
          behind > 0 && el('span', { class: 'bad' }, ` ${count(behind, 'user is', 'users are')} behind.`),
          vertex.own && el('small', {}, 'In its checkout, ', el('code', {}, 'tesd plan'), ' shows what its next release would move. Packages in other repositories never move with it.')),
        !vertex.own && el('a', { class: 'button', href: href('graph', target) }, `Continue in ${vertex.registryId}`),
      ],
    }
  }

  /** @param {Vertex} vertex @param {HTMLElement} name */
  #explainBump(vertex, name) {
    const scopes = scopesOf(store.entities.get(vertex.id)).filter((scope) => ['patch', 'minor', 'major', 'next'].includes(scope))
    // A major bump is the default, because it moves everything that a smaller one would.
    const scope = [this.query.scope, 'major'].find((wanted) => scopes.includes(wanted ?? '')) ?? scopes[0]
    const { changes, problem } = this.#preview({ entityId: vertex.id, scope }) ?? {}
    // That default suits only a preview. A form that can bump starts with its own, unless the user has chosen a scope.
    const mayBump = store.mayBump([vertex.id])
    const passesScope = scope === this.query.scope || !mayBump
    return {
      reached: changes && new Map(changes.map((c) => [keyOf(vertex.registryId, c.entityId), { version: c.newVersion ?? undefined }])),
      content: [
        el('p', { role: 'status' }, scope === 'next' ? 'A bump of ' : `A ${scope} bump of `, name, outcome(vertex, changes, problem), el('small', {}, 'This is a preview. Nothing has changed.')),
        scopes.length > 1 && el('div', { class: 'choice', role: 'group', 'aria-label': 'Scope' }, scopes.map((other) =>
          el('button', { 'aria-pressed': String(other === scope), onclick: () => this.set({ scope: other }, { keepData: true }) }, other))),
        el('a', { class: 'button', href: href('bump', { entity: vertex.id, scope: passesScope && scope }) }, mayBump ? 'Bump…' : 'List all'),
      ],
    }
  }

  /** Returns the latest dry run of a bump, and starts another if that is missing or outdated. @param {{entityId: string, scope: string}} bump */
  #preview(bump) {
    const request = JSON.stringify(bump)
    const { revision, freeze } = store
    const known = this.#dryRun?.request === request ? this.#dryRun : undefined
    const isCurrent = known?.revision === revision && known.freeze === freeze && Date.now() < (known.retryAt ?? Infinity)
    if (isCurrent || this.#previewing) return known
    this.#previewing = true
    const path = api.path('bump')
    const pause = known ? backoff(0) : Promise.resolve() // limits the requests while the registry is busy
    pause.then(() => api.json(path, { ...bump, dryRun: true }))
      .then((plan) => ({ changes: plan.allocated ?? plan.changes }), (error) => {
        const isFinal = error instanceof APIError && error.rejected
        return { problem: error.message, retryAt: isFinal ? undefined : Date.now() + retryAfter }
      })
      .then((result) => {
        this.#dryRun = { request, revision, freeze, ...result }
        this.#previewing = false
        if (this.isConnected) this.render()
      })
    return known
  }
}
customElements.define('tes-graph', GraphView)

/** Completes the sentence about the bump of an entity. @param {Vertex} vertex @param {DryRun['changes']} changes @param {string} [problem] */
function outcome(vertex, changes, problem) {
  if (problem) return [': ', el('span', { class: 'bad' }, problem)]
  if (!changes) return '…'
  const others = changes.filter((change) => change.entityId !== vertex.id).length
  return others > 0 ? ` would also move ${count(others, 'other entity', 'other entities')}.` : ' would move no other entity.'
}

/** Explains the kinds of edges that a graph has. @param {Graph} graph */
function legend({ vertices, edges }) {
  const sample = (/** @type {string} */ classes, /** @type {string} */ text) =>
    el('li', {}, svg('svg', { viewBox: '0 0 28 8', class: `edge ${classes}`, 'aria-hidden': 'true' }, svg('path', { d: 'M0 4H28' })), text)
  return el('ul', { class: 'legend' },
    Object.entries(kinds).map(([kind, texts]) => edges.some((edge) => edge.kind === kind && !edge.behind) && sample(kind, texts.legend)),
    edges.some((edge) => edge.behind) && sample('behind', 'the range or pin does not accept the current version'),
    vertices.some((vertex) => vertex.group) && el('li', {}, 'A group shares one version'),
    vertices.some((vertex) => vertex.undrawn > 0) && el('li', {}, '+N counts the neighbors that are not drawn yet'),
    edges.length === 0 && el('li', {}, 'None of these entities depends on another one'))
}

/** Returns the content of a graph as a table. @param {Graph} graph @param {import('../parts/drawing.js').Highlight['reached']} reached @param {(vertex: Vertex) => void} select */
function table({ vertices, edges }, reached, select) {
  const names = new Map(vertices.map(({ key, name }) => [key, name]))
  const edgesTo = Map.groupBy(edges, (edge) => edge.to)
  const line = (/** @type {import('../parts/network.js').Edge} */ edge) => el('div', {}, el('span', { class: 'quiet' }, kinds[edge.kind].list), ' ',
    el('bdi', {}, names.get(edge.from)), edge.range && ` ${edge.range}`, ' ', tag(edge.behind && 'behind', 'bad'))
  return el('table', { class: 'edges' }, columns('Name', 'Version', 'Follows'), el('tbody', {}, vertices.map((vertex) => {
    const next = reached?.get(vertex.key)?.version
    return el('tr', { id: `row:${vertex.key}`, class: reached?.has(vertex.key) && 'reached' },
      el('th', { scope: 'row' }, el('button', { class: 'more', onclick: () => select(vertex) }, el('bdi', {}, vertex.name)),
        el('small', {}, [!vertex.own && `in ${vertex.registryId}`, vertex.group && `group ${vertex.group}`,
          vertex.undrawn > 0 && `${vertex.undrawn} more neighbors`].filter(Boolean).join(', '))),
      el('td', {}, vertex.version, next && el('span', { class: 'version' }, ` → ${next}`)),
      el('td', {}, edgesTo.get(vertex.key)?.map(line)))
  })))
}
