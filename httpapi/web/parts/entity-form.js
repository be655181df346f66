// The fields of an entity. The controls are built once, so that no update of the page disturbs somebody who is typing.

import { types } from '../data/entities.js'
import { store } from '../data/store.js'
import { labels, partName, steps } from './definition.js'
import { el, patch } from './dom.js'
import { LabelRows } from './label-rows.js'
import { mark, unmark } from './marks.js'

/** @typedef {import('../data/definition.js').Fields} Fields */

/** The field that an error or a finding without a path is about, by its code. @type {Record<string, string>} */
const fieldOfCode = {
  ENTITY_EXISTS: 'id', FORMER_ID_IN_USE: 'id', BAD_VERSION: 'currentVersion', VERSION_TAKEN: 'currentVersion',
  MISSING_PARENT: 'parentVersionId', CYCLE: 'parentVersionId', BAD_DEPENDENCY: 'dependsOn',
}

const schemes = ['semver', 'counter', 'numeric', 'pep440', 'calver:YYYY.MM.MICRO']
const maxSuggestions = 30

/** @param {Record<string, any>} [attributes] */
const textInput = (attributes) => el('input', { autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false', ...attributes })

/** @param {Record<string, string>} titles by value */
const options = (titles) => Object.entries(titles).map(([value, title]) => el('option', { value }, title))

/**
 * Marks controls and adds a line to their message. It reports whether there are any.
 * @param {Element[]} controls @param {Element} message @param {string} text
 */
function showAt(controls, message, text) {
  if (controls.length === 0) return false
  const added = el('span', {}, text)
  const line = Array.from(message.children).find((other) => other.isEqualNode(added)) ?? message.appendChild(added)
  for (const control of controls) mark(control, line)
  return true
}

/** Returns the id of the entity that a link names, or else its text. @param {{value: string}} control */
function linkedId({ value }) {
  const found = store.find(value.trim())
  return found.length === 1 ? found[0].id : value.trim()
}

/** Says why a link names no single entity. @param {string} text */
const linkProblem = (text) =>
  (store.find(text).length > 1 ? `Several entities have the name "${text}". Enter an id.` : `No entity has the name or id "${text}".`)

/** Says what is wrong with a link to a former id. @param {string} id @param {Map<string, string>} latestIds */
function formerIdProblem(id, latestIds) {
  const latest = latestIds.get(id) ?? id
  return latest !== id && `"${id}" is a former id; it is now "${latest}".`
}

export class EntityForm extends HTMLElement {
  #onChange
  /** The controls whose value is that of their field. */
  #texts = {
    id: textInput({ required: true }),
    currentVersion: textInput({ required: true }),
    displayName: el('input', { autocomplete: 'off', placeholder: 'Optional' }),
    description: el('textarea', { rows: 2, placeholder: 'Optional' }),
    scheme: textInput({ list: 'schemes', placeholder: 'semver' }),
    type: el('select', {}, Object.keys(types).map((type) => el('option', {}, type))),
    parentVersionId: textInput({ list: 'ids', placeholder: 'Optional: name or id' }),
    group: textInput({ placeholder: 'Optional' }),
  }
  #listed = el('input', { type: 'checkbox', id: 'listed', oninput: () => this.#onChange({ displayInUi: this.#listed.checked }) })
  #linked = el('input', {
    type: 'checkbox', id: 'linked', oninput: () => this.#onChange({ updateStrategy: this.#linked.checked ? 'linked-to-parent' : 'independent' }),
  })
  #linkedLabel = el('label', { class: 'check' }, this.#linked, labels.updateStrategy)
  #dependencies = el('ul', { class: 'dependencies', oninput: () => this.#changeDependencies() })
  #add = el('button', { type: 'button', class: 'more', onclick: () => this.#addDependency('', 'patch').focus() }, 'Add a dependency')
  #labelRows = new LabelRows((edited, strays) => this.#onChange({ labels: edited }, strays))
  #ids = el('datalist', { id: 'ids' })
  /** What is wrong with each list. */
  #listErrors = { labels: el('p', { id: 'labels-error', class: 'bad' }), dependsOn: el('p', { id: 'dependsOn-error', class: 'bad' }) }
  #onlyNew = el('div', { class: 'form' },
    this.#field('id', 'Commands refer to the entity by its id, such as shop or shop/api. To change it later, use tesd rename.'),
    this.#field('currentVersion', 'The last version that you used, or 0.0.0. The entity can never go below it.'))

  /**
   * @param {(fields: Partial<Fields>, strayLabels?: string[][]) => void} onChange gets the fields
   *   that the user has edited
   */
  constructor(onChange) {
    super()
    this.#onChange = onChange
    this.append(
      el('div', { class: 'form' }, this.#onlyNew, this.#field('displayName'), this.#field('description'),
        el('div', { class: 'field', role: 'group', 'aria-label': labels.labels }, labels.labels, this.#labelRows, this.#listErrors.labels,
          el('small', {}, 'For example, its owner or the URL of its runbook. Keys must be lowercase.')),
        this.#field('scheme', 'What its versions look like: semver, counter, numeric, pep440 or calver:FORMAT.'),
        this.#field('type', 'The list of entities is grouped by type. The type has no effect on versions. Use global for a whole product.'),
        el('label', { class: 'check' }, this.#listed, labels.displayInUi)),
      el('div', { class: 'form links-to' }, el('h3', {}, 'What moves this entity'),
        this.#field('parentVersionId', 'The entity gets the same kind of bump as its parent. Having a parent does not add it to the contents of a product.'),
        this.#linkedLabel,
        el('div', { class: 'field', role: 'group', 'aria-label': labels.dependsOn }, labels.dependsOn, this.#dependencies, this.#listErrors.dependsOn, this.#add,
          el('small', {}, 'What the entity uses, such as libraries. Bumping one of them gives it only a patch bump, even for a major release.')),
        this.#field('group', 'Entities in the same group share one version.')),
      this.#ids, el('datalist', { id: 'schemes' }, schemes.map((value) => el('option', { value }))))
    for (const type of ['input', 'focusin']) this.addEventListener(type, ({ target }) => this.#update(/** @type {HTMLInputElement} */ (target)))
  }

  /** Sets all controls. @param {import('../data/draft.js').Draft} draft */
  fill({ fields, isNew, strayLabels }) {
    this.clearErrors()
    for (const [name, control] of Object.entries(this.#texts)) control.value = fields[name] ?? ''
    this.#onlyNew.hidden = this.#texts.id.disabled = this.#texts.currentVersion.disabled = !isNew
    this.#listed.checked = fields.displayInUi
    this.#linked.checked = fields.updateStrategy === 'linked-to-parent'
    this.#linkedLabel.hidden = !fields.parentVersionId
    this.#labelRows.fill(fields.labels, strayLabels)
    this.#dependencies.replaceChildren()
    for (const { id, from } of fields.dependsOn) this.#addDependency(id, from)
  }

  /**
   * Shows an error below its field, marks the control, and reports whether the form has one.
   * @param {string} about a path such as "dependsOn[1].id", or a code @param {string} text
   * @param {Map<string, string>} latestIds of the entities that the form links to
   */
  showError(about, text, latestIds) {
    const path = fieldOfCode[about] ?? about
    if (path.startsWith('labels')) return this.#showLabelError(path.slice('labels.'.length), text)
    if (path.startsWith('dependsOn')) return this.#showDependencyErrors(text, latestIds)
    // The version of an existing entity cannot be edited, so it is the new scheme that does not suit it.
    const name = path === 'currentVersion' && this.#onlyNew.hidden ? 'scheme' : path
    const [, control] = Object.entries(this.#texts).find(([field]) => field === name) ?? []
    if (!control || control.disabled) return false
    const id = linkedId(control)
    const lacksParent = name === 'parentVersionId' && about !== 'CYCLE' && !store.entities.has(id)
    const problem = lacksParent && (formerIdProblem(id, latestIds) || linkProblem(id))
    return showAt([control], /** @type {Element} */ (control.nextElementSibling), `${labels[name]}: ${problem || text}`)
  }

  /** @param {string} key of the label whose value is wrong, or "" for an error about the keys @param {string} text */
  #showLabelError(key, text) {
    const name = key ? partName(`labels.${key}`) : labels.labels
    return showAt(this.#labelRows.inputsAtFault(key), this.#listErrors.labels, `${name}: ${text}`)
  }

  /**
   * Marks each dependency that is wrong. Not all errors have a row in their path, but the page knows all entities.
   * @param {string} text is shown only if no row explains the error @param {Map<string, string>} latestIds
   */
  #showDependencyErrors(text, latestIds) {
    const inputs = Array.from(this.#dependencies.querySelectorAll('input')).filter((input) => input.value.trim())
    const ids = inputs.map(linkedId)
    const problemAt = (/** @type {number} */ i) => {
      if (ids[i] === this.#texts.id.value.trim()) return `"${ids[i]}" is this entity itself.`
      if (!store.entities.has(ids[i])) return formerIdProblem(ids[i], latestIds) || linkProblem(ids[i])
      return ids.indexOf(ids[i]) < i ? `"${ids[i]}" is listed twice.` : ''
    }
    const wrong = [...ids.keys()].filter(problemAt)
    for (const i of wrong) showAt([inputs[i]], this.#listErrors.dependsOn, `${labels.dependsOn}: ${problemAt(i)}`)
    return wrong.length > 0 || showAt(inputs, this.#listErrors.dependsOn, `${labels.dependsOn}: ${text}`)
  }

  clearErrors() {
    for (const control of this.querySelectorAll('[aria-invalid]')) unmark(control)
    for (const message of this.querySelectorAll('.bad')) message.replaceChildren()
  }

  /** Moves the focus to the first field that has an error, and reports whether there is one. */
  focusError() {
    const control = /** @type {HTMLElement | null} */ (this.querySelector('[aria-invalid]'))
    control?.focus()
    return control !== null
  }

  /** @param {'id' | 'currentVersion' | 'displayName' | 'description' | 'scheme' | 'type' | 'parentVersionId' | 'group'} name @param {string} [hint] */
  #field(name, hint) {
    const control = this.#texts[name]
    control.id = `field-${name}`
    control.oninput = () => this.#onChange({ [name]: name === 'parentVersionId' ? linkedId(control) : control.value.trim() })
    control.setAttribute('aria-describedby', hint ? `${name}-error ${name}-hint` : `${name}-error`)
    return el('div', { class: 'field' }, el('label', { for: control.id }, labels[name]), control,
      el('p', { id: `${name}-error`, class: 'bad' }), hint && el('small', { id: `${name}-hint` }, hint))
  }

  /** Adds a row to the dependencies, and returns its input. @param {string} id @param {string} from */
  #addDependency(id, from) {
    const input = textInput({ list: 'ids', value: id, placeholder: 'Name or id', 'aria-label': 'Dependency', 'aria-describedby': 'dependsOn-error' })
    const step = Object.assign(el('select', { 'aria-label': 'The bumps that it follows' }, options(steps)), { value: from })
    const remove = () => {
      unmark(input)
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
      return { from: from.value, id: linkedId(id) } // in the order of a response, because drafts are compared as JSON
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
