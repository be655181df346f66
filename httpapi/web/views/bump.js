// The bump form.

import { api } from '../data/api.js'
import { hasContents, releaseAt } from '../data/products.js'
import { hasLines, lineOf, scopesOf } from '../data/schemes.js'
import { store } from '../data/store.js'
import { el, field, patch } from '../parts/dom.js'
import { Preview } from '../parts/preview.js'
import { ownerOf, ownerText } from '../parts/source.js'
import { View } from '../parts/view.js'

/** @typedef {import('../data/entities.js').Entity} Entity */

/** @typedef {{id: string, lines: string[], isProduct: boolean, owner?: import('../parts/source.js').Owner}} Data about the chosen entity */

const maxLines = 20 // that "Hotfix from" suggests

/**
 * Returns the highest release lines of an entity that start with a text, apart from the current one.
 * @param {Entity} entity @param {string} [text]
 */
async function readLines(entity, text = '') {
  /** @type {Set<string>} */
  const lines = new Set()
  const prefix = text.replace(/x$/, '')
  for (let after = ''; lines.size <= maxLines;) {
    /** @type {{releases: {version: string}[], next?: string}} */
    const { releases, next } = await api.get('releases', { entityId: entity.id, prefix, after, limit: 200 })
    const found = releases.map((r) => lineOf(r.version, entity))
    const last = found.at(-1) ?? ''
    const isNew = last !== '' && !lines.has(last)
    for (const line of found) lines.add(line)
    if (!next) break
    after = isNew ? `${entity.id}@${last.replace(/x$/, '0')}` : next // skips the rest of a long line
  }
  return [...lines].filter((line) => line && line !== lineOf(entity.currentVersion, entity))
}

/** @extends {View<Data>} */
export class Bump extends View {
  #entities = el('datalist', { id: 'entities' })
  #lines = el('datalist', { id: 'lines' })
  #preids = el('datalist', { id: 'preids' })
  #entity = this.input('entity', { list: 'entities', placeholder: 'Name or id' })
  #about = el('small')
  #scopes = el('div', { class: 'choice', role: 'group', 'aria-label': 'Scope' })
  #inputs = {
    version: this.input('version', {}),
    preid: this.input('preid', { list: 'preids', placeholder: 'For example, rc' }),
    from: this.input('from', { list: 'lines', placeholder: 'Optional: an older line, such as 1.4.x' }),
  }
  #version = field('Version', this.#inputs.version)
  #preid = field('Pre-release identifier', this.#inputs.preid, this.#preids)
  #from = field('Hotfix from', this.#inputs.from, this.#lines)
  // These two are not in the URL, so that a link cannot put words into somebody's receipt.
  #reason = el('input', { id: 'reason', placeholder: 'Optional', oninput: () => this.render() })
  #ref = el('input', { id: 'ref', placeholder: 'Optional: a commit or digest', oninput: () => this.render() })
  #hint = el('p', { class: 'hint' })
  #productNotice = el('p', { class: 'notice warn', hidden: true },
    'The current version has contents, but a version created with this form will have none. To include them, use ', el('code', {}, 'tesd bump --contents'), '.')
  #preview = new Preview('Bump', {
    ...this.#inputs, scope: this.#scopes, reason: this.#reason, ref: this.#ref,
    LINE_NOT_FOUND: this.#inputs.from, NOT_A_PRERELEASE: this.#scopes,
    VERSION_TAKEN: [this.#inputs.version, this.#inputs.from, this.#inputs.preid, this.#scopes],
  })

  constructor() {
    super()
    this.append(el('fieldset', {},
      el('h2', {}, 'Bump'),
      el('div', { class: 'form' },
        el('p', { class: 'quiet' }, 'This form previews the bump. Nothing changes until you confirm it.'),
        field('Entity', this.#entity, this.#entities, this.#about),
        el('div', { class: 'field' }, 'Scope', this.#scopes), this.#version, this.#preid, this.#from,
        field('Reason', this.#reason), field('Ref', this.#ref)),
      el('section', { 'aria-label': 'Preview' }, this.status, this.#productNotice, this.#hint, this.#preview)))
    this.#preview.addEventListener('done', () => {
      this.#reason.value = this.#ref.value = ''
      this.render()
    })
  }

  async load() {
    const [entity] = store.find(this.query.entity ?? '')
    if (!entity) return undefined
    const reads = Promise.all([
      hasLines(entity) ? readLines(entity, this.query.from) : [], ownerOf(entity.id), releaseAt(`${entity.id}@${entity.currentVersion}`)])
    const [lines, owner, current] = await reads.catch((error) => {
      error.message = `The hints about this entity's hotfixes, contents and owner could not be read. ${error.message}`
      throw error
    })
    return { id: entity.id, isProduct: hasContents(current), lines, owner }
  }

  render() {
    const matches = store.find(this.query.entity ?? '')
    const entity = matches.length === 1 ? matches[0] : undefined
    const scopes = [...scopesOf(entity), 'exact']
    const scope = scopes.find((name) => name === this.query.scope) ?? scopes[0]
    const text = (this.query.entity ?? '').toLowerCase()
    const { list, names } = store.index
    const options = (/** @type {string[]} */ values) => values.map((value) => el('option', { value }))

    patch(this.#entities, list.filter((e, i) => e.displayInUi && names[i].includes(text)).slice(0, 30)
      .map((e) => el('option', { value: e.id }, e.displayName)))
    patch(this.#about, entity && [`Now at ${entity.currentVersion} · ${entity.scheme ?? 'semver'}`,
      entity.group && [' · group ', el('bdi', {}, entity.group)]])
    patch(this.#scopes, scopes.map((name) =>
      el('button', { type: 'button', value: name, 'aria-pressed': String(name === scope), onclick: () => this.set({ scope: name }) }, name)))
    patch(this.#lines, options(this.data?.lines ?? []))
    patch(this.#preids, options(entity?.scheme === 'pep440' ? ['a', 'b', 'rc', 'dev'] : ['alpha', 'beta', 'rc']))
    this.#version.hidden = scope !== 'exact'
    this.#preid.hidden = !scope.startsWith('pre')
    this.#from.hidden = !hasLines(entity) && scope !== 'exact'

    const owner = this.data?.id === entity?.id && this.data?.owner
    const missing = owner ? ownerText(owner) : this.#missing(matches, scope)
    patch(this.#hint, missing)
    this.#productNotice.hidden = Boolean(missing) || !this.data?.isProduct
    this.#preview.show(entity && !missing ? this.#write(entity, scope) : undefined)
  }

  /** Says what the form still needs, or returns "". @param {Entity[]} matches @param {string} scope */
  #missing(matches, scope) {
    if (!this.query.entity) return 'Choose an entity to preview its bump.'
    if (matches.length === 0) return this.#whyUnknown(this.query.entity)
    if (matches.length > 1) return `Several entities have this name. Enter an id: ${matches.slice(0, 10).map((e) => e.id).join(', ')}`
    return scope === 'exact' && !this.query.version ? 'Enter the version.' : ''
  }

  /**
   * Explains an id that no entity has, and offers the current one for a former id.
   * @param {string} id
   */
  #whyUnknown(id) {
    const latest = store.latestId(id)
    if (!latest) return 'Loading…'
    if (latest === id) return 'No entity has this name or id.'
    const use = () => {
      this.#entity.value = latest
      this.#entity.focus()
      this.set({ entity: latest })
    }
    return [`"${id}" is a former id; it is now "${latest}". `, el('button', { type: 'button', class: 'more', onclick: use }, 'Use that id')]
  }

  /** Builds the request from the visible fields. @param {Entity} entity @param {string} scope */
  #write({ id }, scope) {
    const version = scope === 'exact' && this.query.version
    const flags = {
      preid: (!this.#preid.hidden && this.query.preid) || undefined,
      from: (!this.#from.hidden && this.query.from) || undefined,
      reason: this.#reason.value || undefined,
      ref: this.#ref.value.trim() || undefined,
    }
    const body = { entityId: id, ...(version ? { version } : { scope }), ...flags }
    return { route: 'bump', body, args: ['bump', version || scope, id], flags, entities: [id], subject: id }
  }
}
customElements.define('tes-bump', Bump)
