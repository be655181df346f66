// The part of dagre that layout.js uses.

export interface Placed {
  x: number
  y: number
  width: number
  height: number
}

export class Graph {
  constructor(options: { compound: boolean, multigraph: boolean })
  setGraph(options: object): void
  setNode(name: string, size: object): void
  setParent(name: string, parent: string): void
  setEdge(from: string, to: string, label: object, name: string): void
  nodeCount(): number
  graph(): { width: number, height: number }
  node(name: string): Placed | undefined
  edge(from: string, to: string, name: string): { points: { x: number, y: number }[] }
}

export function layout(graph: Graph): void
