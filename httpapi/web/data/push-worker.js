// The shared worker that holds the one event stream of all tabs. A browser opens only six connections to a host, so a
// stream for each tab would soon leave none for requests.
//
// The stream follows the wish of the tab that was used last. Its events go to all tabs with the same path and token.

/** @typedef {{node: string, path: string, token: string | null}} Wish */
/** @typedef {{path: string} & ({type: 'opened' | 'closed'} | {type: 'event', event: import('./entities.js').Update})} Push */

/** The wish of each tab, the latest last. @type {Map<MessagePort, Wish>} */
const wishes = new Map()
/** @type {{wish: Wish, controller: AbortController} | undefined} */
let stream

/** @param {Wish} a @param {Wish} b */
const sameEvents = (a, b) => a.path === b.path && a.token === b.token

/** @param {Wish} wish @param {Push} push */
function broadcast(wish, push) {
  for (const [port, own] of wishes) if (sameEvents(own, wish)) port.postMessage(push)
}

/** Makes the stream follow the latest wish. */
async function follow() {
  const wish = [...wishes.values()].at(-1)
  if (wish && stream && sameEvents(wish, stream.wish) && wish.node === stream.wish.node) return
  stream?.controller.abort()
  stream = undefined
  if (!wish) return
  const controller = new AbortController()
  stream = { wish, controller }
  await relay(wish, controller.signal).catch(() => {}) // the tabs find the reason with their own requests
  if (controller.signal.aborted) return
  controller.abort()
  stream = undefined
  broadcast(wish, { type: 'closed', path: wish.path })
}

/** Passes the events of a stream on until it ends. @param {Wish} wish @param {AbortSignal} signal */
async function relay(wish, signal) {
  const { node, path, token } = wish
  const headers = new Headers({ Accept: 'text/event-stream' })
  if (token) headers.set('Authorization', `Bearer ${token}`)
  const response = await fetch(node + path, { headers, signal, cache: 'no-store' })
  if (!response.ok || !response.body) return
  broadcast(wish, { type: 'opened', path })
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader()
  let rest = ''
  for (;;) {
    const { done, value } = await reader.read()
    if (done) return
    const lines = (rest + value).split('\n')
    rest = lines.pop() ?? ''
    for (const line of lines.filter((text) => text.startsWith('data: '))) {
      const event = JSON.parse(line.slice('data: '.length))
      if (event.type === 'event') broadcast(wish, { type: 'event', path, event })
    }
  }
}

addEventListener('connect', (event) => {
  const [port] = /** @type {MessageEvent} */ (event).ports
  port.onmessage = (/** @type {MessageEvent<Wish | null>} */ { data: wish }) => {
    wishes.delete(port)
    if (wish) wishes.set(port, wish)
    follow()
  }
})

export {} // makes this file a module for the type checker
