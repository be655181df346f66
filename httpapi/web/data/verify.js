// Verifies receipts in the browser against the cluster's public keys.

import { api } from './api.js'

/** @typedef {{payload: string, hash: string, keyId: string, signature: string, publicSignature?: string}} Receipt */

const bytes = (/** @type {string} */ base64) => Uint8Array.from(atob(base64), (c) => c.charCodeAt(0))

/**
 * Returns what is wrong with each receipt, or "" if its signature is that of the cluster.
 * @param {Receipt[]} receipts @returns {Promise<string[]>}
 */
export async function verify(receipts) {
  if (!crypto.subtle) return receipts.map(() => 'not verified: requires HTTPS')
  const { keys } = await api.get('keys')
  /** @type {Map<string, CryptoKey>} */
  const known = new Map()
  try {
    for (const { keyId, algorithm, publicKey } of keys) {
      known.set(keyId, await crypto.subtle.importKey('raw', bytes(publicKey), algorithm, false, ['verify']))
    }
  } catch {
    return receipts.map(() => 'not verified: this browser does not support Ed25519')
  }
  return Promise.all(receipts.map(async ({ payload, keyId, signature, publicSignature }) => {
    const key = known.get(keyId)
    if (/^0+$/.test(signature)) return 'not verified: the signing key was lost'
    if (!key || !publicSignature) return 'not verified: the signing key is too short for public signatures'
    const valid = await crypto.subtle.verify('Ed25519', key, bytes(publicSignature), new TextEncoder().encode(payload))
    return valid ? '' : 'The signature is invalid'
  }))
}
