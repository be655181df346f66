// The control that edits the labels of an entity, with a row for each label.

import { el } from './dom.js'

const plainText = { autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false' }

export class LabelRows extends HTMLElement {
  #onChange
  #rows = el('ul', { oninput: () => this.#change() })
  #add = el('button', { type: 'button', class: 'more', onclick: () => this.#addRow('', '').focus() }, 'Add a label')

  /** @param {(labels: Record<string, string>) => void} onChange gets all labels after each edit */
  constructor(onChange) {
    super()
    this.#onChange = onChange
    this.append(this.#rows, this.#add)
  }

  /** @param {Record<string, string>} labels */
  fill(labels = {}) {
    this.#rows.replaceChildren()
    for (const [key, value] of Object.entries(labels)) this.#addRow(key, value)
  }

  /** Adds a row, and returns the input of its key. @param {string} key @param {string} value */
  #addRow(key, value) {
    const keyInput = el('input', { ...plainText, value: key, placeholder: 'Key', 'aria-label': 'Label key' })
    const valueInput = el('input', { ...plainText, placeholder: 'Value', 'aria-label': 'Label value' })
    valueInput.defaultValue = value // el would spell out invisible characters, and saving would store that spelling
    const remove = () => {
      row.remove()
      this.#change()
      this.#add.focus()
    }
    const row = el('li', {}, keyInput, valueInput, el('button', { type: 'button', onclick: remove }, 'Remove'))
    this.#rows.append(row)
    return keyInput
  }

  /** Reports the labels. A row that would be lost keeps the form from being submitted; the cluster checks everything else. */
  #change() {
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
    }
    const sorted = [...labels].sort(([a], [b]) => (a < b ? -1 : 1)) // as in a response, because drafts are compared as JSON
    this.#onChange(Object.fromEntries(sorted))
  }
}
customElements.define('tes-label-rows', LabelRows)
