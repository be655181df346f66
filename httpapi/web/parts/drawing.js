// Draws a graph, and lets the arrow keys move along its edges.

import { el, patch, shorten, svg } from './dom.js'
import { place } from './layout.js'

/** @typedef {import('./network.js').Graph} Graph */
/** @typedef {import('./network.js').Vertex} Vertex */
/** @typedef {import('./network.js').Edge} Edge */
/** @typedef {import('./layout.js').Box} Box */

/**
 * @typedef {object} Highlight what a change of the selected entity reaches
 * @property {string} [selected] its key
 * @property {Map<string, {version?: string}>} [reached] by key, with the new version if one is known
 */

const maxName = 30 // characters
const smallestScale = 0.8 // a wider graph scrolls
const largestScale = 1.15
const padding = 12

/** Returns the second line of a box. @param {Vertex} vertex @param {string} [next] its new version */
function caption({ version, own, registryId }, next) {
  if (!own) return `${shorten(version, 20)} in ${shorten(registryId, 22)}`
  return [shorten(version, 20), next && svg('tspan', { class: 'next' }, ` → ${shorten(next, 20)}`)]
}

/** @param {string} kind */
const arrowhead = (kind) => svg('marker', { id: `arrow-${kind}`, class: kind, viewBox: '0 0 8 8', refX: 8, refY: 4, markerWidth: 8, markerHeight: 8,
  markerUnits: 'userSpaceOnUse', orient: 'auto' }, svg('path', { d: 'M0 0 8 4 0 8z' }))

export class Drawing extends HTMLElement {
  #sheet = el('div')
  #ruler = /** @type {CanvasRenderingContext2D} */ (el('canvas').getContext('2d'))
  /** @type {Graph} */
  #graph = { vertices: [], edges: [] }
  /** The last layout and what it was made from. @type {{inputs: string, layout: import('./layout.js').Layout} | undefined} */
  #placed
  /** The key of the box at which Tab enters. */
  #focus = ''
  /** The key of the box that was last scrolled into view. */
  #revealed = ''

  /** @param {(vertex: Vertex) => void} select */
  constructor(select) {
    super()
    this.append(this.#sheet)
    const choose = (/** @type {Vertex} */ vertex) => {
      this.#revealed = '' // selecting a box again adds neighbors, which can move it
      select(vertex)
    }
    this.onclick = (/** @type {Event} */ event) => {
      const vertex = this.#vertexOf(event)
      if (vertex) choose(vertex)
    }
    this.onkeydown = (/** @type {KeyboardEvent} */ event) => {
      const vertex = this.#vertexOf(event)
      const pressed = event.key === 'Enter' || event.key === ' '
      if (!vertex || !(pressed || event.key.startsWith('Arrow')) || event.altKey || event.metaKey) return
      event.preventDefault()
      if (pressed) choose(vertex)
      else this.#move(vertex, event.key)
    }
  }

  /** @param {Event} event */
  #vertexOf(event) {
    const id = /** @type {Element} */ (event.target).closest('.vertex')?.id
    const vertex = this.#graph.vertices.find(({ key }) => `vertex:${key}` === id)
    if (vertex) this.#focus = vertex.key
    return vertex
  }

  /** @param {string} text @param {string} font */
  #measure(text, font) {
    this.#ruler.font = `${font} system-ui, sans-serif`
    return this.#ruler.measureText(text).width
  }

  /** Returns the width of a box. It has room for a preview, and is rounded so that few changes move the boxes. @param {Vertex} vertex */
  #widthOf(vertex) {
    const version = shorten(vertex.version, 20)
    const below = vertex.own ? `${version} → ${version}` : String(caption(vertex))
    const text = Math.max(this.#measure(shorten(vertex.name, maxName), '600 13px'), this.#measure(below, '600 12px'))
    return Math.ceil((text + 2 * padding) / 16) * 16
  }

  /** @param {Graph} graph @param {Highlight} highlight */
  show(graph, { selected, reached }) {
    this.hidden = false
    this.#graph = graph
    const { vertices, edges } = graph
    const index = new Map(vertices.map(({ key }, i) => [key, i]))
    const labelOf = (/** @type {Edge} */ edge) => (edge.behind ? shorten(edge.range ?? '', 16) : '')
    /** @type {Parameters<typeof place>} */
    const inputs = [
      vertices.map((vertex) => ({ width: this.#widthOf(vertex), group: vertex.group })),
      edges.map((edge) => ({ from: index.get(edge.from) ?? 0, to: index.get(edge.to) ?? 0, labelWidth: Math.ceil(this.#measure(labelOf(edge), '12px')) })),
      this.clientWidth,
    ]
    if (this.#placed?.inputs !== JSON.stringify(inputs)) this.#placed = { inputs: JSON.stringify(inputs), layout: place(...inputs) }
    const { boxes, frames, paths, width, height } = this.#placed.layout

    const entry = [this.#focus, selected].find((key) => index.has(key ?? '')) ?? vertices[0].key
    const behind = new Set(edges.filter((edge) => edge.behind).map((edge) => edge.to))
    const toneOf = (/** @type {Edge} */ edge) => {
      if (edge.behind) return 'behind'
      return edge.kind !== 'independent' && reached?.has(edge.from) && reached.has(edge.to) ? 'reached' : 'plain'
    }
    this.#sheet.style.minWidth = `${width * smallestScale}px`
    this.#sheet.style.maxWidth = `${width * largestScale}px`
    patch(this.#sheet, svg('svg', { viewBox: `0 0 ${width} ${height}`, role: 'group', 'aria-label': 'Graph. The arrow keys move along its edges.', class: reached && 'highlights' },
      svg('defs', {}, ['plain', 'reached', 'behind'].map(arrowhead)),
      svg('g', {}, frames.map(({ group, ...box }) => svg('g', { class: 'frame' }, svg('rect', { ...box, rx: 12 }),
        svg('text', { x: box.x + 10, y: box.y + 15 }, `group ${shorten(group, 16)}`)))),
      svg('g', {}, edges.map((edge, i) => svg('g', { class: `edge ${edge.kind} ${toneOf(edge)}` },
        svg('path', { d: paths[i].d, 'marker-end': `url(#arrow-${toneOf(edge)})` }, edge.range && svg('title', {}, `${edge.kind === 'contains' ? 'contains' : 'requires'} ${edge.range}`))))),
      svg('g', { class: 'edge behind' }, // after all paths, so that none crosses a label
        edges.map((edge, i) => edge.behind && svg('text', { x: paths[i].label.x, y: paths[i].label.y + 4 }, labelOf(edge)))),
      svg('g', { class: vertices.some((vertex) => vertex.own) && 'registry' }, vertices.map((vertex, i) => this.#box(vertex, boxes[i], {
        selected: vertex.key === selected, entry: vertex.key === entry, behind: behind.has(vertex.key), reached: reached?.get(vertex.key),
      })))))
    this.#reveal(selected ?? '')
  }

  /** @param {Vertex} vertex @param {Box} box @param {{selected: boolean, entry: boolean, behind: boolean, reached?: {version?: string}}} state */
  #box(vertex, { x, y, width, height }, { selected, entry, behind, reached }) {
    const more = vertex.undrawn > 0 && `+${vertex.undrawn.toLocaleString('en')}`
    const classes = ['vertex', !vertex.own && 'foreign', reached && 'reached', behind && 'behind'].filter(Boolean).join(' ')
    return svg('g', { id: `vertex:${vertex.key}`, class: classes, transform: `translate(${x} ${y})`, role: 'button', tabindex: entry ? 0 : -1, 'aria-pressed': String(selected) },
      svg('title', {}, `${vertex.name} ${vertex.version}`, reached?.version && `, would become ${reached.version}`, !vertex.own && ` in ${vertex.registryId}`,
        behind && ', behind', more && `, ${vertex.undrawn} more neighbors`),
      svg('rect', { width, height, rx: 8 }),
      svg('text', { class: 'name', x: padding, y: 19 }, shorten(vertex.name, maxName)),
      svg('text', { class: 'caption', x: padding, y: 35 }, caption(vertex, reached?.version)),
      behind && this.#badge('behind', 'badge bad', width - 44, -9),
      more && this.#badge(more, 'badge', width + 6, height - 5))
  }

  /** @param {string} text @param {string} classes @param {number} right @param {number} top */
  #badge(text, classes, right, top) {
    const width = this.#measure(text, '600 11px') + 12
    return svg('g', { class: classes, transform: `translate(${right - width} ${top})` },
      svg('rect', { width, height: 16, rx: 8 }), svg('text', { x: 6, y: 12 }, text))
  }

  /** Hides the drawing until the next call of show, which scrolls to the selection again. */
  hide() {
    this.hidden = true
    this.#revealed = ''
  }

  /** Scrolls to a box that has just been selected, so that it and what follows it are in sight. @param {string} key */
  #reveal(key) {
    if (key === this.#revealed) return
    this.#revealed = key
    const vertex = document.getElementById(`vertex:${key}`)
    if (!vertex) return
    const box = vertex.getBoundingClientRect()
    const frame = this.getBoundingClientRect()
    if (box.left < frame.left || box.right > frame.left + frame.width / 2) this.scrollLeft += box.left - frame.left - padding
    // A box that the user has clicked should stay under the pointer. Any other needs space around it for its neighbors.
    const isCentral = box.top > innerHeight / 4 && box.bottom < innerHeight * 3 / 4
    if (!isCentral) vertex.scrollIntoView({ block: vertex === document.activeElement ? 'nearest' : 'center' })
  }

  /** Moves the focus: left and right along an edge if there is one, and else to the nearest box. @param {Vertex} from @param {string} key */
  #move(from, key) {
    const { vertices, edges } = this.#graph
    const boxes = this.#placed?.layout.boxes ?? []
    const here = boxes[vertices.indexOf(from)]
    const sideways = key === 'ArrowLeft' || key === 'ArrowRight'
    const direction = key === 'ArrowLeft' || key === 'ArrowUp' ? -1 : 1
    const ahead = vertices.map((vertex, i) => ({ vertex, dx: boxes[i].x - here.x, dy: boxes[i].y - here.y }))
      .filter(({ dx, dy }) => (sideways ? dx : dy) * direction > 0)
    const neighbors = new Set(edges.filter((edge) => edge.from === from.key || edge.to === from.key).flatMap((edge) => [edge.from, edge.to]))
    const along = sideways ? ahead.filter(({ vertex }) => neighbors.has(vertex.key)) : []
    const distance = (/** @type {{dx: number, dy: number}} */ { dx, dy }) => Math.abs(dx) * (sideways ? 1 : 100) + Math.abs(dy)
    const [nearest] = (along.length > 0 ? along : ahead).sort((a, b) => distance(a) - distance(b))
    if (!nearest) return
    this.#focus = nearest.vertex.key
    const next = document.getElementById(`vertex:${this.#focus}`)
    this.querySelector('.vertex[tabindex="0"]')?.setAttribute('tabindex', '-1')
    next?.setAttribute('tabindex', '0')
    next?.focus()
  }
}
customElements.define('tes-drawing', Drawing)
