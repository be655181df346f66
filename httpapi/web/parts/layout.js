// Places the boxes and edges of a graph, from left to right.

import { Graph, layout } from '../libraries/dagre.min.js'

/** @typedef {{x: number, y: number}} Point */
/** @typedef {Point & {width: number, height: number}} Box x and y are its upper left corner */
/** @typedef {{boxes: Box[], frames: (Box & {group: string})[], paths: {d: string, label: Point}[], width: number, height: number}} Layout */

const margin = 20
const gap = 12
const boxHeight = 44

/**
 * @param {{width: number, group?: string}[]} vertices
 * @param {{from: number, to: number, labelWidth: number}[]} edges between indexes of vertices
 * @param {number} room the width of the window, which decides where the rows of unconnected boxes end
 * @returns {Layout}
 */
export function place(vertices, edges, room) {
  const connected = new Set(edges.flatMap(({ from, to }) => [from, to]))
  const graph = new Graph({ compound: true, multigraph: true })
  graph.setGraph({ rankdir: 'LR', nodesep: gap, edgesep: gap, ranksep: 64, marginx: margin, marginy: margin })
  const groups = [...new Set(vertices.flatMap((vertex) => vertex.group ?? []))]
  groups.forEach((_, i) => graph.setNode(`g${i}`, {}))
  vertices.forEach(({ width, group }, i) => {
    if (connected.has(i) || group) graph.setNode(`v${i}`, { width, height: boxHeight })
    if (group) graph.setParent(`v${i}`, `g${groups.indexOf(group)}`)
  })
  edges.forEach(({ from, to, labelWidth }, i) =>
    graph.setEdge(`v${from}`, `v${to}`, { width: labelWidth, height: labelWidth && 16, labelpos: 'c' }, `e${i}`))
  const empty = graph.nodeCount() === 0
  if (!empty) layout(graph)

  /** The boxes of a column are as wide as its widest. @type {Map<number, number>} */
  const columns = new Map()
  const centers = vertices.map((_, i) => graph.node(`v${i}`))
  for (const center of centers) if (center) columns.set(center.x, Math.max(columns.get(center.x) ?? 0, center.width))
  const drawn = empty ? { width: 0, height: margin } : graph.graph()
  const loose = grid(vertices.filter((_, i) => !centers[i]), drawn.height, Math.max(drawn.width, room))
  const boxes = centers.map((center) => {
    if (!center) return /** @type {Box} */ (loose.shift())
    const width = columns.get(center.x) ?? 0
    return { x: center.x - width / 2, y: center.y - boxHeight / 2, width, height: boxHeight }
  })
  const frames = groups.map((group) => ({ group, ...around(boxes.filter((_, i) => vertices[i].group === group)) }))
  const paths = edges.map(({ from, to }, i) => {
    // An edge keeps the height that dagre has left free for it while it crosses a column.
    const direction = boxes[from].x < boxes[to].x ? 1 : -1 // an edge of a cycle points back
    const crossings = graph.edge(`v${from}`, `v${to}`, `e${i}`).points.filter(({ x }) => columns.has(x)).flatMap(({ x, y }) => {
      const half = (direction * (columns.get(x) ?? 0)) / 2
      return [{ x: x - half, y }, { x: x + half, y }]
    })
    return curve([side(boxes[from], direction), ...crossings, side(boxes[to], -direction)])
  })
  const all = around([...boxes, ...frames])
  return { boxes, frames, paths, width: Math.max(drawn.width, all.x + all.width), height: Math.max(drawn.height, all.y + all.height + gap) }
}

/** Arranges boxes in rows. @param {{width: number}[]} vertices @param {number} top @param {number} room @returns {Box[]} */
function grid(vertices, top, room) {
  const width = Math.max(...vertices.map((vertex) => vertex.width))
  const perRow = Math.max(1, Math.floor((room - 2 * margin + gap) / (width + gap)))
  return vertices.map((_, i) =>
    ({ x: margin + (i % perRow) * (width + gap), y: top + Math.floor(i / perRow) * (boxHeight + gap), width, height: boxHeight }))
}

/** Returns a frame around boxes, with room for a title above them. @param {Box[]} boxes @returns {Box} */
function around(boxes) {
  const padding = 8
  const title = 22
  const x = Math.min(...boxes.map((box) => box.x)) - padding
  const y = Math.min(...boxes.map((box) => box.y)) - title
  const right = Math.max(...boxes.map((box) => box.x + box.width)) + padding
  const bottom = Math.max(...boxes.map((box) => box.y + box.height)) + padding
  return { x, y, width: right - x, height: bottom - y }
}

/** Returns the middle of the right (1) or left (-1) side of a box. @param {Box} box @param {number} direction */
const side = ({ x, y, width, height }, direction) => ({ x: direction > 0 ? x + width : x, y: y + height / 2 })

/** Returns a path that passes each point horizontally, and the middle of its last part. @param {Point[]} points */
function curve([start, ...rest]) {
  let d = `M${start.x} ${start.y}`
  let last = start
  let label = start
  for (const point of rest) {
    label = { x: (last.x + point.x) / 2, y: (last.y + point.y) / 2 }
    d += `C${label.x} ${last.y} ${label.x} ${point.y} ${point.x} ${point.y}`
    last = point
  }
  return { d, label }
}
