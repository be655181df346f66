// A bump: first what it would do, then exactly that.

import { api, APIError } from './api.js'
import { href, copyButtons, el, patch, quote } from './dom.js'
import { List } from './list.js'
import { store } from './store.js'

/** @typedef {import('./store.js').Change} Change */
/** @typedef {import('./store.js').Entity} Entity */
/** @typedef {{revision: number, changes: Change[], bumped: Entity[]}} Plan */

const scopes = ['patch', 'minor', 'major', 'release', 'prepatch', 'preminor', 'premajor', 'prerelease']

export class Bump extends HTMLElement {
  #query = new URLSearchParams()
  /** What the last dry run returned. @type {Plan | undefined} */
  #plan
  #runs = 0
  #options = el('datalist', { id: 'entities' })
  #entity = el('input', {
    id: 'entity', list: 'entities', placeholder: 'Name or id', autocomplete: 'off', spellcheck: 'false',
    oninput: () => this.#suggest(), onchange: () => this.#go({ entity: this.#entity.value.trim() }),
  })
  #scopes = el('div', { class: 'choice', role: 'group', 'aria-label': 'Scope' })
  #preid = el('input', { id: 'preid', placeholder: 'rc', oninput: () => this.#go({ preid: this.#preid.value.trim() }) })
  #preidField = el('label', { for: 'preid' }, 'Name of pre-releases', this.#preid)
  #reason = el('input', { id: 'reason', maxlength: 1000, placeholder: 'Optional', oninput: () => this.#showActions() })
  #message = el('p', { role: 'status' })
  #actions = el('div', { class: 'actions' })
  /** @type {List<{change: Change, depth: number}>} */
  #tree = new List('What would move', ['Name', 'Old', 'New'],
    ({ change, depth }) => [change.entityId, change.displayName, change.oldVersion, change.newVersion, depth],
    ([id, name, oldVersion, newVersion, depth]) => el('tr', {},
      el('th', { scope: 'row', title: name }, el('div', {}, Array.from({ length: Math.min(depth, 8) }, () => el('i')),
        el('span', {}, name, id !== name && el('small', {}, id)))),
      el('td', { class: 'old' }, oldVersion), el('td', { class: 'new version' }, newVersion)))

  connectedCallback() {
    this.append(
      el('form', { onsubmit: (/** @type {Event} */ event) => event.preventDefault() },
        el('label', { for: 'entity' }, 'Entity', this.#entity), this.#options, el('div', { class: 'field' }, 'Scope', this.#scopes),
        this.#preidField, el('label', { for: 'reason' }, 'Reason', this.#reason)),
      el('section', { 'aria-label': 'Preview' }, this.#message, this.#actions, this.#tree))
  }

  /** @param {URLSearchParams} query of the address */
  show(query) {
    this.#query = query
    const scope = query.get('scope') ?? 'patch'
    if (document.activeElement !== this.#entity) this.#entity.value = query.get('entity') ?? ''
    if (document.activeElement !== this.#preid) this.#preid.value = query.get('preid') ?? ''
    this.#preidField.hidden = !scope.startsWith('pre')
    patch(this.#scopes, scopes.map((name) =>
      el('button', { type: 'button', 'aria-pressed': String(name === scope), onclick: () => this.#go({ scope: name }) }, name)))
    this.#preview()
  }

  /** @param {Record<string, string>} parameters */
  #go(parameters) {
    history.replaceState(null, '', href('bump', { ...Object.fromEntries(this.#query), ...parameters }))
    this.show(new URLSearchParams(location.hash.split('?')[1]))
  }

  #suggest() {
    const text = this.#entity.value.toLowerCase()
    if (store.entities.has(this.#entity.value)) this.#go({ entity: this.#entity.value })
    const found = store.index.list.filter((_, i) => store.index.names[i].includes(text))
    patch(this.#options, found.slice(0, 30).map((e) => el('option', { value: e.id }, e.displayName)))
  }

  /** The fields of the request. */
  #request() {
    const scope = this.#query.get('scope') ?? 'patch'
    const preid = scope.startsWith('pre') && this.#query.get('preid')
    const reason = this.#reason.value
    return { scope, entityId: this.#query.get('entity') ?? '', ...(preid && { preid }), ...(reason && { reason }) }
  }

  /** Makes a dry run and shows its result. */
  async #preview() {
    const run = ++this.#runs
    if (!this.#query.get('entity')) {
      this.#show('Choose an entity to see everything that would move with it. Nothing changes before you confirm.')
      return
    }
    try {
      const plan = await api.json(api.path('bump'), { ...this.#request(), dryRun: true })
      if (run === this.#runs) this.#show('', plan)
    } catch (error) {
      if (run === this.#runs) this.#show(/** @type {Error} */ (error).message)
    }
  }

  /** @param {string} message @param {Plan} [plan] */
  #show(message, plan) {
    this.#plan = plan
    this.#message.textContent = message
    /** @type {Map<string | undefined, number>} */
    const depths = new Map()
    const parents = new Map(plan?.bumped.map((e) => [e.id, e.parentVersionId]))
    this.#tree.hidden = !plan
    this.#tree.show((plan?.changes ?? []).map((change) => {
      const depth = (depths.get(change.cause ?? parents.get(change.entityId)) ?? -1) + 1
      depths.set(change.entityId, depth)
      return { change, depth }
    }))
    this.#showActions()
  }

  #showActions() {
    const plan = this.#plan
    if (!plan) return patch(this.#actions)
    const { scope, entityId, preid, reason } = this.#request()
    const option = (/** @type {string} */ name, /** @type {any} */ value) => (value ? ` --${name} ${quote(value)}` : '')
    const command = `bump ${scope} ${quote(entityId)}` + option('preid', preid) + option('reason', reason) +
      option('expected-version', plan.changes[0]?.oldVersion)
    const count = plan.changes.length
    patch(this.#actions,
      el('button', { type: 'button', class: 'main', onclick: () => this.#send(plan) }, count === 1 ? 'Bump 1 entity' : `Bump ${count} entities`),
      copyButtons(command, 'bump', this.#request(), `If-Match: "${plan.revision}"`))
  }

  /** Sends what the dry run showed. If the registry has changed since, it goes on only if the result is the same. @param {Plan} plan */
  async #send(plan) {
    const run = ++this.#runs
    const shown = JSON.stringify(plan.changes)
    const request = this.#request()
    for (const button of this.#actions.querySelectorAll('button')) button.disabled = true
    let message = 'Nothing was sent, because the registry has changed. This would move now:'
    try {
      for (let tries = 0; JSON.stringify(plan.changes) === shown && tries < 10; tries++) {
        try {
          const done = await api.write('bump', request, { 'If-Match': `"${plan.revision}"` })
          if (run !== this.#runs) return
          this.#reason.value = ''
          this.#show(`Done: ${done.changes[0].displayName} is at ${done.changes[0].newVersion}. This is revision ${done.revision}.`)
          patch(this.#actions, el('button', { type: 'button', onclick: () => this.#preview() }, 'Bump again'),
            el('a', { class: 'button', href: href('history') }, 'History'))
          return
        } catch (error) {
          if (!(error instanceof APIError) || error.code !== 'REVISION_MISMATCH') throw error
          plan = await api.json(api.path('bump'), { ...request, dryRun: true })
        }
      }
    } catch (error) {
      message = /** @type {Error} */ (error).message
    }
    if (run === this.#runs) this.#show(message, plan)
  }
}
customElements.define('tes-bump', Bump)
