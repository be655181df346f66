// The application shell: routing, the tabs, the registry menu and the token prompt.

import { api, newKey } from './data/api.js'
import { store } from './data/store.js'
import { all, choice, clusterTabs } from './parts/choice.js'
import { el, href, patch, updateTimes } from './parts/dom.js'
import { mark, unmark } from './parts/marks.js'
import Access from './views/access.js'
import { Bump } from './views/bump.js'
import Edit from './views/edit.js'
import { EntityView } from './views/entity.js'
import { GraphView } from './views/graph.js'
import { History } from './views/history.js'
import { Nodes } from './views/nodes.js'
import { Overview } from './views/overview.js'
import { Compare, Snapshot } from './views/points.js'
import { Registries } from './views/registries.js'
import { Registry } from './views/registry.js'
import { ReleaseView } from './views/release.js'
import { Reservations } from './views/reservations.js'
import { Start } from './views/start.js'
import { TransactionView } from './views/transaction.js'
import { VersionView } from './views/version.js'
import './parts/health.js'
import './parts/search.js'

/** @typedef {import('./parts/view.js').View<any>} View */

/** The titles of the tabs, by the route that each opens. @type {Record<string, string>} */
const tabs = { registry: 'Entities', releases: 'Releases', graph: 'Graph', history: 'History', nodes: 'Cluster', access: 'Access' }

/**
 * The views by route, and the tab that each belongs to. unnamed is the registry of a URL that names none: the default one,
 * unless it says otherwise. A view that needs one registry shows a list of them instead of all. All views come with
 * the page, so that they still work after its node has stopped or has been upgraded.
 * @type {Record<string, {view: new () => View, tab: string, unnamed?: string, showsAll?: boolean}>}
 */
export const routes = {
  start: { view: Start, tab: '', unnamed: all, showsAll: true },
  releases: { view: Overview, tab: 'releases', unnamed: all, showsAll: true },
  reservations: { view: Reservations, tab: 'releases', unnamed: all, showsAll: true },
  release: { view: ReleaseView, tab: 'releases' },
  registry: { view: Registry, tab: 'registry' },
  entity: { view: EntityView, tab: 'registry' },
  version: { view: VersionView, tab: 'registry' },
  at: { view: Snapshot, tab: 'history' },
  bump: { view: Bump, tab: 'registry' },
  edit: { view: Edit, tab: 'registry' },
  graph: { view: GraphView, tab: 'graph', showsAll: true },
  history: { view: History, tab: 'history' },
  transaction: { view: TransactionView, tab: 'history' },
  compare: { view: Compare, tab: 'history' },
  nodes: { view: Nodes, tab: 'nodes', unnamed: all, showsAll: true },
  access: { view: Access, tab: 'access', unnamed: all, showsAll: true },
}

/** A URL with one of these parameters is about one thing in a registry, so following it keeps "All registries" chosen. */
const subjects = ['entity', 'reservation', 'revision', 'point', 'ref', 'from', 'parent']

/**
 * The most recent entries of the browser's history. Each keeps its view, so that Back restores the content, the scroll
 * position and the focus at once.
 * @type {Map<string, {view: View, scroll: number, focus?: HTMLElement}>}
 */
const visits = new Map()
const maxVisits = 20
let current = ''
let route = ''
let showsOneRegistry = false

/** @template {HTMLElement} T @param {string} selector */
const find = (selector) => /** @type {T} */ (document.querySelector(selector))

/** Shows the view that the URL names. */
function navigate() {
  const previous = visits.get(current)
  if (previous) Object.assign(previous, { scroll: scrollY, focus: document.activeElement })
  const failure = find('#view-failed')
  if (!failure.hidden) visits.delete(current) // Back must not show it again without the notice
  failure.hidden = true

  const [path, ...search] = location.hash.slice(2).split('?')
  const query = Object.fromEntries(new URLSearchParams(search.join('?')))
  const home = query.registry ? 'registry' : 'start'
  route = Object.hasOwn(routes, path) ? path : home
  const { unnamed = '' } = routes[route]
  query.registry ||= unnamed
  const wasOpen = showsOneRegistry ? api.registry : all
  showsOneRegistry = query.registry !== all
  store.open(showsOneRegistry ? query.registry : '')

  // The menu names the registry of the view, or else keeps "All registries" while the user follows links from there.
  const staysWithin = showsOneRegistry && api.registry === wasOpen && route !== 'registry'
  const keepsChoice = previous && (staysWithin || subjects.some((name) => query[name]))
  const chosen = history.state?.choice ?? (keepsChoice && choice.value)
  choice.value = chosen === all ? all : query.registry
  current = history.state?.key ?? newKey()
  history.replaceState({ key: current, choice: choice.value }, '')
  const visit = visits.get(current) ?? { view: newView(), scroll: 0 }
  visits.set(current, visit)
  if (visits.size > maxVisits) visits.delete([...visits.keys()][0])

  showTitle(query)
  showShell()
  Object.assign(visit.view, { route, query })
  find('#view').replaceChildren(visit.view)
  scrollTo(0, visit.scroll)
  visit.focus?.focus({ preventScroll: true })
  if (previous && document.activeElement === document.body) find('main').focus({ preventScroll: true })
}

/** @param {View['query']} query */
function showTitle(query) {
  const subject = query.entity || query.point || query.revision || query.reservation
  document.title = [subject, route === 'version' && query.version, tabs[routes[route].tab], 'tesd'].filter(Boolean).join(' · ')
}

/** Creates the view of the current route. @returns {View} */
function newView() {
  const { view, showsAll } = routes[route]
  return showsOneRegistry || showsAll ? new view() : new Registries()
}

/** Shows what surrounds a view: the tabs, the menu, the registry that the view is about, and whether that is frozen. */
function showShell() {
  const { tab } = routes[route]
  const offeredTabs = Object.entries(tabs).filter(([name]) => name !== 'access' || store.administers)
  patch(find('nav'), offeredTabs.map(([name, title]) => el('a', { href: choice.href(name), 'aria-current': name === tab && 'page' }, title)))

  const readable = store.registries.map((r) => r.registryId)
  const offered = new Set([all, ...readable.filter((id) => id === store.defaultId), ...readable, choice.id || all])
  const menu = /** @type {HTMLSelectElement} */ (find('#registries'))
  patch(menu, Array.from(offered, (id) => el('option', { value: id }, id === all ? 'All registries' : id)))
  menu.hidden = offered.size <= 2
  if (menu.value !== choice.id) menu.value = choice.id

  const shown = showsOneRegistry && !clusterTabs.includes(tab) ? api.registry || store.homeId : ''
  patch(find('#where'), shown && el('a', { href: href('registry', { registry: shown }) }, 'Registry ', el('strong', {}, shown)))
  const { frozen, frozenReason = '' } = store.registries.find((r) => r.registryId === shown) ?? {}
  find('#frozen').hidden = !frozen
  patch(find('#frozen'), frozen ? [el('strong', {}, 'This registry is frozen and refuses new releases. '), el('bdi', {}, frozenReason)] : [])
}

find('#registries').addEventListener('change', (event) => {
  const registry = /** @type {HTMLSelectElement} */ (event.target).value
  history.pushState({ choice: registry }, '', href(routes[route].tab || 'registry', { registry })) // the URL may stay the same
  navigate()
})

api.askToken = (problem) => new Promise((resolve) => {
  const dialog = /** @type {HTMLDialogElement} */ (find('#token'))
  const input = /** @type {HTMLInputElement} */ (find('#token input'))
  find('#token-problem').textContent = problem
  input.value = dialog.returnValue = ''
  unmark(input)
  find('#token .main').onclick = (event) => { // Enter clicks it too
    if (/^\s*[!-~]+\s*$/.test(input.value)) return
    event.preventDefault()
    find('#token-problem').textContent = 'Enter only the token. It consists of ASCII characters without spaces.'
    mark(input)
    input.focus()
  }
  dialog.addEventListener('close', () => resolve(dialog.returnValue && input.value.trim()), { once: true })
  dialog.showModal()
})

find('#unconfirmed').hidden = !api.takeUnconfirmedWrite()
addEventListener('hashchange', () => { find('#unconfirmed').hidden = true })

history.scrollRestoration = 'manual'
addEventListener('hashchange', navigate)
addEventListener('addresschange', (event) => showTitle(/** @type {View} */ (event.target).query))
store.addEventListener('change', showShell)
setInterval(() => document.hidden || updateTimes(), 10_000)
navigate()
store.run()
