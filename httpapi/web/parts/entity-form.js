// The fields of an entity. The controls are built once, so that no update of the page disturbs somebody who is typing.

import { types } from '../data/entities.js'
import { store } from '../data/store.js'
import { el, patch } from './dom.js'
import { LabelRows } from './label-rows.js'

/** @typedef {import('../data/draft.js').Fields} Fields */

/** The label of each field. @type {Record<string, string>} */
export const labels = {
  id: 'Id', currentVersion: 'Current version', displayName: 'Name', description: 'Description', scheme: 'Scheme', type: 'Type',
  displayInUi: 'Show it in the list of entities', parentVersionId: 'Parent', updateStrategy: 'Moves with its parent',
  dependsOn: 'Depends on', group: 'Group', labels: 'Labels',
}

const schemes = ['semver', 'counter', 'numeric', 'pep440', 'calver:YYYY.MM.MICRO']
const steps = { patch: 'any bump', minor: 'minor or major', major: 'major only' }
const maxSuggestions = 30

/** @param {Record<string, any>} [attributes] */
const textInput = (attributes) => el('input', { autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false', ...attributes })

/** @param {Record<string, string>} titles by value */
const options = (titles) => Object.entries(titles).map(([value, title]) => el('option', { value }, title))

export class EntityForm extends HTMLElement {
  #onChange
  /** The controls whose value is that of their field. */
  #texts = {
    id: textInput({ required: true, maxlength: 256 }),
    currentVersion: textInput({ required: true }),
    displayName: el('input', { autocomplete: 'off', placeholder: 'Optional' }),
    description: el('textarea', { rows: 2, placeholder: 'Optional' }),
    scheme: textInput({ list: 'schemes', placeholder: 'semver' }),
    type: el('select', {}, Object.keys(types).map((type) => el('option', {}, type))),
    parentVersionId: textInput({ list: 'ids', placeholder: 'Optional: the id of an entity' }),
    group: textInput({ placeholder: 'Optional' }),
  }
  #listed = el('input', { type: 'checkbox', id: 'listed', oninput: () => this.#onChange({ displayInUi: this.#listed.checked }) })
  #linked = el('input', {
    type: 'checkbox', id: 'linked', oninput: () => this.#onChange({ updateStrategy: this.#linked.checked ? 'linked-to-parent' : 'independent' }),
  })
  #linkedLabel = el('label', { class: 'check' }, this.#linked, labels.updateStrategy)
  #dependencies = el('ul', { class: 'dependencies', oninput: () => this.#changeDependencies() })
  #add = el('button', { type: 'button', class: 'more', onclick: () => this.#addDependency('', 'patch').focus() }, 'Add a dependency')
  #labelRows = new LabelRows((edited) => this.#onChange({ labels: edited }))
  #ids = el('datalist', { id: 'ids' })
  #onlyNew = el('div', { class: 'form' },
    this.#field('id', 'Commands refer to the entity by its id, such as shop or shop/api. To change it later, use tesd rename.'),
    this.#field('currentVersion', 'The last version that you used, or 0.0.0. The entity can never go below it.'))

  /** @param {(fields: Partial<Fields>) => void} onChange gets the fields that the user has edited */
  constructor(onChange) {
    super()
    this.#onChange = onChange
    this.append(
      el('div', { class: 'form' }, this.#onlyNew, this.#field('displayName'), this.#field('description'),
        el('div', { class: 'field', role: 'group', 'aria-label': labels.labels }, labels.labels, this.#labelRows,
          el('small', {}, 'For example, its owner or the URL of its runbook. Keys must be lowercase.')),
        this.#field('scheme', 'What its versions look like: semver, counter, numeric, pep440 or calver:FORMAT.'),
        this.#field('type', 'The list of entities is grouped by type. The type has no effect on versions. Use global for a whole product.'),
        el('label', { class: 'check' }, this.#listed, labels.displayInUi)),
      el('div', { class: 'form links-to' }, el('h3', {}, 'What moves this entity'),
        this.#field('parentVersionId', 'The entity gets the same kind of bump as its parent. Having a parent does not add it to the contents of a product.'),
        this.#linkedLabel,
        el('div', { class: 'field', role: 'group', 'aria-label': labels.dependsOn }, labels.dependsOn, this.#dependencies, this.#add,
          el('small', {}, 'What the entity uses, such as libraries. Bumping one of them gives it only a patch bump, even for a major release.')),
        this.#field('group', 'Entities in the same group share one version.')),
      this.#ids, el('datalist', { id: 'schemes' }, schemes.map((value) => el('option', { value }))))
    for (const type of ['input', 'focusin']) this.addEventListener(type, ({ target }) => this.#update(/** @type {HTMLInputElement} */ (target)))
  }

  /** Sets all controls. @param {Fields} fields @param {boolean} isNew */
  fill(fields, isNew) {
    this.clearErrors()
    for (const [name, control] of Object.entries(this.#texts)) control.value = fields[name] ?? ''
    this.#onlyNew.hidden = this.#texts.id.disabled = this.#texts.currentVersion.disabled = !isNew
    this.#listed.checked = fields.displayInUi
    this.#linked.checked = fields.updateStrategy === 'linked-to-parent'
    this.#linkedLabel.hidden = !fields.parentVersionId
    this.#labelRows.fill(fields.labels)
    this.#dependencies.replaceChildren()
    for (const { id, from } of fields.dependsOn) this.#addDependency(id, from)
  }

  /** Shows an error below a field, and reports whether the form shows such a field. @param {string} name @param {string} text */
  showError(name, text) {
    const [, control] = Object.entries(this.#texts).find(([field]) => field === name) ?? []
    if (!control || control.disabled || control.hasAttribute('aria-invalid')) return false
    control.setAttribute('aria-invalid', 'true')
    patch(/** @type {Element} */ (control.nextElementSibling), text)
    return true
  }

  clearErrors() {
    for (const control of Object.values(this.#texts)) {
      control.removeAttribute('aria-invalid')
      control.nextElementSibling?.replaceChildren()
    }
  }

  /** Moves the focus to the first field that has an error. */
  focusError() {
    const control = /** @type {HTMLElement | null} */ (this.querySelector('[aria-invalid]'))
    control?.focus()
  }

  /** @param {'id' | 'currentVersion' | 'displayName' | 'description' | 'scheme' | 'type' | 'parentVersionId' | 'group'} name @param {string} [hint] */
  #field(name, hint) {
    const control = this.#texts[name]
    control.id = `field-${name}`
    control.oninput = () => this.#onChange({ [name]: control.value.trim() })
    control.setAttribute('aria-describedby', hint ? `${name}-error ${name}-hint` : `${name}-error`)
    return el('div', { class: 'field' }, el('label', { for: control.id }, labels[name]), control,
      el('p', { id: `${name}-error`, class: 'bad' }), hint && el('small', { id: `${name}-hint` }, hint))
  }

  /** Adds a row to the dependencies, and returns its input. @param {string} id @param {string} from */
  #addDependency(id, from) {
    const input = textInput({ list: 'ids', value: id, placeholder: 'The id of an entity', 'aria-label': 'Dependency' })
    const step = Object.assign(el('select', { 'aria-label': 'The bumps that it follows' }, options(steps)), { value: from })
    const remove = () => {
      row.remove()
      this.#changeDependencies()
      this.#add.focus()
    }
    const row = el('li', {}, input, step, el('button', { type: 'button', onclick: remove }, 'Remove'))
    this.#dependencies.append(row)
    return input
  }

  #changeDependencies() {
    const rows = Array.from(this.#dependencies.children, (row) => {
      const [id, from] = /** @type {HTMLInputElement[]} */ ([...row.children])
      return { from: from.value, id: id.value.trim() } // in the order of a response, because drafts are compared as JSON
    })
    this.#onChange({ dependsOn: rows.filter(({ id }) => id) })
  }

  /** Shows what depends on the text in a control. @param {HTMLInputElement} control */
  #update(control) {
    this.#linkedLabel.hidden = !this.#texts.parentVersionId.value.trim()
    if (control.list !== this.#ids) return
    const text = control.value.trim().toLowerCase()
    const { list, names } = store.index
    const matches = list.filter((e, i) => names[i].includes(text) && e.id !== this.#texts.id.value)
    patch(this.#ids, matches.slice(0, maxSuggestions).map((e) => el('option', { value: e.id }, e.displayName)))
  }
}
customElements.define('tes-entity-form', EntityForm)
