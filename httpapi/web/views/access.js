// For administrators: the tokens, the trusted issuers and the audit log.

import { api } from '../data/api.js'
import { same } from '../data/definition.js'
import { store } from '../data/store.js'
import { Conflict, Writer } from '../data/writer.js'
import { ask, conflictNotice } from '../parts/confirm.js'
import { columns, el, patch, tag, utc } from '../parts/dom.js'
import { View } from '../parts/view.js'

/**
 * @typedef {{name: string, allow?: string[], registry?: string, createdAt?: number, createdBy?: string}} Grant
 * @typedef {Grant & {expiresAt?: number}} Token
 * @typedef {Grant & {issuer: string, audience: string, claims?: string[]}} Trust
 * @typedef {{number: number, timestamp: number, actor: string, action: string, subject: string, detail?: string}} Entry
 * @typedef {{tokens: Token[], trusts: Trust[], entries: Entry[]}} Data
 */

const anonymous = 'anonymous' // the token of requests that have none
const entriesPerStep = 50

/** What each right allows. */
const meanings = {
  read: 'shows entities and their history', bump: 'hands out and reverts versions', write: 'creates, edits and deletes entities',
  backup: 'downloads backups', admin: 'allows everything',
}

/** @extends {View<Data>} */
export default class Access extends View {
  #conflict = conflictNotice()
  #content = el('div')
  #maxEntries = entriesPerStep

  constructor() {
    super()
    const refresh = el('button', { type: 'button', onclick: () => this.#refresh() }, 'Refresh')
    this.append(el('div', { class: 'title' }, el('h2', {}, 'Access'), el('div', { class: 'actions' }, refresh)),
      this.#conflict.element, this.status, this.#content)
  }

  connectedCallback() {
    this.#refresh() // after Back
    super.connectedCallback()
  }

  get across() {
    return true // the audit log lists freezes and deletions of all registries
  }

  #refresh() {
    this.#conflict.hide()
    this.set({}, { keepData: true })
  }

  async load() {
    return Object.assign({}, ...await Promise.all(['tokens', 'trusts', 'audit'].map((list) => api.json(`/cluster/${list}`))))
  }

  render() {
    if (!this.data) return patch(this.#content)
    const { tokens, trusts, entries } = this.data
    const showOlder = () => {
      this.#maxEntries += entriesPerStep
      this.render()
    }
    patch(this.#content,
      section('Tokens', [explainRights(), ' To create a token, run ', el('code', {}, 'tesd token create'), '.'],
        ['Name', 'Permissions', 'Expires', 'Created', 'Revoke'], tokens.map((token) => this.#tokenRow(token))),
      section('Trusts', ['A trust lets CI jobs authenticate without a stored secret. To add one, run ', el('code', {}, 'tesd trust add'), '.'],
        ['Name', 'Permissions', 'Accepts', 'Created'], trusts.map(trustRow)),
      section('Audit log', 'The changes to tokens, trusts, keys, members and registries, newest first.',
        ['Time', 'Actor', 'Action', 'Subject'], entries.slice(-this.#maxEntries).reverse().map(entryRow)),
      entries.length > this.#maxEntries && el('div', { class: 'actions pager' }, el('button', { type: 'button', onclick: showOlder }, 'Show older')))
  }

  /** @param {Token} token */
  #tokenRow(token) {
    const { name, expiresAt, allow = [] } = token
    const revoke = el('button', { type: 'button', class: 'danger', 'aria-label': `Revoke ${name}`, onclick: () => this.#confirmRevocation(token) }, 'Revoke…')
    return el('tr', { id: `token:${name}` },
      el('th', { scope: 'row' }, name, ' ', tag(name === store.access?.actor && 'you', 'busy'), name === anonymous && el('small', {}, 'Requests without a token')),
      el('td', { 'data-label': 'Permissions:' }, rights(token)),
      el('td', { 'data-label': 'Expires:' }, expiresAt ? [utc(expiresAt), ' ', tag(expiresAt <= Date.now() && 'expired', 'bad')] : 'never'),
      created(token),
      el('td', { class: 'revoke' }, allow.length > 0 && revoke))
  }

  /** @param {Token} token */
  #confirmRevocation(token) {
    const { name } = token
    const own = name === store.access?.actor
    const writer = new Writer()
    ask(this, {
      verb: 'Revoke',
      subject: el('bdi', {}, name),
      effect: () => [
        name === anonymous ? 'Every request will need a token.' : 'Anyone who uses this token loses access immediately. A revoked token cannot be restored.',
        own && ' That includes you: you will be signed out.'],
      removes: true,
      writer,
      act: async () => {
        await revokeIfUnchanged(token, writer)
        if (own) api.signOut()
        else this.#refresh()
      },
      onConflict: () => {
        this.#refresh()
        this.#conflict.show(`The token ${name} was replaced in the meantime.`, writer.doubt)
      },
    })
  }
}
customElements.define('tes-access', Access)

/**
 * Revokes a token, unless another has taken its name. The route has no precondition, so this reads
 * the token first. One that is gone needs no request: somebody was faster, or a response was lost.
 * @param {Token} shown @param {Writer} writer
 */
async function revokeIfUnchanged(shown, writer) {
  /** @type {Pick<Data, 'tokens'>} */
  const { tokens } = await api.json('/cluster/tokens')
  const stored = tokens.find(({ name }) => name === shown.name)
  if (!stored?.allow?.length) return
  if (!same(stored, shown)) throw new Conflict()
  await writer.send('DELETE', `/cluster/tokens/${encodeURIComponent(shown.name)}`).catch((error) => {
    if (error.code !== 'NOT_FOUND') throw error
  })
}

/** @param {string} title @param {any} hint @param {string[]} titles of the columns @param {HTMLElement[]} rows */
const section = (title, hint, titles, rows) => el('section', { 'aria-label': title }, el('h3', {}, title), el('p', { class: 'quiet' }, hint),
  rows.length > 0 ? el('table', {}, columns(...titles), el('tbody', {}, rows)) : el('p', {}, 'There are none.'))

const explainRights = () => [
  'Permissions: ', Object.entries(meanings).map(([right, meaning]) => [el('strong', {}, right), ` ${meaning}. `]),
  'A pattern, as in ', el('strong', {}, 'bump:shop/*'), ', limits a permission to the entities whose ids match.']

/** @param {Grant} grant */
const rights = ({ allow = [], registry }) => [allow.join(', ') || 'none', registry && el('small', {}, `in the registries ${registry}`)]

/** @param {Grant} grant */
const created = ({ createdAt, createdBy }) =>
  el('td', { 'data-label': 'Created:' }, createdAt && [utc(createdAt), createdBy && el('small', {}, 'by ', el('bdi', {}, createdBy))])

/** @param {Trust} trust */
const trustRow = (trust) => el('tr', {},
  el('th', { scope: 'row' }, trust.name),
  el('td', { 'data-label': 'Permissions:' }, rights(trust)),
  el('td', { 'data-label': 'Accepts:' }, trust.issuer, [`audience ${trust.audience}`, ...trust.claims ?? []].map((claim) => el('small', {}, claim))),
  created(trust))

/** @param {Entry} entry */
const entryRow = ({ timestamp, actor, action, subject, detail }) => el('tr', {},
  el('td', { class: 'quiet' }, utc(timestamp)),
  el('td', { 'data-label': 'Actor:' }, el('bdi', {}, actor)),
  el('th', { scope: 'row' }, action),
  el('td', {}, el('bdi', {}, subject), detail && el('small', {}, detail)))
