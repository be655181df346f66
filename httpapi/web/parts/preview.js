// A write in two steps: a dry run, and then exactly the request that it previewed.

import { api, APIError, backoff, newKey } from '../data/api.js'
import { store } from '../data/store.js'
import { doubtAfter, earlierDoubt } from '../data/writer.js'
import { byCause, changeList, versionsOf } from './changes.js'
import { copyButtons } from './command.js'
import { count, el, entities, href, patch } from './dom.js'
import { explainRefusal } from './refusals.js'
import { whileSaving } from './saving.js'

/** @typedef {import('../data/entities.js').Change} Change */
/** @typedef {{revision: number, changes: Change[], allocated?: Change[], warning?: string}} Plan */
/**
 * @typedef {import('./command.js').Write & {entities: string[], subject: string}} Write with the
 *   entities for which it needs rights, and what it bumps or reverts
 */

/**
 * An Attempt ties a plan to the request that produced it. Editing the form starts a new one.
 * @typedef {object} Attempt
 * @property {string} path
 * @property {Write} write
 * @property {Plan} [plan] the latest one, which is on the screen
 * @property {Plan} [reviewed] the plan that a click confirms. It does not follow the registry, since the user may miss a change.
 * @property {{revision: number, freeze?: string}} [basis] the state of the registry in the latest dry run, if that got an answer
 * @property {string} [key] the idempotency key, kept until a refusal proves that the write was not applied
 * @property {object} [unconfirmed] the body that may have been applied under that key, which a retry must repeat exactly
 * @property {'previewing' | 'ready' | 'sending' | 'done'} state
 * @property {Error} [problem] why there is no plan
 * @property {Error} [refusal] of the write as it is now, although its plan was accepted
 */

/** The part of a request that determines its plan. @param {Write} [write] */
const effect = (write) => JSON.stringify(write && { ...write.body, reason: undefined, ref: undefined })

/** @param {Plan} plan */
const outcome = (plan) => JSON.stringify([plan.changes, plan.allocated])

/** @param {Plan} plan @param {Write} write */
const rowsOf = (plan, write) => byCause(versionsOf(plan, write.body))

/**
 * Sums a plan up, so that its result is read before the button, however long its table is.
 * @param {import('./changes.js').Row[]} rows @param {string} verb
 */
function summaryOf([first, ...others], verb) {
  const revertsHotfix = verb === 'Revert' && first.note // its newVersion is only what the hotfix has counted from
  const result = revertsHotfix ? ' would keep its current version' : [' would get ', el('strong', {}, first.newVersion)]
  return [el('bdi', {}, first.displayName), result,
    others.length > 0 && `, and ${count(others.length, 'other entity', 'other entities')} would move too`, '.']
}

/** Returns the plan of an attempt, or why there is none. @param {Attempt} attempt */
async function dryRun({ path, write }) {
  const { revision, freeze } = store
  try {
    const plan = await api.json(path, { ...write.body, dryRun: true })
    return { basis: { revision: plan.revision, freeze }, plan, problem: undefined }
  } catch (error) {
    const isAnswer = error instanceof APIError && error.rejected
    return { basis: isAnswer ? { revision, freeze } : undefined, plan: undefined, problem: /** @type {Error} */ (error) }
  }
}

/** Reports whether an attempt's plan may be replaced. A retry with the same key needs the same plan. @param {Attempt} attempt */
const isIdle = (attempt) => attempt.state === 'ready' && !attempt.key

/** @param {Attempt} attempt */
const isOutdated = ({ basis }) => !basis || basis.revision < store.revision || basis.freeze !== store.freeze

/**
 * Returns a listener that ignores the second half of a double click, which would erase a result or confirm a changed preview.
 * @param {() => void} act
 */
const onSingleClick = (act) => (/** @type {MouseEvent} */ click) => click.detail > 1 || act()

export class Preview extends HTMLElement {
  #verb
  #controls
  /** @type {Attempt | undefined} */
  #attempt
  /** @type {Plan | undefined} */
  #shown
  /** The entities from which that plan got its causes. They can lag behind a dry run. @type {typeof store.index | undefined} */
  #shownIndex
  /** The result of the last write. */
  #result = el('p', { role: 'status' })
  #doubt = el('p', { class: 'bad', 'aria-live': 'polite' })
  #summary = el('p', { 'aria-live': 'polite' })
  #message = el('p', { 'aria-live': 'polite' })
  /** Repeats a problem below its control, because a narrow window hides the preview. */
  #echo = el('small', { class: 'echo', 'aria-hidden': 'true' })
  #actions = el('div', { class: 'actions' })
  #tree = changeList('Preview')
  #revision = 0
  #following = false
  /** The attempts that have failed since the last successful write. @type {Set<Attempt>} */
  #failed = new Set()

  /**
   * @param {'Bump' | 'Revert'} verb
   * @param {import('./refusals.js').Controls} controls of the form; see explainRefusal
   */
  constructor(verb, controls) {
    super()
    this.#controls = controls
    this.#verb = verb
    this.tabIndex = -1
    this.#tree.hidden = true
    this.append(this.#result, this.#doubt, this.#summary, this.#message, this.#actions, this.#tree)
  }

  /** Previews a write. The previous plan is withdrawn before this returns, unless it still applies. @param {Write} [write] */
  show(write) {
    const old = this.#attempt?.write
    const wasRefused = this.#attempt?.problem ?? this.#attempt?.refusal
    const mayBeRepaired = wasRefused && JSON.stringify(write?.body) !== JSON.stringify(old?.body) // as by a shorter reason
    if (mayBeRepaired || effect(write) !== effect(old)) this.#preview(write)
    else if (write && this.#attempt) this.#attempt.write = write
    this.#render()
  }

  /** @param {Write} [write] */
  async #preview(write) {
    /** @type {Attempt | undefined} */
    const attempt = write && { path: api.path(write.route), write, state: 'previewing' }
    this.#attempt = attempt
    patch(this.#result)
    this.#render()
    await new Promise((resolve) => setTimeout(resolve, 100)) // the user may still be typing
    if (!attempt || attempt !== this.#attempt) return
    Object.assign(attempt, await dryRun(attempt))
    attempt.reviewed = attempt.plan
    attempt.state = 'ready'
    this.#render()
  }

  /** Plans again if the registry has changed, at most twice a second. It also repeats a dry run that got no answer. */
  async #follow() {
    const attempt = this.#attempt
    if (this.#following || !this.isConnected || !attempt || !isIdle(attempt) || !isOutdated(attempt)) return
    this.#following = true
    const result = await dryRun(attempt)
    if (result.basis && isIdle(attempt)) Object.assign(attempt, result)
    attempt.reviewed ??= attempt.plan
    this.#render()
    await backoff(result.basis ? 0 : 2)
    this.#following = false
    this.#follow()
  }

  #render() {
    this.#follow()
    const attempt = this.#attempt
    const plan = attempt?.plan
    if (plan !== this.#shown || store.index !== this.#shownIndex) {
      const rows = plan ? rowsOf(plan, attempt.write) : []
      this.#tree.show(rows)
      patch(this.#summary, rows.length > 0 && summaryOf(rows.map((node) => node.row), this.#verb))
    }
    this.#shown = plan
    this.#shownIndex = store.index
    patch(this.#doubt, [...this.#failed].some((other) => other !== attempt && other.unconfirmed) && earlierDoubt)
    const problem = explainRefusal(attempt?.problem ?? attempt?.refusal, this.#controls)
    const marked = Object.values(this.#controls).flat().find((control) => control.hasAttribute('aria-invalid'))
    patch(this.#echo, marked && problem)
    marked?.closest('label, .field')?.append(this.#echo)
    patch(this.#message, attempt?.state === 'previewing' && 'Previewing…', attempt?.problem && el('span', { class: 'bad' }, problem),
      plan?.warning && el('span', { class: 'warn' }, `Warning: ${plan.warning}.`))
    patch(this.#actions, attempt && attempt.state !== 'previewing' && this.#buttons(attempt))
  }

  /** @param {Attempt} attempt */
  #buttons(attempt) {
    const { plan, state, write } = attempt
    const onclick = onSingleClick(() => this.#preview(write))
    const again = (/** @type {string} */ label) => el('button', { type: 'button', onclick }, label)
    if (state === 'done') {
      const link = el('a', { class: 'button', href: href('transaction', { revision: this.#revision }) }, 'Show transaction')
      const entity = write.body.entityId
      const back = entity && el('a', { class: 'button', href: href('entity', { entity }) }, 'Show entity')
      return [this.#verb === 'Bump' && again('Bump again'), link, back]
    }
    if (!plan) return !attempt.basis && again('Retry') // only a change of the form or the registry can lift a refusal
    const expected = !write.body.from && plan.changes.find((c) => c.entityId === write.body.entityId)?.oldVersion
    return [
      store.mayBump(write.entities)
        ? el('button', { type: 'button', class: 'main', onclick: onSingleClick(() => this.#send(attempt)) },
          `${this.#verb} ${entities((plan.allocated ?? plan.changes).length)}`)
        : store.access && el('p', { class: 'quiet' }, 'Preview only: you do not have permission to make this change.'),
      copyButtons({ ...write, flags: { ...write.flags, 'expected-version': expected ?? undefined } }, api.ifMatch(plan.revision)),
    ]
  }

  /** @param {Attempt} attempt */
  async #send(attempt) {
    if (attempt !== this.#attempt || attempt.state !== 'ready' || !attempt.plan) return
    Object.assign(attempt, { state: 'sending', refusal: undefined })
    this.#render()
    const { plan, write } = attempt
    const save = { subject: [`The ${this.#verb.toLowerCase()} of `, el('bdi', {}, write.subject)], isInDoubt: () => attempt.unconfirmed }
    try {
      const done = await whileSaving(this, save, () => this.#commit(attempt, plan))
      const [first] = rowsOf(done, write).map((node) => node.row)
      const hotfix = this.#verb === 'Bump' ? `${first?.newVersion} is released` : 'keeps its current version'
      patch(this.#result, first && ['Done: ', el('bdi', {}, first.displayName), first.note ? ` ${hotfix}. ` : ` is at ${first.newVersion}. `],
        `This is revision ${done.revision}.`)
      this.#revision = done.revision
      this.#failed.clear()
      Object.assign(attempt, { state: 'done', plan: undefined })
      this.dispatchEvent(new Event('done'))
    } catch (error) {
      this.#failed.add(attempt)
      if (!attempt.unconfirmed && error instanceof APIError) attempt.refusal = error
      const advice = attempt === this.#attempt && attempt.unconfirmed &&
        doubtAfter(error, 'Sending it again is safe, and keeps its original reason and ref.')
      patch(this.#result, el('span', { class: 'bad' }, explainRefusal(/** @type {Error} */ (error), this.#controls), ' ', advice))
      attempt.state = 'ready'
    }
    // A second Enter must neither erase the result nor confirm a changed preview.
    if (this.#actions.contains(document.activeElement)) this.focus({ preventScroll: true })
    this.#render()
  }

  /**
   * Sends the write on condition that the registry is still at the plan's revision. Otherwise it plans again, and
   * proceeds only if the outcome is the same.
   * @param {Attempt} attempt @param {Plan} plan @returns {Promise<Plan>}
   */
  async #commit(attempt, plan) {
    const { path, reviewed = plan } = attempt
    const body = attempt.unconfirmed ?? attempt.write.body
    for (let tries = 0; outcome(plan) === outcome(reviewed) && tries < 10; tries++) {
      attempt.key ??= newKey()
      try {
        return await api.json(path, body, { 'Idempotency-Key': attempt.key, ...api.ifMatch(plan.revision) })
      } catch (error) {
        if (api.mayHaveApplied(attempt.key, error)) {
          attempt.unconfirmed = body
          throw error
        }
        Object.assign(attempt, { key: undefined, unconfirmed: undefined })
        if (!(error instanceof APIError && error.code === 'REVISION_MISMATCH')) throw error
      }
      plan = attempt.plan = await api.json(path, { ...body, dryRun: true })
    }
    attempt.reviewed = plan
    throw new Error('Not applied: the registry changed, and so did the preview. Review it, and confirm again.')
  }
}
customElements.define('tes-preview', Preview)
