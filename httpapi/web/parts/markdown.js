// Renders release notes, which are untrusted. markdown-it only parses them. This file builds the elements from a fixed
// list, so no text becomes HTML, nothing is fetched, and links lead only to http and https.

import { el, externalLink } from './dom.js'

/** @typedef {import('../libraries/markdown-it.min.js').Token} Token */

/** @type {import('../libraries/markdown-it.min.js').default | undefined} */
let parser

/** Loads the parser, which is a third of the page. If the node that served the page has died, notes stay plain text. */
export async function loadParser() {
  const library = await import('../libraries/markdown-it.min.js').catch(() => {})
  if (!library || parser) return
  parser = new library.default({ html: false, linkify: true })
  parser.linkify.set({ fuzzyLink: false, fuzzyEmail: false }) // README.md is not a host
}

/** @type {(keyof HTMLElementTagNameMap)[]} */
const containers = ['p', 'ul', 'ol', 'li', 'blockquote', 'em', 'strong', 's', 'table', 'thead', 'tbody', 'tr', 'th', 'td']

/** Returns the empty element that a token opens. @param {Token} token @returns {HTMLElement} */
function open(token) {
  if (token.type === 'link_open') return externalLink(token.attrGet('href'))
  if (token.type === 'heading_open') return el('h3') // below the title of the view, whatever the level
  const tag = containers.find((name) => name === token.tag)
  return tag && !token.hidden ? el(tag, { start: token.attrGet('start') ?? undefined, tabindex: tag === 'table' && 0 }) : el('span')
}

/** Returns the content of a token that neither opens nor closes an element. @param {Token} token @returns {Node[]} */
function leaf(token) {
  switch (token.type) {
    case 'inline': return build(token.children ?? [])
    case 'code_inline': return [el('code', {}, token.content)]
    case 'code_block':
    case 'fence': return [el('pre', { tabindex: 0 }, token.content)]
    case 'image': return [externalLink(token.attrGet('src'), `[image: ${token.content}]`)]
    case 'hardbreak': return [el('br')]
    case 'softbreak': return [new Text(' ')]
    case 'hr': return [el('hr')]
    default: return [...el('span', {}, token.content).childNodes] // el reveals directional controls
  }
}

/** @param {Token[]} tokens @returns {Node[]} */
function build(tokens) {
  /** @type {HTMLElement[]} */
  const stack = [el('div')]
  for (const token of tokens) {
    const parent = stack[stack.length - 1]
    if (token.nesting === 1) stack.push(parent.appendChild(open(token)))
    else if (token.nesting === -1) stack.pop()
    else parent.append(...leaf(token))
  }
  return [...stack[0].childNodes]
}

/**
 * Parses notes, and leaves out the paragraphs that are only a comment, such as the hints in a changelog's template.
 * @param {string} notes @returns {Token[]}
 */
function parse(notes) {
  const isComment = (/** @type {Token} */ token) => token.type === 'inline' && /^<!--(?:(?!-->).)*-->$/s.test(token.content)
  return parser?.parse(notes, {}).filter((token) => !isComment(token)) ?? []
}

/** Matches a paragraph such as "Released 2026-01-02", which says nothing about the changes. */
const dateLine = /^\W*(released?( on| date)?\W*)?(\d{4}-\d\d-\d\d|\w+ \d+, \d{4})\W*$/i

/** Renders notes. @param {string} notes */
export const markdown = (notes) => el('div', { class: 'notes' }, parser ? build(parse(notes)) : el('pre', { tabindex: 0 }, notes))

/** Renders the first paragraph or list item of notes, and counts the other items, without nested ones. @param {string} notes */
export function firstNote(notes) {
  if (!parser) return el('bdi', {}, notes)
  const tokens = parse(notes)
  const first = tokens.find((token, i) => token.type === 'inline' && tokens[i - 1].type === 'paragraph_open' && !dateLine.test(token.content))
  const items = tokens.filter((token) => token.type === 'list_item_open' && token.level === 1).length
  const firstIsItem = first !== undefined && first.level > 1
  const more = firstIsItem ? items - 1 : items
  const onlyNames = tokens[0]?.type === 'heading_open' && tokens[1].content === 'Updated Dependencies' // its items are not sentences
  return first && el('span', { class: 'note' },
    el('span', { class: 'first' }, onlyNames && 'Updated ', el('bdi', {}, leaf(first))),
    more > 0 && [' ', el('span', { class: 'quiet' }, `+${more} more`)])
}
