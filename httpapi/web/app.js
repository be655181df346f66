// The application shell: routing, the registry menu and the token prompt.

import { api, newKey } from './api.js'
import { el, href, patch, updateTimes } from './dom.js'
import { store } from './store.js'
import { Bump } from './bump.js'
import { EntityView } from './entity.js'
import { History } from './history.js'
import { Nodes } from './nodes.js'
import { Overview } from './overview.js'
import { Compare, Snapshot } from './points.js'
import { Registry } from './registry.js'
import { Reservations } from './reservations.js'
import { TransactionView } from './transaction.js'
import { VersionView } from './version.js'

/** @typedef {import('./view.js').View<any>} View */

/** The views by route, and the tab that each belongs to. @type {Record<string, {view: new () => View, tab: string}>} */
const routes = {
  releases: { view: Overview, tab: 'Releases' },
  registry: { view: Registry, tab: 'Registry' },
  entity: { view: EntityView, tab: 'Registry' },
  version: { view: VersionView, tab: 'Registry' },
  at: { view: Snapshot, tab: 'Registry' },
  history: { view: History, tab: 'History' },
  transaction: { view: TransactionView, tab: 'History' },
  compare: { view: Compare, tab: 'Compare' },
  bump: { view: Bump, tab: 'Bump' },
  reservations: { view: Reservations, tab: 'Reservations' },
  nodes: { view: Nodes, tab: 'Nodes' },
}

/**
 * The most recent entries of the browser's history. Each keeps its view, so that Back restores the content, the scroll
 * position and the focus at once.
 * @type {Map<string, {view: View, scroll: number, focus?: HTMLElement}>}
 */
const visits = new Map()
const maxVisits = 20
let current = ''
let route = ''

/** @template {HTMLElement} T @param {string} selector */
const find = (selector) => /** @type {T} */ (document.querySelector(selector))

/** Shows the view that the URL names. */
function navigate() {
  const previous = visits.get(current)
  if (previous) Object.assign(previous, { scroll: scrollY, focus: document.activeElement })

  const [path, ...search] = location.hash.slice(2).split('?')
  const query = Object.fromEntries(new URLSearchParams(search.join('?')))
  const home = query.registry || query.entity ? 'registry' : 'releases'
  route = Object.hasOwn(routes, path) ? path : home
  if (route === 'registry' && query.entity) route = 'entity' // links shared by earlier releases
  store.open(query.registry ?? '')

  current = history.state ?? newKey()
  history.replaceState(current, '')
  const visit = visits.get(current) ?? { view: new routes[route].view(), scroll: 0 }
  visits.set(current, visit)
  if (visits.size > maxVisits) visits.delete([...visits.keys()][0])

  const { tab } = routes[route]
  document.title = [query.entity ?? query.point ?? query.revision, route === 'version' && query.version, tab, 'tesd'].filter(Boolean).join(' · ')
  patch(find('nav'), [...new Set(Object.values(routes).map((r) => r.tab))].map((name) =>
    el('a', { href: href(name.toLowerCase()), 'aria-current': name === tab && 'page' }, name)))
  find('nav [aria-current]').scrollIntoView({ block: 'nearest', inline: 'nearest' }) // a phone shows only some tabs
  showRegistries()
  Object.assign(visit.view, { route, query })
  find('main').replaceChildren(visit.view)
  scrollTo(0, visit.scroll)
  visit.focus?.focus({ preventScroll: true })
  if (previous && document.activeElement === document.body) find('main').focus({ preventScroll: true })
}

/** Offers the other registries, if there are any, and shows a banner while this one is frozen. */
function showRegistries() {
  const menu = /** @type {HTMLSelectElement} */ (find('#registries'))
  patch(menu, el('option', { value: '' }, 'All registries'), store.registries.map(({ registryId }) => el('option', { value: registryId }, registryId)))
  const open = api.registry || store.registryId
  const selected = route === 'releases' ? '' : open
  menu.hidden = store.registries.every((r) => r.registryId === open)
  if (menu.value !== selected) menu.value = selected
  const { frozen, frozenReason = '' } = store.registries.find((r) => r.registryId === selected) ?? {}
  find('#frozen').hidden = !frozen
  patch(find('#frozen'), frozen ? [el('strong', {}, 'This registry is frozen and refuses new releases. '), el('bdi', {}, frozenReason)] : [])
}
find('#registries').addEventListener('change', (event) => {
  const registry = /** @type {HTMLSelectElement} */ (event.target).value
  location.hash = registry ? href('registry', { registry }) : href('releases')
})

api.askToken = (problem) => new Promise((resolve) => {
  const dialog = /** @type {HTMLDialogElement} */ (find('#token'))
  const input = /** @type {HTMLInputElement} */ (find('#token input'))
  find('#token-problem').textContent = problem
  input.value = dialog.returnValue = ''
  dialog.addEventListener('close', () => resolve(dialog.returnValue && input.value.trim()), { once: true })
  dialog.showModal()
})

history.scrollRestoration = 'manual'
addEventListener('hashchange', navigate)
addEventListener('keydown', (event) => {
  const typing = /** @type {HTMLElement} */ (event.target).closest?.('input, select, dialog')
  const search = /** @type {HTMLInputElement | null} */ (document.querySelector('input[type=search]'))
  if (event.key !== '/' || typing || event.ctrlKey || event.metaKey || !search) return
  event.preventDefault()
  search.focus()
})
store.addEventListener('change', showRegistries)
setInterval(() => document.hidden || updateTimes(), 10_000)
navigate()
store.run()
