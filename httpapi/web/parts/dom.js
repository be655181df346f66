// DOM helpers. Text always becomes a text node, never HTML.

import { api, queryString } from '../data/api.js'

/**
 * Creates an element. Functions are listeners: {onclick: f}.
 * @template {keyof HTMLElementTagNameMap} T
 * @param {T} tagName @param {Record<string, any>} [attributes] @param {...any} children
 * @returns {HTMLElementTagNameMap[T]}
 */
export const el = (tagName, attributes = {}, ...children) => fill(document.createElement(tagName), attributes, children)

/** Creates an element of a picture, as el does. @param {string} tagName @param {Record<string, any>} [attributes] @param {...any} children */
export const svg = (tagName, attributes = {}, ...children) =>
  fill(/** @type {SVGElement} */ (document.createElementNS('http://www.w3.org/2000/svg', tagName)), attributes, children)

/** @template {Element} T @param {T} element @param {Record<string, any>} attributes @param {any[]} children */
function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === 'function') Object.assign(element, { [name]: value })
    else if (value !== undefined && value !== false) element.setAttribute(name, value === true ? '' : reveal(String(value)))
  }
  element.append(...present(children))
  return element
}

/** Converts children to nodes, dropping those whose condition was false. @param {any[]} children */
const present = (children) => children.flat(Infinity).filter((child) => child !== undefined && child !== null && child !== false && child !== '')
  .map((child) => (child instanceof Node ? child : new Text(reveal(String(child)))))

/**
 * Spells out Unicode's directional controls, which would let a reason or a name reorder the text around it. Isolation
 * alone is not enough, because U+2069 and paragraph separators end an isolate.
 * @param {string} text
 */
const reveal = (text) => text.replace(/(?![\t\n\r])[\p{Bidi_Control}\p{Cc}\p{Zp}]/gu,
  (c) => `<U+${c.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}>`)

/**
 * Reconciles an element's children with new ones. Matching nodes are updated in place, which preserves focus and
 * selection. An id acts as a key. The focus follows a link that has moved to another place in a list. If
 * the focused element is removed, the enclosing region gets the focus.
 * @param {Element} parent @param {...any} children
 */
export function patch(parent, ...children) {
  const focused = parent.contains(document.activeElement) ? document.activeElement : null
  const target = focused?.getAttribute('href')
  const text = target && focused?.textContent
  const list = focused?.closest('ul, ol, table')
  reconcile(parent, present(children))
  if (!focused || (focused === document.activeElement && focused.getAttribute('href') === target)) return
  const links = [list, parent].flatMap((scope) => (scope?.isConnected ? Array.from(scope.querySelectorAll('a[href]')) : []))
  const moved = links.find((link) => link.getAttribute('href') === target)
  const isGone = document.activeElement === document.body || focused.textContent !== text // or has become another link
  const heir = /** @type {HTMLElement | null} */ (moved ?? (isGone ? parent.closest('[tabindex]') : null))
  heir?.focus({ preventScroll: true })
}

/** @param {Element} parent @param {Node[]} next */
function reconcile(parent, next) {
  const ids = new Set(next.map((node) => /** @type {Element} */ (node).id))
  for (const child of Array.from(parent.children)) if (child.id && !ids.has(child.id)) child.remove()
  let old = parent.firstChild
  for (const node of next) {
    if (old !== node && !(old && alike(old, node))) {
      parent.insertBefore(node, old)
      continue
    }
    if (old !== node) update(old, node)
    old = old.nextSibling
  }
  while (old) {
    const after = old.nextSibling
    old.remove()
    old = after
  }
}

/** @param {any} old @param {any} node */
const alike = (old, node) => old.nodeName === node.nodeName && old.id === node.id

/** Updates a node in place to match another. @param {any} old @param {any} node */
export function update(old, node) {
  if (node instanceof Text) {
    if (old.data !== node.data) old.data = node.data
    return
  }
  for (const { name } of Array.from(old.attributes)) if (!node.hasAttribute(name)) old.removeAttribute(name)
  for (const { name, value } of node.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value)
  old.onclick = node.onclick
  reconcile(old, [...node.childNodes])
}

/** Returns a table header. @param {...string} titles */
export const columns = (...titles) =>
  el('thead', {}, el('tr', { 'aria-rowindex': 1 }, titles.map((title) => el('th', { scope: 'col', class: title.toLowerCase() }, title))))

/** Returns the URL of a view. @param {string} view @param {Record<string, any>} [parameters] */
export const href = (view, parameters = {}) => `#/${view}${queryString({ registry: api.registry, ...parameters })}`

/** Returns an entry of a description list, unless it has no value. @param {string} name @param {any} value */
export const fact = (name, value) => value && [el('dt', {}, name), el('dd', {}, value)]

/** Returns a labelled form control. @param {string} label @param {...HTMLElement} controls */
export const field = (label, ...controls) => el('label', {}, label, controls)

/** Returns a link to an entity for a table cell. Long ids are cut at the start, where they are most alike. @param {string} id */
export function entityLink(id, name = id) {
  const link = el('a', { href: href('entity', { entity: id }), title: name, class: id === name && 'id' }, el('bdi', { dir: 'ltr' }, name))
  return [link, id !== name && el('small', { class: 'id' }, el('bdi', { dir: 'ltr' }, id))]
}

/** Returns a link to the versions built from a ref, with hashes abbreviated. @param {string | undefined} ref */
export const refLink = (ref, registry = api.registry) =>
  ref && el('a', { class: 'ref', href: href('history', { registry, ref }), title: ref }, ref.replace(/([0-9a-f]{8})[0-9a-f]{32,}$/, '$1'))

/** Reports whether an untrusted address is an absolute http or https URL. @param {string | null | undefined} address */
export function isWebAddress(address) {
  try {
    return ['http:', 'https:'].includes(new URL(address ?? '').protocol)
  } catch {
    return false
  }
}

/**
 * Returns a link to an untrusted address, or plain text unless that is an absolute http or https URL.
 * @param {string | null | undefined} address @param {...any} children
 */
export function externalLink(address, ...children) {
  if (!isWebAddress(address)) return el('span', {}, children)
  const url = new URL(address ?? '')
  return el('a', { class: 'link', href: url.href, rel: 'noopener noreferrer nofollow', title: url.href }, children)
}

/** @param {Record<string, string>} labels */
export const labelList = (labels) => el('ul', { class: 'labels', 'aria-label': 'Labels' },
  Object.entries(labels).map(([key, value]) => el('li', {}, el('span', { class: 'quiet' }, key), ' ', externalLink(value, value))))

/** Returns the start of a sentence that advises a reload. If the page has failed over, a reload could lose it, so this is a link. */
export function reloadAdvice() {
  const url = api.pageElsewhere
  return url ? el('a', { class: 'link', href: url }, `Open the page at ${new URL(url).host}`) : 'Reload the page'
}

/** Returns a small label such as "reverted". @param {string | false | undefined} text @param {string} [tone] good, bad, warn or busy */
export const tag = (text, tone = '') => text && el('span', { class: `tag ${tone}`.trim() }, text)

/** Returns a number with its noun, such as "2 builds". @param {number} n @param {string} one */
export const count = (n, one, many = `${one}s`) => `${n.toLocaleString('en')} ${n === 1 ? one : many}`

/** @param {number} n */
export const entities = (n) => count(n, 'entity', 'entities')

/** Cuts a text for a picture. It keeps the end, where ids differ most. @param {string} text @param {number} length */
export function shorten(text, length) {
  const characters = Array.from(reveal(text))
  return characters.length > length ? `…${characters.slice(1 - length).join('')}` : characters.join('')
}

/** Formats a duration. @param {number} milliseconds */
export function duration(milliseconds) {
  const minutes = Math.floor(milliseconds / 60_000)
  if (minutes < 1) return `${Math.max(0, Math.round(milliseconds / 1000))} s`
  if (minutes < 60) return `${minutes} min`
  if (minutes < 48 * 60) return `${Math.floor(minutes / 60)} h`
  return `${Math.floor(minutes / 60 / 24)} days`
}

/** @param {number} time */
const ago = (time) => (Date.now() - time < 60_000 ? 'just now' : `${duration(Date.now() - time)} ago`)

/** Formats a time in UTC, the zone in which the cluster interprets dates. @param {number | string} time */
export const utc = (time) => `${new Date(time).toISOString().slice(0, 16).replace('T', ' ')} UTC`

/** Returns a relative time such as "5 min ago". @param {number} time */
export function when(time) {
  const date = new Date(time)
  return el('time', { datetime: date.toISOString(), title: utc(time) }, ago(time))
}

/** Refreshes all relative times. */
export function updateTimes() {
  for (const element of document.querySelectorAll('time')) {
    const text = ago(Date.parse(element.dateTime))
    if (element.textContent !== text) element.textContent = text
  }
}
