// The frame of the page: views by address, the menu of registries, and the token.

import { api } from './api.js'
import { href, el, patch, updateTimes } from './dom.js'
import { store } from './store.js'
import { Bump } from './bump.js'
import { History } from './history.js'
import { Nodes } from './nodes.js'
import { Registry } from './registry.js'
import { Reservations } from './reservations.js'

/** @type {Record<string, new () => HTMLElement & {show: (query: URLSearchParams) => void}>} */
const views = { registry: Registry, bump: Bump, reservations: Reservations, history: History, nodes: Nodes }
/** @type {InstanceType<typeof views[string]> | undefined} */
let shown

/** @template {Element} T @param {string} selector */
const find = (selector) => /** @type {T} */ (document.querySelector(selector))

/** Shows the view that the address names. */
function show() {
  const [path, query] = location.hash.slice(2).split('?')
  const view = path in views ? path : 'registry'
  const parameters = new URLSearchParams(query)
  store.open(parameters.get('registry') ?? '')
  const title = (/** @type {string} */ name) => name[0].toUpperCase() + name.slice(1)
  document.title = `${title(view)} · tesd`
  patch(find('nav'), Object.keys(views).map((name) => el('a', { href: href(name), 'aria-current': name === view && 'page' }, title(name))))
  if (!(shown instanceof views[view])) {
    shown = new views[view]()
    find('main').replaceChildren(shown)
    scrollTo(0, 0)
  }
  shown.show(parameters)
  showRegistries()
}

/** Offers the other registries, if there are any. */
function showRegistries() {
  const menu = /** @type {HTMLSelectElement} */ (find('#registries'))
  if (menu.length !== store.registries.length) patch(menu, store.registries.map((name) => el('option', { value: name }, name)))
  menu.hidden = menu.length < 2
  menu.value = api.registry || store.registryId
}
find('#registries').addEventListener('change', (event) => {
  location.hash = href('registry', { registry: /** @type {HTMLSelectElement} */ (event.target).value })
})

api.askToken = (problem) => new Promise((resolve) => {
  const dialog = /** @type {HTMLDialogElement} */ (find('#token'))
  const input = /** @type {HTMLInputElement} */ (find('#token input'))
  find('#token-problem').textContent = problem
  input.value = dialog.returnValue = ''
  dialog.addEventListener('close', () => resolve(dialog.returnValue && input.value.trim()), { once: true })
  dialog.showModal()
})

addEventListener('hashchange', show)
addEventListener('keydown', (event) => {
  const typing = /** @type {HTMLElement} */ (event.target).closest?.('input, select, dialog')
  const search = /** @type {HTMLInputElement | null} */ (document.querySelector('input[type=search]'))
  if (event.key !== '/' || typing || event.ctrlKey || event.metaKey || !search) return
  event.preventDefault()
  search.focus()
})
store.addEventListener('change', showRegistries)
setInterval(() => document.hidden || updateTimes(), 10_000)
show()
store.run()
