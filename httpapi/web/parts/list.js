// A virtualized table. It renders only the rows near the viewport, so 100,000 rows cost as much as ten.

import { columns, el, patch, update } from './dom.js'

const height = 56 // row height in pixels, as in page.css
const spare = 4 // rows rendered beyond each edge of the viewport, so that the next row is always focusable

/**
 * Returns the cell for a version in a list. A long one wraps, and is smaller on a phone, so that it fits into its row.
 * @param {string} classes @param {string | null} version @param {...any} notes
 */
export function versionCell(classes, version, ...notes) {
  const isLong = version !== null && version.length > 9
  return el('td', { class: isLong ? `${classes} long` : classes, title: version ?? undefined }, version ?? '–', notes)
}

/** @template T */
export class List extends HTMLElement {
  /** @type {T[]} */
  #items = []
  #first = 0
  #count = 0
  /** The rendered rows and their inputs. @type {Map<string, {from: string, row?: HTMLTableRowElement}>} */
  #rows = new Map()
  #describe
  #draw
  #body = el('tbody')
  #table

  /**
   * @param {string} label @param {string[]} titles of the columns
   * @param {(item: T) => any[]} describe returns what the row of an item shows, an id first
   * @param {(description: any[]) => HTMLTableRowElement} draw is called again only if that changes
   */
  constructor(label, titles, describe, draw) {
    super()
    this.#describe = describe
    this.#draw = draw
    this.#table = el('table', { 'aria-label': label }, columns(...titles), this.#body)
  }

  connectedCallback() {
    this.append(this.#table)
    queueMicrotask(this.#scroll) // after Back has restored the scroll position
    addEventListener('scroll', this.#scroll, { passive: true })
    addEventListener('resize', this.#scroll)
    this.onkeydown = (/** @type {KeyboardEvent} */ event) => this.#key(event)
  }

  disconnectedCallback() {
    removeEventListener('scroll', this.#scroll)
    removeEventListener('resize', this.#scroll)
  }

  /** @param {T[]} items */
  show(items) {
    this.#items = items
    this.hidden = items.length === 0
    this.#render()
  }

  /** Computes the visible range. Nothing else reads the layout, because that forces a reflow. */
  #scroll = () => {
    const first = Math.floor(-this.getBoundingClientRect().top / height / spare) * spare - spare // changes every few rows
    const count = Math.ceil(innerHeight / height) + 3 * spare
    if (first === this.#first && count === this.#count) return
    this.#first = first
    this.#count = count
    this.#render()
  }

  #render() {
    const first = Math.max(0, Math.min(this.#first, this.#items.length - this.#count))
    const old = this.#rows
    this.#rows = new Map()
    const rows = this.#items.slice(first, first + this.#count).map((item, i) => {
      const description = this.#describe(item)
      const [id] = description
      const from = JSON.stringify([first + i, ...description])
      const drawn = old.get(id) ?? { from: '', row: undefined }
      if (drawn.from !== from) {
        const row = this.#draw(description)
        row.id = `row:${id}`
        row.setAttribute('aria-rowindex', String(first + i + 2))
        if (drawn.row) update(drawn.row, row) // which may have the focus
        drawn.row ??= row
        drawn.from = from
      }
      this.#rows.set(id, drawn)
      return drawn.row
    })
    const focused = this.#body.contains(document.activeElement)
    this.#table.setAttribute('aria-rowcount', String(this.#items.length + 1))
    this.style.height = `${(this.#items.length + 1) * height}px`
    this.style.paddingTop = `${first * height}px`
    patch(this.#body, rows)
    // Tab enters the list once; the arrow keys move within it.
    const links = this.#links()
    const stop = links.find((link) => link === document.activeElement) ?? links[first && spare]
    for (const link of links) link.tabIndex = link === stop ? 0 : -1
    if (focused && stop !== document.activeElement) stop?.focus({ preventScroll: true })
  }

  #links() {
    return [...this.#body.querySelectorAll('a')]
  }

  /** Moves the focus into the list. */
  enter() {
    this.#links().find((link) => link.tabIndex === 0)?.focus()
  }

  /** @param {KeyboardEvent} event */
  #key(event) {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key]
    if (!step) return
    const links = this.#links()
    const next = links[links.findIndex((link) => link === document.activeElement) + step]
    if (!next) return
    event.preventDefault()
    next.focus()
    this.#render()
  }
}
customElements.define('tes-list', List)
