// The form for a record: its fields show the bytes that will be sent.
import { complain, hasDraft } from './dom.js';

const toHex = text => [...new TextEncoder().encode(text)].map(b => b.toString(16).padStart(2, '0')).join(' ');

// toText throws if a text field cannot hold the bytes.
function toText(digits) {
  const bytes = Uint8Array.from(digits.match(/../g) ?? [], pair => parseInt(pair, 16));
  const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  if (/[\0\r]/.test(text)) throw new RangeError();
  return text;
}

// convert shows the bytes of a field in another format. Typed text stays, because it may be meant as hex.
function convert(field, to) {
  const { format: from, bytes, converted } = field.dataset, digits = field.value.replace(/\s/g, '');
  const original = field.defaultValue.replace(/\r\n?/g, '\n');
  if (from === 'text' && to === 'hex' && [original, converted].includes(field.value)) {
    field.value = field.value === original && bytes || toHex(field.value);
  } else if (from === 'hex' && to === 'text' && /^([\da-f]{2})*$/i.test(digits)) {
    const text = field.value === bytes ? original : toText(digits);
    if (field.name === 'key' && text.endsWith('\n') && !original.endsWith('\n')) throw new RangeError(); // it would not be sent
    field.value = field.dataset.converted = text;
  }
  field.dataset.format = to;
}

addEventListener('change', ({ target }) => {
  const field = target.matches('[data-draft] [name$=-format]') && target.form.elements[target.name.replace('-format', '')];
  if (!field) return;
  try {
    convert(field, target.value);
  } catch {
    target.value = field.dataset.format;
    complain(new Error(`The ${field.name} is no text. To replace it with one, clear it first.`), target.form);
  }
});

addEventListener('input', ({ target }) => target.closest('[data-draft]')?.toggleAttribute('data-edited', true));

addEventListener('beforeunload', e => {
  if (hasDraft()) e.preventDefault(); // the browser asks before it drops the draft
});

// A field of one line would hide a line end. JSON may have several lines, and Shift+Enter adds one on purpose.
addEventListener('keydown', e => {
  if (e.key !== 'Enter' || e.shiftKey || e.ctrlKey || e.metaKey || e.isComposing || !e.target.matches('#key[data-format=text]')) return;
  e.preventDefault();
  e.target.form.elements.value.focus();
});
