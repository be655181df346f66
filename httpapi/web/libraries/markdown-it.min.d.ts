// The part of markdown-it that markdown.js uses.

export interface Token {
  type: string
  tag: string
  nesting: -1 | 0 | 1
  level: number
  content: string
  hidden: boolean
  children: Token[] | null
  attrGet(name: string): string | null
}

export default class MarkdownIt {
  constructor(options: { html: boolean, linkify: boolean })
  parse(text: string, env: object): Token[]
  linkify: { set(options: { fuzzyLink: boolean, fuzzyEmail: boolean }): void }
}
