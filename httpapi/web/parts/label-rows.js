// The control that edits the labels of an entity, with a row for each label.

import { sortedLabels } from '../data/definition.js'
import { el } from './dom.js'
import { unmark } from './marks.js'

const plainText = { autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false', 'aria-describedby': 'labels-error' }

/** The keys that the cluster accepts. Its error about a key has the path of the whole list. */
const validKey = /^[a-z0-9][a-z0-9._/-]{0,62}$/

export class LabelRows extends HTMLElement {
  #onChange
  #rows = el('ul', { oninput: () => this.#change() })
  #add = el('button', { type: 'button', class: 'more', onclick: () => this.#addRow('', '').focus() }, 'Add a label')

  /**
   * @param {(labels: Record<string, string>, strays: string[][]) => void} onChange gets all rows
   *   after each edit. strays are those whose key is missing or repeated.
   */
  constructor(onChange) {
    super()
    this.#onChange = onChange
    this.append(this.#rows, this.#add)
  }

  /** @param {Record<string, string>} labels @param {string[][]} strays */
  fill(labels, strays) {
    this.#rows.replaceChildren()
    for (const [key, value] of [...Object.entries(labels), ...strays]) this.#addRow(key, value)
    this.#check()
  }

  /** Returns the input of a label's value, or without a key the inputs of all invalid keys. @param {string} key */
  inputsAtFault(key) {
    return Array.from(this.#rows.children).flatMap((row) => {
      const [keyInput, valueInput] = row.querySelectorAll('input')
      const own = keyInput.value.trim()
      if (key) return own === key ? [valueInput] : []
      return own && !validKey.test(own) ? [keyInput] : []
    })
  }

  /** Adds a row, and returns the input of its key. @param {string} key @param {string} value */
  #addRow(key, value) {
    const keyInput = el('input', { ...plainText, value: key, placeholder: 'Key', 'aria-label': 'Label key' })
    const valueInput = el('input', { ...plainText, placeholder: 'Value', 'aria-label': 'Label value' })
    valueInput.defaultValue = value // el would spell out invisible characters, and saving would store that spelling
    const remove = () => {
      for (const input of [keyInput, valueInput]) unmark(input)
      row.remove()
      this.#change()
      this.#add.focus()
    }
    const row = el('li', {}, keyInput, valueInput, el('button', { type: 'button', onclick: remove }, 'Remove'))
    this.#rows.append(row)
    return keyInput
  }

  #change() {
    const { labels, strays } = this.#check()
    this.#onChange(labels, strays)
  }

  /** Reads the rows. A stray one blocks the form; the cluster checks everything else. */
  #check() {
    const strays = []
    /** @type {Map<string, string>} */
    const labels = new Map()
    for (const row of this.#rows.children) {
      const [keyInput, valueInput] = row.querySelectorAll('input')
      const key = keyInput.value.trim()
      const isEdited = valueInput.value !== valueInput.defaultValue
      const value = isEdited ? valueInput.value.trim() : valueInput.value
      keyInput.setCustomValidity('')
      if (labels.has(key)) keyInput.setCustomValidity('Another label already has this key.')
      else if (key) labels.set(key, value)
      else if (value) keyInput.setCustomValidity('Enter a key, such as owner.')
      if (keyInput.validity.customError) strays.push([key, value])
    }
    return { labels: sortedLabels(labels), strays }
  }
}
customElements.define('tes-label-rows', LabelRows)
