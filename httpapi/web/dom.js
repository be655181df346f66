// DOM helpers. Text always becomes a text node, never HTML.

import { api } from './api.js'

/**
 * Creates an element. Functions are listeners: {onclick: f}.
 * @template {keyof HTMLElementTagNameMap} T
 * @param {T} tag @param {Record<string, any>} [attributes] @param {...any} children
 * @returns {HTMLElementTagNameMap[T]}
 */
export function el(tag, attributes = {}, ...children) {
  const element = document.createElement(tag)
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === 'function') Object.assign(element, { [name]: value })
    else if (value !== undefined && value !== false) element.setAttribute(name, value === true ? '' : value)
  }
  element.append(...present(children))
  return element
}

/** Flattens children and drops those whose condition was false. @param {any[]} children */
const present = (children) => children.flat(3).filter((child) => child !== undefined && child !== null && child !== false && child !== '')

/**
 * Reconciles an element's children with new ones. Matching nodes are updated in place, which preserves focus and
 * selection. An id acts as a key.
 * @param {Element} parent @param {...any} children
 */
export function patch(parent, ...children) {
  const next = present(children).map((child) => (child instanceof Node ? child : new Text(child)))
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
  patch(old, ...node.childNodes)
}

/** Returns a table header. @param {...string} titles */
export const columns = (...titles) =>
  el('thead', {}, el('tr', { 'aria-rowindex': 1 }, titles.map((title) => el('th', { scope: 'col', class: title.toLowerCase() }, title))))

/** Returns the URL of a view. @param {string} view @param {Record<string, any>} [parameters] */
export function href(view, parameters = {}) {
  const some = Object.entries({ registry: api.registry, ...parameters }).filter(([, value]) => value)
  const query = new URLSearchParams(some).toString().replace(/%(3A|2F|40)/g, decodeURIComponent)
  return `#/${view}${query && '?'}${query}`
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

/** Returns a relative time such as "5 min ago". @param {number} time */
export function when(time) {
  const date = new Date(time)
  return el('time', { datetime: date.toISOString(), title: date.toLocaleString() }, ago(time))
}

/** Refreshes all relative times. */
export function updateTimes() {
  for (const element of document.querySelectorAll('time')) {
    const text = ago(Date.parse(element.dateTime))
    if (element.textContent !== text) element.textContent = text
  }
}

/** Quotes a text for a shell. @param {string} text */
export const quote = (text) => (/^[\w@:.,/+=-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`)

/**
 * Buttons that copy a write as a command.
 * @param {string} command of tesd @param {string} route @param {object} body @param {string} [header]
 */
export function copyButtons(command, route, body, header) {
  const registry = api.registry && ` --registry ${quote(api.registry)}`
  const headers = ['Content-Type: application/json', header].map((text) => text && ` -H '${text}'`).join('')
  const token = sessionStorage.getItem('token') ? ' -H "Authorization: Bearer $TESD_TOKEN"' : ''
  return [
    copyButton('Copy as tesd', `tesd ${command}${registry} --endpoints ${api.nodes.join()}`),
    copyButton('Copy as curl', `curl ${quote(api.nodes[0] + api.path(route))}${headers}${token} -d ${quote(JSON.stringify(body))}`),
  ]
}

/** @param {string} label @param {string} command */
function copyButton(label, command) {
  const copy = async (/** @type {Event} */ { currentTarget }) => {
    const button = /** @type {HTMLElement} */ (currentTarget)
    try {
      await navigator.clipboard.writeText(command)
      button.textContent = 'Copied'
    } catch { // without HTTPS the browser has no clipboard
      prompt('Copy this command:', command)
    }
    setTimeout(() => { button.textContent = label }, 1500)
  }
  return el('button', { type: 'button', title: command, onclick: copy }, label)
}
