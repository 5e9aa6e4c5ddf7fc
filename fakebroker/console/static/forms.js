// Forms work without this file. With it they do not load the page again:
//   data-swap="a b"   the elements with these ids are taken from the answer
//   data-instant      the form is sent while it is edited
//   data-stay         the page stays after a change, and its stream shows the effect
import { $, $$, ask, cancel, complain, parse, toast } from './dom.js';
import { begin, connect, disconnect } from './live.js';

let typing;

const filled = fields => new URLSearchParams([...fields].filter(([, value]) => value));

async function swap(form, fields) {
  const url = new URL(form.action), post = form.method === 'post';
  if (!post) url.search = filled(fields);
  const page = parse(await ask(url, post ? { purpose: form, method: 'POST', body: fields } : { purpose: form }));
  for (const id of form.dataset.swap.split(' ')) $('#' + id).replaceWith($('#' + id, page));
  if (post) return;
  history.replaceState(null, '', url);
  $('main').dataset.live = $('main', page).dataset.live;
  begin();
}

async function change(form, fields) {
  const stays = 'stay' in form.dataset;
  if (!stays) disconnect(); // after a deletion the stream would reload a page that no longer exists
  const done = JSON.parse(await ask(form.action, { method: 'POST', body: fields, changes: true }).catch(error => {
    if (!stays) connect();
    throw error;
  }));
  delete form.dataset.edited;
  if (form.closest('#panel')) delete $('#panel').draft; // the question about it is answered
  if (stays) return toast(done.message);
  sessionStorage.toast = done.message;
  if (fields.has('setting')) keepEdits(fields.get('setting'));
  location.assign(done.location);
}

const settings = () => $$('.settings [name=value]');

// keepEdits saves the other configs that are edited, for the page that loads next.
function keepEdits(saved) {
  const edited = settings().filter(field => field.value !== field.defaultValue && field.ariaLabel !== saved);
  sessionStorage.edits = JSON.stringify(Object.fromEntries(edited.map(field => [field.ariaLabel, field.value])));
}

// The second click of a double click must not act again, even if the first one has finished or has changed the button.
addEventListener('click', e => {
  const button = e.target.closest('button');
  if (e.detail > 1 && (button?.form?.method === 'post' || button?.id === 'download')) e.preventDefault();
});

// A key that is held repeats, and would send a form or press its button again.
addEventListener('keydown', e => {
  if (e.key === 'Enter' && e.repeat && !e.target.matches('textarea')) e.preventDefault();
});

let last = {};

// isRepeat reports whether the same record or download was requested half a second ago. Not all devices count clicks.
function isRepeat(form, { timeStamp, submitter }) {
  if (!form.matches('[data-draft]') && submitter?.id !== 'download') return false;
  const before = last;
  last = { form, timeStamp, fields: String(new URLSearchParams(new FormData(form))) };
  return before.form === form && before.fields === last.fields && timeStamp - before.timeStamp < 500;
}

/**
 * download saves the results for the form's present values. The page then shows that search, because only its stream
 * says that the download was cut.
 * @param {HTMLFormElement} form
 * @param {HTMLButtonElement} button
 * @returns {Promise<void>}
 */
async function download(form, button) {
  if (button.ariaBusy) return; // a double click saves one file
  const search = filled(new FormData(form)), shown = filled(new URLSearchParams(location.search));
  shown.delete('cursor');
  const isShown = !form.ariaBusy && String(search) === String(shown);
  cancel(form); // the response to an earlier search would remove the error
  form.ariaBusy = null;
  button.ariaBusy = 'true';
  try {
    await ask(`${button.formAction}?check=1&${search}`);
    $('[role=alert]', form).replaceChildren();
    Object.assign(document.createElement('a'), { href: `${button.formAction}?${search}`, download: '' }).click();
    if (!isShown) form.requestSubmit();
  } catch (error) {
    complain(error, form);
  }
  button.ariaBusy = null;
}

addEventListener('submit', async e => {
  const form = e.target, asks = form.dataset.swap, busy = asks ? form : e.submitter ?? $('button', form);
  if (!asks && form.method !== 'post') return;
  e.preventDefault();
  if (isRepeat(form, e)) return;
  clearTimeout(typing);
  if (e.submitter?.id === 'download') return download(form, e.submitter);
  if (!asks && busy.ariaBusy) return; // a double click sends one record
  if (lacksStart(form)) return;
  busy.ariaBusy = 'true';
  try {
    await (asks ? swap : change)(form, new URLSearchParams(new FormData(form, e.submitter)));
    $('[role=alert]', form)?.replaceChildren();
    delete form.dataset.stale;
  } catch (error) {
    if (error.name === 'AbortError') return; // the next request is running
    if (error.panel && !form.closest('#panel')) $$('form').forEach(other => other.toggleAttribute('data-questioned', other === form));
    if (asks) form.dataset.stale = '';
    $('#verdict')?.replaceChildren(); // the registry has not accepted it after all
    complain(error, form.id === 'register' ? $('#schema').form : form);
  }
  busy.ariaBusy = null;
});

// hint tells what the field "at" takes, and returns it if the chosen option needs it.
function hint(form) {
  const wanted = $('option[data-at]:checked', form);
  return wanted && Object.assign(form.elements.at, { placeholder: wanted.dataset.at });
}

/**
 * lacksStart reports whether a search still needs its offset or time. The page then says so in place of its rows.
 * @param {HTMLFormElement} form
 * @returns {boolean}
 */
function lacksStart(form) {
  if (!('instant' in form.dataset) || !hint(form) || form.elements.at.value.trim()) return false;
  cancel(form);
  form.ariaBusy = null;
  form.dataset.stale = '';
  complain(new Error(`Type the ${form.elements.from.value} at which the search starts.`), form);
  return true;
}

addEventListener('input', ({ target }) => {
  const { form } = target;
  if (!form) return;
  clearTimeout(typing);
  if (target.matches(':has(> [data-at])')) form.elements.at.value = '';
  if (form.id === 'reset') $('#plan').replaceChildren(); // it was for other values
  if (target.id === 'schema') cancel(form), $('#verdict').replaceChildren(); // its button would register the earlier text
  hint(form);
  const unfinished = /[:<>=]\s*$/.test(form.elements.filter?.value ?? '');
  if (!('instant' in form.dataset) || lacksStart(form) || unfinished) return;
  typing = setTimeout(() => form.requestSubmit(), target.matches('select, [type=checkbox]') ? 0 : 300);
});

$$('form').forEach(hint);
if (sessionStorage.toast) toast(sessionStorage.toast);
delete sessionStorage.toast;
const edits = JSON.parse(sessionStorage.edits ?? '{}');
for (const field of settings()) field.value = edits[field.ariaLabel] ?? field.value;
delete sessionStorage.edits;
